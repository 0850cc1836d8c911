import ClusterObservation
import ClusterReading
import EtcdSnapshot
import KubernetesPods
import PlaybookEngine
import PlaybookRecord
import SystemTools

/// A question can be open for an hour, and a run can be resumed after a week. The operator has confirmed the loss of the
/// cluster as it was at that time.
extension RebuildInspection {
    /// Refuses if the quorum or a lost member is back.
    ///
    /// - Returns: the highest revision that the members show now.
    @discardableResult
    func expectNoRecovery() async throws(StepFailure) -> Int64? {
        guard !reader.isRehearsal, let view = try await reader.viewIfReachable(peers: false) else { return nil }
        if view.hasQuorum, !seen.serves {
            throw StepFailure.noRebuild(
                "the cluster has a quorum and serves requests again, so the plan is out of date",
                help: "check the cluster. If you still need a rebuild, start a new run"
            ).then("health")
        }
        try seen.layout.expectSilent(view.members.filter(\.isReachable).map(\.name))
        return view.members.compactMap { $0.status?.revision }.max()
    }

    /// Refuses to resume if the old cluster has served since this run stopped it.
    func expectNoService(_ checks: [RebuildHost.Reply]) async throws(StepFailure) {
        // The new members have a quorum, so the only way is forward.
        if checks.count(where: { $0.isSwitched(by: seen.script) }) > seen.layout.kept.count / 2 { return }
        // A start alone, as after a reboot, is no reason to refuse.
        let started = zip(seen.layout.hosts, checks).filter { $1.revisionBeforeRestart != nil }
        // The volumes get their note only once all pods have ended, so they may lack it although the pods were stopped.
        let wasStopped = seen.layout.proof != nil || started.isEmpty && seen.pods?.set.isScaledDown == false
        let view = started.isEmpty && !wasStopped ? nil : try? await reader.viewIfReachable(peers: false)
        let old = view.flatMap { String($0.id, radix: 16) == seen.layout.proof?.cluster ? nil : $0 }
        // Hosts without data can form a cluster that has nothing to lose.
        var hasServed = wasStopped && old?.hasQuorum == true && old?.revision != 1
        if !hasServed, let before = started.compactMap({ $1.revisionBeforeRestart }).max() {
            let revisions = try await fetch(started).all.map(\.summary.revision) + [old?.revision ?? 0]
            hasServed = revisions.contains { $0 > max(before, 1) }
        }
        guard hasServed else { return }
        throw .noRebuild(
            "the old cluster has served since this run stopped it, and its later writes would be lost",
            help: Self.obsolete)
    }

    func expectNoLaterRebuild(_ checks: [RebuildHost.Reply]) throws(StepFailure) {
        for (host, check) in zip(seen.layout.hosts, checks) {
            // A stamp in the future is from a wrong clock, and must not block a new run.
            guard let stamp = check.facts["rebuilt"], stamp > seen.script.stamp, stamp <= Timestamp.now().stamp else {
                continue
            }
            throw .noRebuild(
                "\(host.name) was rebuilt by another run, at \(stamp), after this run had begun", help: Self.obsolete)
        }
    }

    private static let obsolete = "this run is obsolete. If you still need a rebuild, start a new run and read its plan"
}
