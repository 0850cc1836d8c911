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
    /// How long the remaining rewrites, and the rests between them, are expected to take.
    let reserved: Duration

    /// What these members are doing, by their IDs, as far as that can be read.
    func work(of members: [MemberView]) async -> [UInt64: DatabaseWork] {
        let found = await concurrently(members.filter { $0.isServing && !$0.isLearner }) { member in
            await work(of: member).map { (member.id, $0) }
        }
        return Dictionary(found.compactMap(\.self)) { first, _ in first }
    }

    /// Waits until these members have finished their present compaction, and makes them count the freed space.
    func finishCompaction(on members: [MemberView], seen: [UInt64: DatabaseWork]) async throws(StepFailure) {
        let end = ContinuousClock.now + timeout
        var busy = members
        while !busy.isEmpty {
            let names = HumanValue.list(busy.map(\.shortName))
            guard ContinuousClock.now < end else {
                return cluster.warn("a compaction is still running on \(names); defragment again when it has ended")
            }
            try await pause(for: "\(names) to finish a compaction")
            let now = await work(of: busy)
            for member in busy where now[member.id] == nil { warnOfUnreadMetrics(member) }
            busy.removeAll { now[$0.id]?.compaction != seen[$0.id]?.compaction }
        }
        // The refresh would wait for a compaction that has begun since.
        let now = await work(of: members)
        await cluster.refreshSizes(of: members.filter { now[$0.id].map { $0.compaction == nil } == true })
    }

    /// Waits until a member sends no snapshot, and returns whether it had to wait.
    ///
    /// At the limit it only warns: this tool's own backup gives way to a blocked member, and the metrics do not show
    /// whose snapshot is open.
    func waitForSnapshot(of member: MemberView) async throws(StepFailure) -> Bool {
        guard var receiver = await snapshotReceiver(of: member) else { return false }
        let start = ContinuousClock.now
        let end = start + timeout
        var nextAlarmCheck = start + Self.urgentLimit
        var isUrgent = false
        var isUnread = false
        while ContinuousClock.now < end, !isUrgent {
            try await pause(for: "\(member.reference) to finish sending a snapshot to \(receiver.words)")
            let now = await work(of: member)
            if now?.sendsSnapshot == false { return true }
            isUnread = now == nil
            receiver = now?.snapshotReceiver ?? receiver
            // The snapshot counts as open until the metrics show its end. The guards judge a member that has stopped.
            if isUnread, (try? await cluster.status(of: member)) == nil {
                warnOfUnreadMetrics(member)
                return true
            }
            guard ContinuousClock.now >= nextAlarmCheck else { continue }
            isUrgent = try await cluster.viewIfReachable(peers: false)?.hasAlarm(.noSpace) == true
            nextAlarmCheck = .now + Self.urgentLimit
        }
        let waited = HumanValue.duration(start.duration(to: .now) / .seconds(1))
        let state =
            isUnread
            ? "may still be sending a snapshot after \(waited); its metrics could not be read"
            : "was still sending a snapshot after \(waited)"
        let ending =
            switch receiver {
            case .client: "that backup ends or gives up; check that the backup has succeeded"
            case .member: "another member has received that snapshot; check that all members catch up"
            }
        cluster.warn(
            "\(member.reference) \(state). The run goes on"
                + (isUrgent ? " because the cluster needs the space" : "")
                + ", so the member \(isUnread ? "may be" : "is") blocked until \(ending)")
        return true
    }

    private func snapshotReceiver(of member: MemberView) async -> DatabaseWork.SnapshotReceiver? {
        if let work = await work(of: member) { return work.snapshotReceiver }
        warnOfUnreadMetrics(member)
        return nil
    }

    /// Nil if the metrics cannot be read. Only a read that fails quickly is repeated.
    private func work(of member: MemberView) async -> DatabaseWork? {
        let start = ContinuousClock.now
        if let work = await cluster.work(of: member) { return work }
        guard start.duration(to: .now) < .seconds(1) else { return nil }
        return await cluster.work(of: member)
    }

    private func warnOfUnreadMetrics(_ member: MemberView) {
        guard !Task.isCancelled else { return }
        cluster.warn(
            "\(member.reference): its metrics could not be read, so the run does not wait for a snapshot or a compaction"
        )
    }

    /// A wait takes at most half of the time that the work does not need.
    private var timeout: Duration {
        guard let left = [cluster.timeLeft, cluster.runTimeLeft].compactMap(\.self).min() else { return limit.duration }
        return min(limit.duration, (left - reserved) / 2)
    }

    private func pause(for what: String) async throws(StepFailure) {
        cluster.wait(for: what)
        try await cluster.sleep(.milliseconds(250))
    }

    /// How long a cluster that rejects writes waits for a snapshot.
    private static let urgentLimit = Duration.seconds(5)
}

extension DatabaseWork.SnapshotReceiver {
    /// The receiver, as messages name it.
    var words: String {
        switch self {
        case .client: "another program"
        case .member: "another member"
        }
    }
}
