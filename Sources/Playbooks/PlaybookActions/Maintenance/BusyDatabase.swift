import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// Waits for the work that is in the way of a defragmentation.
///
/// etcd blocks a member as soon as the call arrives, but starts to rewrite only when each open snapshot has ended. A
/// rewrite during a compaction copies the revisions that are about to be removed.
struct BusyDatabase {
    let cluster: ClusterReader
    let limit: PlaybookDuration

    /// The members that are still working on a compaction.
    func compacting(among members: [MemberView]) async -> [MemberView] {
        await concurrently(members.filter { $0.isServing && !$0.isLearner }) { member in
            await cluster.work(of: member)?.contains(.compaction) == true ? member : nil
        }.compactMap(\.self)
    }

    /// Waits until these members have finished their compaction, and makes them count the space that it has freed.
    func finishCompaction(on members: [MemberView]) async throws(StepFailure) {
        let end = ContinuousClock.now + limit.duration
        var busy = members
        while let first = busy.first {
            guard ContinuousClock.now < end else { return warnOfCompaction(on: first) }
            cluster.wait(for: "\(first.reference) to finish a compaction")
            try await cluster.sleep(Self.interval)
            busy = await compacting(among: busy)
        }
        await cluster.refreshSizes(of: members)
    }

    /// Waits until a member neither sends a snapshot nor compacts.
    ///
    /// - Returns: whether it had to wait.
    /// - Throws: `timedOut` if a snapshot is still open at the limit, unless the cluster needs the space to take writes.
    func waitUntilFree(_ member: MemberView, in view: ClusterView) async throws(StepFailure) -> Bool {
        let end = ContinuousClock.now + limit.duration
        var work = await cluster.work(of: member) ?? []
        guard !work.isEmpty else { return false }
        while !work.isEmpty, ContinuousClock.now < end {
            let what = work.contains(.snapshot) ? "sending a snapshot to another program" : "a compaction"
            cluster.wait(for: "\(member.reference) to finish \(what)")
            try await cluster.sleep(Self.interval)
            if let now = await cluster.work(of: member) {
                work = now
            } else if (try? await cluster.status(of: member)) == nil {
                // The member has stopped, which is for the guards to judge.
                return true
            }
        }
        if work.contains(.compaction) { warnOfCompaction(on: member) }
        guard work.contains(.snapshot) else { return true }
        let cause = "\(member.reference) is still sending a snapshot to another program after \(limit)"
        guard view.hasAlarm(.noSpace) else {
            throw StepFailure(
                .timedOut, "\(cause), and a defragmentation would block the member until that snapshot has ended",
                help: "let that backup finish or stop it, then resume; finished members are skipped", next: .resume)
        }
        cluster.warn("\(cause). The cluster needs the space, so the member is blocked until that snapshot has ended")
        return true
    }

    private func warnOfCompaction(on member: MemberView) {
        cluster.warn(
            "a compaction is still running on \(member.reference) after \(limit); defragment again when it has ended")
    }

    private static let interval = Duration.milliseconds(250)
}
