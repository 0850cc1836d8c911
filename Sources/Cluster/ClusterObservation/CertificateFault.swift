import EtcdClient
import SystemTools

/// A certificate that keeps clients or peers from connecting to a member. Older connections stay open, so the member
/// may still vote.
package struct CertificateFault: Sendable, Equatable {
    /// Whether the certificate is that of the peer port.
    package var isOfPeerPort = false
    /// Whether it is the member's own. A certificate that is only untrusted may be of a new server at that address.
    package var showsProcess: Bool
    /// Whether the failing endpoint may just as well be that of another member.
    var isGuess = false
}

extension ClusterView {
    /// The cluster as raft sees it: a member counts as long as its old connections last.
    package var ignoringCertificates: ClusterView {
        var view = self
        for index in members.indices { view.members[index].certificateFault = nil }
        return view
    }

    /// A member that its peers have lost is down, whatever fails at an endpoint of unknown destination.
    mutating func dropRefutedCertificateFaults() {
        for (index, member) in members.enumerated() where [.silent, .disconnected].contains(member.peerReport) {
            if member.certificateFault?.isGuess == true { members[index].certificateFault = nil }
        }
    }
}

extension ClusterObserver {
    /// Marks the members whose server certificates fail.
    ///
    /// - Parameter answers: the responses at the client's endpoints.
    func addServerCertificateFaults(to view: inout ClusterView, knowing answers: [Answer]) async {
        let failed = view.members.compactMap(\.failedHandshake)
        let stray = await faultyCertificate(among: answers.filter { !failed.contains($0.endpoint) })
        // The operator's CA or server name may be meant for the given endpoints alone, such as a load balancer.
        let trustsOnlyEndpoints = view.isIndirect || client.hasServerName
        for (index, member) in view.members.enumerated() where member.isStarted && !member.isReachable {
            if let endpoint = member.failedHandshake, member.hasRejectedCertificate {
                let hasWrongDates = await hasWrongDates(at: endpoint)
                if hasWrongDates || !trustsOnlyEndpoints || client.endpoints.contains(endpoint) {
                    view.members[index].certificateFault = CertificateFault(showsProcess: hasWrongDates)
                }
            } else if let error = stray, !member.isAmong(client.endpoints) {
                // A forwarded port does not show its member, so it counts for each member that it may lead to.
                view.members[index].certificateFault = CertificateFault(showsProcess: false, isGuess: true)
                view.members[index].problem =
                    "\(member.healthProblem); an endpoint that may lead to it fails: \(error.message)"
            }
        }
    }

    /// The error of an endpoint whose certificate fails for every client. A wrong name shows only that the operator has
    /// chosen an address which the certificate does not list.
    private func faultyCertificate(among answers: [Answer]) async -> EtcdError? {
        for answer in answers {
            guard let error = answer.error, error.isAboutServerCertificate else { continue }
            if error.suspectedSetting == .authority { return error }
            if await hasWrongDates(at: answer.endpoint) { return error }
        }
        return nil
    }

    private func hasWrongDates(at endpoint: EtcdEndpoint) async -> Bool {
        let greeting = await client.unverifiedGreeting(of: endpoint, within: timeout)
        return Certificate(pem: greeting?.certificate ?? "")?.dateProblem() != nil
    }

    /// Marks the members that are out of the cluster because of their peer certificates. Working members are not asked,
    /// because etcd logs each of these handshakes as a rejected connection.
    func addPeerCertificateFaults(to view: inout ClusterView) async {
        let suspects = view.members.filter {
            $0.isStarted && !$0.isServing && !$0.takesPart && $0.certificateFault == nil
        }
        guard client.forwards == nil, !suspects.isEmpty else { return }
        for (member, problem) in zip(suspects, await concurrently(suspects) { await peerCertificateProblem(of: $0) }) {
            guard let problem, let index = view.members.firstIndex(where: { $0.id == member.id }) else { continue }
            view.members[index].certificateFault = CertificateFault(isOfPeerPort: true, showsProcess: true)
            view.members[index].problem = "its peer certificate \(problem), and \(member.healthProblem)"
        }
    }

    private func peerCertificateProblem(of member: MemberView) async -> String? {
        guard let endpoint = member.peerURLs.first.flatMap({ try? EtcdEndpoint($0) }),
            let port = await peerPort(of: member, at: endpoint, within: .seconds(1)), !port.authorities.isEmpty
        else { return nil }
        if let problem = port.certificate.dateProblem() { return problem }
        guard !port.trusts(port) else { return nil }
        return "is from the CA \(port.certificate.issuerName), which is not in its --peer-trusted-ca-file"
    }
}

extension MemberView {
    fileprivate func isAmong(_ endpoints: [EtcdEndpoint]) -> Bool {
        clientURLs.contains { url in (try? EtcdEndpoint(url)).map(endpoints.contains) == true }
    }
}
