import EtcdClient
import PlaybookRecord

/// The certificate that has made a TLS handshake of this client fail. The error of the handshake does not say which.
package struct RejectedCertificate: Sendable, Equatable {
    private enum Fault: Sendable, Equatable {
        case authorityDates, memberDates, memberIssuer, memberName, clientDates, clientIssuer, acceptedIssuer
    }

    private let fault: Fault
    /// Names the certificate, with its date and its file if they are known.
    let message: String

    /// What to do; nil if this client's file of CAs may just as well be wrong.
    package var help: String? {
        switch fault {
        case .authorityDates:
            """
            check this host's clock. If it is right, renew the CA certificate in each file that has it, including the \
            members' --trusted-ca-file and --peer-trusted-ca-file, and restart the members. If the CA keeps its name and \
            its key, the certificates that it has issued remain valid
            """
        case .memberDates:
            """
            check this host's clock. If it is right, renew the certificate in --cert-file on each affected host. etcd \
            reads a new certificate without a restart
            """
        case .memberName: "pass one of the certificate's host names with --server-name, or use an address that it lists"
        case .clientDates: "check this host's clock. If it is right, renew the client certificate"
        case .clientIssuer: "use a client certificate from a CA in the members' --trusted-ca-file"
        case .acceptedIssuer:
            """
            the member accepts a CA with the name of this certificate's issuer, so the CA in its --trusted-ca-file may be \
            expired or outdated. If it is, renew that file, and restart the member. Otherwise, pass another client \
            certificate, and its key
            """
        case .memberIssuer: nil
        }
    }

    /// - Parameter chain: the member's certificate and what it sends with it.
    fileprivate init?(ofMember chain: [Certificate], at address: String, _ error: EtcdError, _ client: EtcdClient) {
        guard let own = chain.first else { return nil }
        let trusted = ClusterObserver.certificates(in: client.authoritiesFile)
        let issuers = Certificate.issuers(in: chain, upTo: trusted)
        let last = issuers.last ?? own
        guard error.suspectedSetting != .authority else {
            let file = client.authoritiesFile.map { " \($0)" } ?? ""
            fault = .memberIssuer
            message = error.message + file + (last.issuerName.isEmpty ? "" : "; its issuer is \(last.issuerName)")
            return
        }
        var problems = issuers.compactMap { issuer in
            issuer.dateProblem().map { "the CA \(issuer.name) in the certificate chain of \(address) \($0)" }
        }
        if let root = last.outdatedAuthority(among: trusted), let problem = root.dateProblem() {
            problems.append("the CA \(root.name) in \(client.authoritiesFile ?? "") \(problem)")
        }
        fault = problems.isEmpty ? .memberDates : .authorityDates
        if let problem = own.dateProblem() { problems.append("the certificate of \(address) \(problem)") }
        guard !problems.isEmpty else { return nil }
        message = problems.joined(separator: ", and ")
    }

    /// A certificate of a trusted CA, with the right dates, that has other names than the client expects.
    fileprivate init?(misnamed own: Certificate?, at host: String, _ error: EtcdError, _ client: EtcdClient) {
        guard let own, !own.hostNames.isEmpty, client.hasServerName || !own.isFor(host: host) else { return nil }
        fault = .memberName
        message = "\(error.message); its host names are \(own.hostNames.joined(separator: ", "))"
    }

    /// A member that has restarted with an expired CA finds no peer, and makes no handshake. Nil unless every CA that
    /// this client trusts is outdated, so that no handshake could succeed.
    fileprivate init?(ofSilence error: EtcdError, _ client: EtcdClient) {
        let trusted = ClusterObserver.certificates(in: client.authoritiesFile)
        guard trusted.allSatisfy({ $0.dateProblem() != nil }), let last = trusted.max(by: { $0.expires < $1.expires })
        else { return nil }
        fault = .authorityDates
        message =
            "\(error.message), and the CA \(last.name) in \(client.authoritiesFile ?? "") \(last.dateProblem() ?? "")"
    }

    /// - Parameter accepted: the encoded names of the CAs that the member accepts.
    fileprivate init?(ofClient file: String, accepted: [[UInt8]], _ error: EtcdError) {
        let chain = ClusterObserver.certificates(in: file)
        guard let own = chain.first else { return nil }
        let issuers = Certificate.issuers(in: chain, upTo: []).filter { issuer in
            !accepted.contains(where: issuer.hasSubject)
        }
        if let problem = own.dateProblem() {
            fault = .clientDates
            message = "\(error.message): the client certificate \(file) \(problem)"
        } else if let issuer = issuers.first(where: { $0.dateProblem() != nil }) {
            fault = .authorityDates
            message = "\(error.message): the CA \(issuer.name) in \(file) \(issuer.dateProblem() ?? "")"
        } else if !accepted.isEmpty, !accepted.contains(where: { name in chain.contains { $0.hasIssuer(name) } }) {
            fault = .clientIssuer
            message = "\(error.message): \(file) is from the CA \(own.issuerName), which the member does not trust"
        } else if !accepted.isEmpty {
            fault = .acceptedIssuer
            message = error.message
        } else {
            return nil
        }
    }
}

extension Certificate {
    /// Its issuer among these CAs, if the dates of every such issuer are wrong. A file can have a renewed CA beside the
    /// old one.
    package func outdatedAuthority(among authorities: [Certificate]) -> Certificate? {
        let issuers = authorities.filter { isIssued(by: $0) }
        guard issuers.allSatisfy({ $0.dateProblem() != nil }) else { return nil }
        return issuers.max { $0.expires < $1.expires }
    }
}

extension ClusterObserver {
    /// Finds the certificate behind an error, with one more handshake; nil if the error has another cause.
    func rejectedCertificate(behind error: EtcdError, at endpoint: EtcdEndpoint) async -> RejectedCertificate? {
        if error.isSilent, endpoint.usesTLS, let outdated = RejectedCertificate(ofSilence: error, client) {
            return outdated
        }
        let ownFile = error.suspectedSetting == .clientCertificate ? client.certificateFile : nil
        guard error.isAboutServerCertificate || ownFile != nil else { return nil }
        let greeting = await client.unverifiedGreeting(of: endpoint, within: min(timeout, .seconds(2)))
        if let ownFile {
            return RejectedCertificate(ofClient: ownFile, accepted: greeting?.clientAuthorities ?? [], error)
        }
        let chain = Certificate.all(pem: greeting?.certificate ?? "")
        return RejectedCertificate(ofMember: chain, at: endpoint.address, error, client)
            ?? RejectedCertificate(misnamed: chain.first, at: endpoint.host, error, client)
    }
}
