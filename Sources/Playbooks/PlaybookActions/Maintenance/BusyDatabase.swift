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

    /// What these members are doing, by their IDs, as far as that can be read.
    func work(of members: [MemberView]) async -> [UInt64: DatabaseWork] {
        let found = await concurrently(members.filter { $0.isServing && !$0.isLearner }) { member in
            await cluster.work(of: member).map { (member.id, $0) }
        }
        return Dictionary(found.compactMap(\.self)) { first, _ in first }
    }

    /// Waits until these members have finished their present compaction, and makes them count the freed space.
    func finishCompaction(on members: [MemberView], seen: [UInt64: DatabaseWork]) async throws(StepFailure) {
        let end = ContinuousClock.now + limit.duration
        var busy = members
        while !busy.isEmpty {
            let names = HumanValue.list(busy.map(\.shortName))
            guard ContinuousClock.now < end else {
                return cluster.warn(
                    "a compaction is still running on \(names) after \(limit); defragment again when it has ended")
            }
            cluster.wait(for: "\(names) to finish a compaction")
            try await cluster.sleep(Self.interval)
            let now = await work(of: busy)
            busy.removeAll { now[$0.id]?.compaction != seen[$0.id]?.compaction }
        }
        // The refresh would wait for a compaction that has begun since.
        let now = await work(of: members)
        await cluster.refreshSizes(of: members.filter { now[$0.id].map { $0.compaction == nil } == true })
    }

    /// Waits until a member sends no snapshot.
    ///
    /// - Returns: whether it had to wait.
    /// - Throws: `timedOut` at the limit. If the cluster needs the space to take writes, it only warns, and sooner.
    func waitForSnapshot(of member: MemberView, in view: ClusterView) async throws(StepFailure) -> Bool {
        guard await cluster.work(of: member)?.sendsSnapshot == true else { return false }
        let isUrgent = view.hasAlarm(.noSpace)
        let limit = isUrgent ? min(limit, .seconds(5)) : limit
        let end = ContinuousClock.now + limit.duration
        while ContinuousClock.now < end {
            cluster.wait(for: "\(member.reference) to finish sending a snapshot to another program")
            try await cluster.sleep(Self.interval)
            let work = await cluster.work(of: member)
            if work?.sendsSnapshot == false { return true }
            // A member that has stopped is for the guards to judge.
            if work == nil, (try? await cluster.status(of: member)) == nil { return true }
        }
        let cause = "\(member.reference) is still sending a snapshot to another program after \(limit)"
        guard isUrgent else {
            throw StepFailure(
                .timedOut, "\(cause), and a defragmentation would block the member until that snapshot has ended",
                help: "let that backup finish or stop it, then resume; finished members are skipped", next: .resume)
        }
        cluster.warn("\(cause). The cluster needs the space, so the member is blocked until that snapshot has ended")
        return true
    }

    private static let interval = Duration.milliseconds(250)
}
