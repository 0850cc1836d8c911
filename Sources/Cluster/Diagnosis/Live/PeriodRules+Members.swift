import ClusterObservation
import PlaybookRecord

/// The causes in one member: its process and its disk.
extension PeriodRules {
    func maintenance(_ member: MemberFigures) -> Finding? {
        let isBusy = [member.observed.first, member.observed.last].contains { $0?[.isDefragmenting] ?? 0 > 0 }
        let (work, figures, later): (String, String, String)
        if isBusy || member.counted?[.defragmentations] ?? 0 > 0 {
            work = "a defragmentation"
            figures = "A member serves nothing while its database is rewritten."
            later = "defragment with \"do defragment\", which moves the leader away first"
        } else if let keys = member.counted?[.compactedKeys], keys >= 10_000 {
            work = "a compaction"
            figures = "It has removed \(Amount.whole(keys)) old values."
            later = "compact more often, so that each compaction is smaller"
        } else if member.counted?[.snapshotChunks] ?? 0 >= 100 {
            work = "a snapshot for a client"
            figures = "It sends \(Amount.size(member.rate(.sentBytes) ?? 0)) a second."
            later = "take backups from a follower, at a quiet time"
        } else {
            return nil
        }
        var finding = Finding(
            .maintenance, [member.name], "\(member.name) is busy with \(work)", figures: figures, later: later)
        if !isBusy, !member.readsSlowly { finding.severity = .note }
        return finding
    }

    func paused(_ member: MemberFigures) -> Finding? {
        // A CPU quota pauses it too briefly for the pings. Its heartbeats are late, although its syncs are quick.
        let late = member.counted?[.lateHeartbeats] ?? 0
        let isThrottled = late >= 6 && member.counted?.logSyncs?.over(milliseconds: 64) == 0 && !slowReaders.isEmpty
        guard member.pausedShare > 0.2 || isThrottled, !member.wasRestarted else { return nil }
        return Finding(
            .paused, [member.name], "the process of \(member.name) is paused or starved\(asLeader(member))",
            figures: member.pausedShare <= 0.2
                ? "\(Amount.whole(late)) of its heartbeats were sent late, although no fsync took over 64ms."
                : "It did not respond for \(Amount.percent(member.pausedShare)) of the time, for up to "
                    + "\(Amount.time(member.longestPause)). A network that loses the packets of this host looks the same.",
            next: moveAway(member))
    }

    /// A sync that does not end is in no histogram.
    func stalled(_ member: MemberFigures) -> Finding? {
        let othersServe = members.contains { $0.name != member.name && $0.responds && !$0.failsReads }
        guard member.failsReads, member.counted?.logSyncs?.count == 0, member.observed.last?.hasLeader == true,
            othersServe || member.name == leader?.name
        else { return nil }
        return Finding(
            .diskStalls, [member.name], "the disk of \(member.name) does not finish its writes\(asLeader(member))",
            figures: "Its process responds and knows a leader, but it has finished no WAL fsync.",
            now: "check its volume and the kernel log on its host"
                + (othersServe ? "" : "; stop the member, so that another member becomes the leader"),
            later: Advice.replaceDisk)
    }

    func slowDisk(_ member: MemberFigures) -> Finding? {
        let kinds = [(member.counted?.logSyncs, 16, "WAL fsyncs", 10), (member.counted?.commits, 32, "commits", 25)]
        let next = moveAway(member) ?? Remedy(help: "look for other work on that disk, with iostat -x 1 on its host")
        for case (let times?, let bound, let what, let need) in kinds {
            let slow = times.over(milliseconds: bound)
            guard times.count >= 5, 2 * slow >= times.count else { continue }
            return Finding(
                .slowDisk, [member.name], "the disk of \(member.name) is slow\(asLeader(member))",
                figures: "\(Amount.whole(slow)) of \(Amount.whole(times.count)) \(what) took over \(bound)ms, "
                    + "\(Amount.time(times.mean ?? 0)) on average; etcd needs under \(need)ms.",
                next: next)
        }
        for case (let times?, _, let what, _) in kinds {
            for (bound, least) in [(512, 1.0), (128, 3.0)] where times.over(milliseconds: bound) >= least {
                // A pause of the process or of this host lengthens a sync, too.
                let pause = max(member.longestPause, period.ownPauses.map(\.seconds).max() ?? 0)
                guard pause < Double(bound) / 1000 else { continue }
                return Finding(
                    .diskStalls, [member.name], "the disk of \(member.name) stalls intermittently\(asLeader(member))",
                    figures:
                        "\(Amount.whole(times.over(milliseconds: bound))) of \(Amount.whole(times.count)) \(what) took "
                        + "over \(bound)ms, while its process responded.", next: next)
            }
        }
        return nil
    }

    /// Stalls that are over. The histogram has them, but not their times.
    var earlierStalls: [Finding] {
        members.compactMap { member in
            guard let counts = member.countsSinceStart(at: period.began), let stalls = counts.stalledSyncs, stalls > 0
            else { return nil }
            let bound = [8192, 4096, 2048].first { member.stalls(over: $0) ?? 0 > 0 } ?? 1024
            var finding = Finding(
                .diskStalls, [member.name], "the disk of \(member.name) has stalled before this observation",
                figures: "Since its start\(counts.uptime.map { " \(HumanValue.period($0)) ago" } ?? ""), \(stalls) of "
                    + "\(counts.syncs ?? stalls) syncs took over 1s"
                    + (bound > 1024 ? ", and the longest over \(bound / 1024)s" : "")
                    + ". A pause of the etcd process can also cause a slow sync.", now: Advice.findEarlierStalls)
            finding.severity = .note
            return finding
        }
    }

    /// More leaders than a nightly maintenance makes, before this observation.
    var earlierElections: [Finding] {
        let counts = members.compactMap { $0.countsSinceStart(at: period.began) }
        let many = counts.filter { Double($0.leaderChanges ?? 0) >= 4 + ($0.uptime ?? 0) / 43_200 - 0.5 }
        guard let most = many.max(by: { $0.leaderChanges ?? 0 < $1.leaderChanges ?? 0 }) else { return [] }
        var finding = Finding(
            .notFound, [], "the leader has changed often before this observation",
            figures: "A member has seen \(most.leaderChanges ?? 0) leaders since its start"
                + "\(most.uptime.map { " \(HumanValue.period($0)) ago" } ?? "").",
            now: Advice.findElections, later: Advice.compareWithMetrics)
        finding.severity = .note
        return [finding]
    }

    private func asLeader(_ member: MemberFigures) -> String {
        member.name == leader?.name ? ", and it is the leader, so every request waits for it" : ""
    }

    /// The command that gives the leadership to a voter without trouble; nil if the member does not lead, or there is none.
    private func moveAway(_ member: MemberFigures) -> Remedy? {
        guard member.name == leader?.name, responding.count(where: { !$0.view.isLearner }) >= period.view.quorum else {
            return nil
        }
        let heirs = responding.filter { other in
            let syncs = other.counted?.logSyncs
            return other.name != member.name && !other.view.isLearner && other.view.missingLinks.isEmpty
                && syncs?.over(milliseconds: 512) ?? 0 == 0 && other.pausedShare <= 0.2
                && 2 * (syncs?.over(milliseconds: 16) ?? 0) < max(syncs?.count ?? 0, 1)
        }
        let heir = heirs.min { $0.counted?.logSyncs?.mean ?? 0 < $1.counted?.logSyncs?.mean ?? 0 }
        return heir.map { Remedy(help: "transfer the leadership", command: ["do", "move-leader", "to=\($0.name)"]) }
    }
}
