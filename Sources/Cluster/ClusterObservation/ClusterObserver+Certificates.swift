import EtcdClient
package import PlaybookRecord
import SystemTools

extension ClusterObserver {
    /// Adds to a view the certificates of the members and of the client, and the authorities that the client trusts.
    package func addCertificates(to view: inout ClusterView) async {
        let chains = await concurrently(view.members) { await chain(of: $0) }
        let own = Self.certificates(in: client.certificateFile)
        view.clientCertificate = own.first
        view.clientCertificateExpires = own.first?.expires
        if chains.contains(where: { $0.found != nil }) {
            view.authorities = Self.certificates(in: client.authoritiesFile)
        }
        view.clientIssuers = Certificate.issuers(in: own, upTo: view.authorities)
        for (index, chain) in chains.enumerated() {
            view.members[index].certificate = chain.found?.first
            view.members[index].certificateExpires = chain.found?.first?.expires
            view.members[index].issuers = Certificate.issuers(in: chain.found ?? [], upTo: view.authorities)
            view.members[index].certificateGap = chain.gap
            guard chain.found?.first?.suitsClients == false, let endpoint = view.members[index].endpoint else {
                continue
            }
            let accepted = await client.clientAuthorities(of: endpoint, within: timeout)
            view.members[index].rejectsOwnGateway = accepted?.isEmpty == false
        }
    }

    /// The certificate of a member, and those of its CAs. It is also read if the client does not accept it.
    private func chain(of member: MemberView) async -> Readout<[Certificate]> {
        guard member.isStarted, (member.endpoint ?? client.endpoints.first)?.usesTLS == true else { return .absent }
        guard let endpoint = member.endpoint ?? member.failedHandshake else { return .unreadable(member.healthProblem) }
        let chain = Certificate.all(pem: await client.certificate(of: endpoint, within: timeout) ?? "")
        return chain.isEmpty
            ? .unreadable("no certificate was received in a TLS handshake with \(endpoint)") : .value(chain)
    }

    /// The certificates in a file; none if it cannot be read.
    package static func certificates(in path: String?) -> [Certificate] {
        Certificate.all(pem: path.flatMap { readFile($0, limit: 16 << 20) } ?? "")
    }
}

/// A certificate with its owner, for messages.
package struct OwnedCertificate: Sendable {
    /// `m1 (8e9…)`, `the client` or `the CA NAME`.
    package var owner: String
    package var certificate: Certificate
    package var isAuthority = false
    /// The CAs between it and one that the client trusts.
    package var issuers: [Certificate] = []

    /// The certificate that a member shows its peers.
    package static func peer(_ port: PeerCertificates.Port) -> OwnedCertificate {
        OwnedCertificate(owner: "\(port.member.reference)", certificate: port.certificate)
    }

    /// Whether this authority has issued it, by itself or through intermediate CAs.
    package func isIssued(by authority: Certificate) -> Bool {
        ([certificate] + issuers).contains { $0.isIssued(by: authority) }
    }
}

extension ClusterView {
    /// Every certificate that is known.
    package var certificates: [OwnedCertificate] {
        members.compactMap { member in
            member.certificate.map {
                OwnedCertificate(owner: "\(member.reference)", certificate: $0, issuers: member.issuers)
            }
        }
            + [clientCertificate].compactMap {
                $0.map { OwnedCertificate(owner: "the client", certificate: $0, issuers: clientIssuers) }
            }
            + (authorities + intermediates).map {
                OwnedCertificate(owner: "the CA \($0.name)", certificate: $0, isAuthority: true)
            }
    }

    /// The CAs in the chains of the members and of the client that the client's own file of CAs does not have.
    package var intermediates: [Certificate] {
        (members.flatMap(\.issuers) + clientIssuers).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    /// The warning that etcd rejects its own JSON gateway, which presents the server certificate as a client.
    package var gatewayWarnings: [String] {
        let names = members.filter(\.rejectsOwnGateway).map(\.shortName).sorted()
        guard !names.isEmpty else { return [] }
        return [
            "the server certificate of \(HumanValue.list(names)) lacks the key usage clientAuth, so etcd's JSON gateway "
                + "fails unless --client-cert-file is set. If clients such as Patroni or APISIX use the gateway, issue "
                + "the certificate with serverAuth and clientAuth"
        ]
    }

    /// The members whose certificates could not be read, in words.
    package var certificateGaps: [String] {
        members.filter { !$0.reference.isPlanned }.compactMap { member in
            member.certificateGap.map { "the certificate of \(member.reference) was not checked: \($0)" }
        }
    }

    /// The authorities with what they issued.
    package var authorityRecords: [AuthorityRecord] {
        authorities.map { authority in
            func isIssued(_ chain: [Certificate?]) -> Bool { chain.contains { $0?.isIssued(by: authority) == true } }
            var issued = members.filter { isIssued([$0.certificate] + $0.issuers) }.map(\.name)
            if isIssued([clientCertificate] + clientIssuers) { issued.append("client") }
            return AuthorityRecord(name: authority.name, expires: authority.expires, issued: issued)
        }
    }
}
