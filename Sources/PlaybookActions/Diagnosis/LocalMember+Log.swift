package import ClusterObservation
import PlaybookEngine
package import PlaybookRecord

/// What the host shows, together with what the member has logged.
extension LocalMember {
    /// The causes for which the host and the member list say more than the fatal line does.
    private static let provenHere: Set<Cause> = [
        .removed, .dataLost, .wrongList, .ownCluster, .damaged, .failedStart, .noLink, .memberDown, .noQuorum,
        .notFound,
    ]

    /// Why the member does not come up; empty if it runs, and nothing on this host is wrong.
    ///
    /// - Parameter view: the cluster as the other members know it; nil if none responds.
    package func findings(in view: ClusterView?) -> [Finding] {
        guard var own = finding(in: view) else { return [] }
        guard view.flatMap(listed)?.isHealthy != true else { return [own] }
        guard ![.notRunning, .memberDown, .notFound].contains(own.cause) else {
            // The host shows only that something is wrong. A log that ends with a shutdown does not say why, either.
            let read = logged.filter { $0.cause != .notFound && (process != nil || $0.members.contains(name)) }
            guard process != nil, let expired else { return read.isEmpty ? [own] : read.map { cured($0, in: view) } }
            // Only the members that reject a certificate log the reason.
            var finding = Finding(
                .peerCertificate, [name], "the peer certificate of \(name) has expired",
                figures: "\(expired.path) was valid until \(expired.at).",
                now:
                    """
                    renew that certificate, and restart the member if it does not reconnect. Check the other members' \
                    certificates too
                    """,
                later: "run the playbook check-certificates on a timer")
            finding.evidence = read.first { $0.cause == .peerCertificate }?.evidence
            return [finding] + read.filter { ![.peerCertificate, .clientCertificate, .noLink].contains($0.cause) }
        }
        let mine = logged.filter { $0.members.contains(name) }
        let same = mine.filter { $0.cause == own.cause || Self.provenHere.contains($0.cause) }
        own.evidence = same.first?.evidence
        return mine.filter { !same.contains($0) } + [own]
    }

    /// With etcd's own word that the data is unusable, and the member list, the cure can be the replacement.
    private func cured(_ finding: Finding, in view: ClusterView?) -> Finding {
        guard [.damaged, .dataLost, .corrupt, .removed, .ownCluster].contains(finding.cause), finding.members == [name],
            let evidence = finding.evidence
        else { return finding }
        var finding = finding
        if process == nil, let written, written.since(evidence.last) > .seconds(5) {
            finding.now = """
                the member's database was modified after that log entry: start the member, and diagnose again if it \
                fails
                """
        } else if process != nil || [.removed, .ownCluster].contains(finding.cause) || !knowsFolder {
            finding.now =
                """
                keep \(settings.dataFolder) as it is: the state of this host does not confirm that log entry. Check \
                that the endpoints belong to the member's cluster, and that the log is from the member's latest start
                """
        } else {
            finding.now = moveAside(view, then: replacement)
        }
        return finding
    }
}
