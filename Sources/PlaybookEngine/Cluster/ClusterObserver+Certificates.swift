import EtcdClient
import PlaybookLanguage
package import PlaybookRecord
import YAMLSyntax

extension ClusterObserver {
    /// Adds to a view the certificates of the members and of the client, and the authorities that the client trusts.
    package func addCertificates(to view: inout ClusterView) async {
        let limit = min(patience, .seconds(2))
        let found = await concurrently(view.members) { member in
            guard let endpoint = member.endpoint else { return nil as Certificate? }
            return await client.certificate(of: endpoint, within: limit).flatMap { Certificate(pem: $0) }
        }
        for (index, certificate) in found.enumerated() {
            view.members[index].certificate = certificate
            view.members[index].certificateExpires = certificate?.expires
        }
        view.clientCertificate = Self.certificates(in: client.certificateFile).first
        view.clientCertificateExpires = view.clientCertificate?.expires
        guard found.contains(where: { $0 != nil }) else { return }
        view.authorities = Self.certificates(in: client.authoritiesFile)
    }

    static func certificates(in path: String?) -> [Certificate] {
        guard let path, let bytes = try? YAMLFile.read(path, limit: 1 << 20) else { return [] }
        return Certificate.all(pem: String(decoding: bytes, as: UTF8.self))
    }
}

extension ClusterReader {
    /// The authorities from which a member accepts certificates, as it names them in its TLS handshakes.
    package func acceptedAuthorities(of member: MemberView) async -> AcceptedAuthorities {
        let client = context.overview ?? client
        func names(at endpoint: EtcdEndpoint?) async -> [[UInt8]]? {
            guard let endpoint else { return nil }
            return await client.clientAuthorities(of: endpoint, within: .seconds(3))
        }
        let peer = member.peerURLs.lazy.compactMap { try? EtcdEndpoint($0) }.first
        return AcceptedAuthorities(
            member: member.reference, clients: await names(at: member.endpoint), peers: await names(at: peer))
    }
}

/// The authorities from which a member accepts certificates, as encoded names. A list is empty if the member does not ask
/// for certificates there, and nil if it does not respond there or has no TLS.
package struct AcceptedAuthorities: Sendable, Equatable {
    package var member: MemberReference
    /// Of clients: `--trusted-ca-file`.
    package var clients: [[UInt8]]?
    /// Of other members: `--peer-trusted-ca-file`.
    package var peers: [[UInt8]]?

    package init(member: MemberReference, clients: [[UInt8]]? = nil, peers: [[UInt8]]? = nil) {
        self.member = member
        self.clients = clients
        self.peers = peers
    }
}

/// A certificate with its owner, for messages.
package struct OwnedCertificate: Sendable {
    /// `m1 (8e9…)`, `the client` or `the CA NAME`.
    package var owner: String
    package var certificate: Certificate
    package var isAuthority = false
}

extension ClusterView {
    /// Every certificate that is known.
    package var certificates: [OwnedCertificate] {
        members.compactMap { member in
            member.certificate.map { OwnedCertificate(owner: "\(member.reference)", certificate: $0) }
        } + [clientCertificate].compactMap { $0.map { OwnedCertificate(owner: "the client", certificate: $0) } }
            + authorities.map {
                OwnedCertificate(owner: "the CA \($0.name)", certificate: $0, isAuthority: true)
            }
    }

    /// The authorities with what they issued.
    package var authorityRecords: [AuthorityRecord] {
        authorities.map { authority in
            var issued = members.filter { $0.certificate?.isIssued(by: authority) == true }.map(\.name)
            if clientCertificate?.isIssued(by: authority) == true { issued.append("client") }
            return AuthorityRecord(name: authority.name, expires: authority.expires, issued: issued)
        }
    }
}

extension ClusterView {
    /// What will soon go wrong: databases that fill up, certificates that expire.
    package func warnings(at now: Timestamp = .now()) -> [String] {
        var warnings = members.filter(\.isMislisted).map {
            "\($0.reference) is listed as a voter but has no vote, because of an etcd bug with new peer URLs; remove it and add it again"
        }
        warnings += missingLinks.map {
            $0
                + ", so the cluster tolerates fewer failures: check the network between their peer URLs, or run etcd-playbook diagnose"
        }
        warnings += members.compactMap { $0.fullness(isTooLate: hasAlarm(.noSpace)) }
        warnings += unknownQuotas
        if hasAlarm(.noSpace) { warnings.append("the cluster rejects writes: \(Self.reclaimSpace)") }
        for member in members {
            guard let expires = member.certificateExpires, let when = expires.soon(after: now) else { continue }
            warnings.append("the certificate of \(member.reference) \(when): renew it before clients are refused")
        }
        if let when = clientCertificateExpires?.soon(after: now) {
            warnings.append("the client's certificate \(when): renew it before the members refuse it")
        }
        for authority in authorities {
            guard let when = authority.expires.soon(after: now, days: 90) else { continue }
            warnings.append(
                "the CA \(authority.name) \(when): replace it with the playbook replace-ca before "
                    + "all its certificates become invalid")
        }
        return warnings
    }
}

extension ClusterView {
    /// The databases that may soon be full, although their members show no quota to this host.
    fileprivate var unknownQuotas: [String] {
        let known = members.compactMap(\.status?.dbQuota).filter { $0 > 0 }.min()
        let (quota, whose) = (known ?? 2 << 30, known == nil ? "etcd's default" : "that of another member")
        return members.compactMap { member in
            guard let status = member.status, status.dbQuota == nil, status.dbSize >= quota / 5 * 4 else { return nil }
            return
                "the quota of \(member.reference) is not known here; its database has \(ByteSize(status.dbSize)), and "
                + "\(whose) is \(ByteSize(quota)): run etcd-playbook health on its host"
        }
    }
}

extension Timestamp {
    /// The day in words, if it comes soon.
    fileprivate func soon(after now: Timestamp, days limit: Int64 = 30) -> String? {
        let days = (milliseconds - now.milliseconds) / 86_400_000
        guard milliseconds < now.milliseconds + limit * 86_400_000 else { return nil }
        let day = "\(self)".prefix(10)
        return milliseconds < now.milliseconds ? "expired on \(day)" : "expires on \(day), in \(days) days"
    }
}

extension MemberView {
    /// A warning if the database will soon be full; nil if it has space.
    fileprivate func fullness(isTooLate: Bool) -> String? {
        guard let share = quotaShare, share >= 0.8, let status, let quota = status.dbQuota else { return nil }
        let free = status.dbSizeFree > status.dbSize / 10 ? "defragment it" : "compact the history, then defragment"
        return "the database of \(reference) fills \(Int(share * 100))% of its quota (\(ByteSize(status.dbSize)) of "
            + "\(ByteSize(quota)))" + (isTooLate ? "" : "; \(free) before the cluster rejects writes")
    }

    /// How much of its quota the database fills; nil if it has none, or it is not known.
    package var quotaShare: Double? {
        guard let status, let quota = status.dbQuota, quota > 0 else { return nil }
        return Double(status.dbSize) / Double(quota)
    }
}
