import PlaybookRecord

/// The causes of slowness, and what clients felt.
extension LogDiagnosis {
    private static func longest(_ episodes: [Episode]) -> String { HumanValue.duration(episodes.whole?.worst ?? 0) }
    private static func total(_ episodes: [Episode]) -> Int { episodes.reduce(0) { $0 + $1.count } }

    mutating func addSlowness() {
        for member in members {
            let (name, pauses) = (member.name, member.episodes[.defragmentation].filter { $0.worst >= 1 })
            add(
                .maintenance, [name], pauses, "\(name) served nothing while it was defragmented",
                figures: "That took up to \(Self.longest(pauses)).", now: "find the job that defragments at that time",
                later: "defragment with etcd-playbook do defragment, which moves the leader away first",
                isNote: !felt.contains { pauses.isNear($0) }, isOver: true)
            let syncs = member.episodes[.slowSync].filter { !pauses.isNear($0) }
            add(
                .diskStalls, [name], syncs, "the disk of \(name) stalled",
                figures: "\(HumanValue.count(Self.total(syncs), "sync")) of its write-ahead log took over 1s, up to "
                    + "\(Self.longest(syncs)); etcd needs under 10ms.",
                now:
                    "find what else used that disk or volume at that time, such as a backup, and check its IOPS limit. "
                    + "etcd-playbook diagnose measures whether it is still slow",
                later: "give \(name) a faster disk, or one that it does not share")
        }
        // Every request is slow while the leader's disk stalls, the large ones too.
        let stalls = troubles.filter { [.diskStalls, .maintenance].contains($0.finding.cause) }.flatMap(\.episodes)
        for member in members {
            func load(_ sign: Sign, atLeast count: Int) -> [Episode] {
                member.episodes[sign].filter { $0.count >= count && !stalls.isNear($0) }
            }
            let (name, reads, logins) = (member.name, load(.largeRead, atLeast: 3), load(.slowLogin, atLeast: 10))
            let prefix = reads.whole?.detail ?? ""
            add(
                .largeReads, [name], reads, "clients read very large ranges from \(name)",
                figures: "\(Self.total(reads)) slow responses had over 1MB. The slowest took \(Self.longest(reads))"
                    + (prefix.isEmpty ? "." : ", for the keys from \(prefix)."),
                now:
                    "find the client that reads them, and stop it. etcd logs its address in the lines \"request stats\"",
                later: "let that client read in pages, or read once and then watch",
                isNote: Self.total(reads) < 5 && reads.allSatisfy { $0.worst < 0.5 })
            add(
                .manyLogins, [name], logins, "clients logged in to \(name) so often that the logins were slow",
                figures:
                    "\(Self.total(logins)) logins were slow, up to \(Self.longest(logins)). Each one costs a password hash.",
                now: "find the client that logs in for each request, and stop it",
                later: "let clients keep their connection and token, or use client certificates")
        }
    }

    /// A sync that delays a heartbeat by seconds has a line of its own. Without that line, the whole process stood still.
    mutating func addPauses() {
        for member in members {
            let late = member.episodes[.lateHeartbeat].filter { $0.worst >= 2 && !isExplained($0, on: member.name) }
            add(
                .paused, [member.name], late, "the process of the leader \(member.name) was paused or starved",
                figures:
                    "\(HumanValue.count(Self.total(late), "heartbeat")) left late, by up to \(Self.longest(late)), and no sync "
                    + "took over 1s.",
                now: Self.afterPause,
                later: "give \(member.name) processors and memory of its own, without a CPU limit or swap")
        }
    }

    static let afterPause =
        "look for a CPU limit, swapping or steal time on its host, and for a snapshot or migration of its virtual machine"

    /// Shorter delays. etcd's own line blames the disk, but a starved process is just as late.
    mutating func addDelays() {
        let unexplained = felt.filter { !isExplained($0) }
        let expiries = members.flatMap { $0.episodes[.slowExpiry] }.filter { $0.count >= 20 && !isExplained($0) }
        add(
            .leasePerWrite, [], expiries, "very many leases expired at the same time",
            figures: "\(Self.total(expiries)) revocations were slow or failed. Each one is a write of its own.",
            now: "etcd-playbook do lease-list shows the leases; stop the client that takes them",
            later: "let that client use one lease for many keys")
        for member in members {
            func during(_ sign: Sign, atLeast count: Int) -> [Episode] {
                member.episodes[sign].filter { $0.count >= count && unexplained.isNear($0) }
            }
            let compactions = during(.compaction, atLeast: 1)
            add(
                .maintenance, [member.name], compactions, "\(member.name) was slow during a long compaction",
                figures: "The compaction took up to \(Self.longest(compactions)).",
                now: "nothing, if it has finished", later: "compact more often, so that each compaction is smaller")
            let writes = during(.largeWrite, atLeast: 10)
            add(
                .heavyWrites, [member.name], writes, "clients wrote very large values",
                figures: "\(Self.total(writes)) slow writes had over 500kB.",
                now: "find the largest prefixes with etcd-playbook usage, and stop the client that writes them",
                later: "keep large values in object storage, and only their names in etcd")
        }
        for member in members {
            let late = member.episodes[.lateHeartbeat].filter {
                ($0.count >= 6 || $0.worst >= 1) && !isExplained($0, on: member.name)
            }
            // Applying a write needs no other member.
            let applies = member.episodes[.slowApply].filter {
                $0.count >= 10 && unexplained.isNear($0) && !isExplained($0)
            }
            let delays = [(late, "heartbeat", "left late, by up to"), (applies, "write", "took long to apply, up to")]
                .filter { !$0.0.isEmpty }
                .map { "\(HumanValue.count(Self.total($0.0), $0.1)) \($0.2) \(Self.longest($0.0))." }
            add(
                .diskOrPause, [member.name], late + applies,
                "\(member.name) was held up by its disk or by a pause of its process",
                figures: delays.joined(separator: " ") + " etcd "
                    + "logs a sync only if it takes over 1s, so the log cannot tell a slow disk from a CPU limit.",
                now: "while it happens, etcd-playbook diagnose --for 1m measures both",
                later: "give \(member.name) a fast disk and processors of its own, without a CPU limit")
        }
    }

    // MARK: Symptoms

    /// The times at which clients waited or failed. Every cluster has a request of 100 ms now and then.
    var felt: [Episode] {
        members.flatMap { member -> [Episode] in
            let slow = (member.episodes[.slowRequest] + member.episodes[.slowCall]).filter { episode in
                episode.worst >= 1 && episode.count >= 3
                    || episode.count >= 20 && Double(episode.count) > episode.seconds / 2
            }
            let failed = member.episodes[.failedRequest].filter { $0.count >= 3 }
            return slow + failed + member.episodes[.waitingRead].filter { $0.count >= 6 }
        }.joined()
    }

    /// The elections that were no part of a start, in the order of time.
    func readElections() -> [Election] {
        var earliest: [[UInt64]: Election] = [:]
        for election in members.flatMap(\.elections).sorted(by: { $0.time > $1.time }) {
            earliest[[UInt64(election.term), election.leader]] = election
        }
        return earliest.values.filter { !$0.isAtStart }.sorted { $0.time < $1.time }
    }

    /// Whether the leader had handed over, or was stopped.
    func isPlanned(_ election: Election) -> Bool {
        let moment = Episode(first: election.time, last: election.time)
        return members.contains { $0.episodes[.leaderTransfer].contains { $0.isNear(moment, within: 2000) } }
    }

    /// What clients and the cluster suffered at some times.
    func symptoms(during isMeant: (Episode) -> Bool) -> [String] {
        func all(_ sign: Sign) -> [Episode] { members.flatMap { $0.episodes[sign] }.filter(isMeant) }
        var symptoms: [String] = []
        // A request can have a line of each kind.
        let slow = Self.total(all(.slowCall)) > Self.total(all(.slowRequest)) ? all(.slowCall) : all(.slowRequest)
        let failed = all(.failedRequest)
        if !slow.isEmpty {
            symptoms.append(
                "\(HumanValue.count(Self.total(slow), "request")) took over 100ms, up to \(Self.longest(slow))")
        }
        if !failed.isEmpty { symptoms.append("\(HumanValue.count(Self.total(failed), "request")) timed out or failed") }
        if failed.isEmpty, !all(.waitingRead).isEmpty { symptoms.append("reads waited over 500ms for the leader") }
        let changes = elections.count { !isPlanned($0) && isMeant(Episode(first: $0.time, last: $0.time)) }
        if changes > 0 { symptoms.append("a leader was elected \(Self.times(changes))") }
        let alone = members.filter { $0.episodes[.campaign].contains { $0.count >= 5 && isMeant($0) } }.map(\.name)
        if !alone.isEmpty { symptoms.append("\(HumanValue.list(alone)) called elections again and again") }
        let behind = Set(links.filter { $0.fault == .fullBuffer && isMeant($0.episode) }.map(\.peer)).sorted()
        if !behind.isEmpty {
            symptoms.append("messages to \(HumanValue.list(behind)) were dropped, because the queue was full")
        }
        if !all(.noDescriptors).isEmpty { symptoms.append("a member ran out of file descriptors") }
        return symptoms
    }

    /// Measured delays and failures are a problem, even if no rule explains them.
    mutating func addSymptoms() {
        let felt = felt
        for index in troubles.indices where troubles[index].finding.severity == .note {
            let problems = troubles.filter { $0.finding.severity == .problem }
            let isFelt = felt.contains { episode in
                troubles[index].covers(episode) && !problems.contains { $0.covers(episode) } && !isDuringStart(episode)
            }
            if isFelt { troubles[index].finding.severity = .problem }
        }
        let changes = elections.filter { !isPlanned($0) }.map { election in
            Episode(
                first: election.time, last: election.time,
                line: "elected leader \(String(election.leader, radix: 16)) at term \(election.term)")
        }.joined().filter { $0.count >= 3 }
        let campaigns = members.flatMap { $0.episodes[.campaign] }.filter { $0.count >= 10 && $0.seconds >= 30 }
        let dropped = links.filter { $0.fault == .fullBuffer && $0.episode.count >= 10 }.map(\.episode)
        let others = members.flatMap { $0.episodes[.noDescriptors] } + dropped
        let unexplained = (felt + changes + campaigns + others).filter { episode in
            !troubles.contains { $0.finding.severity == .problem && $0.covers(episode) } && !isDuringStart(episode)
        }
        let names = members.filter { member in
            [Sign.failedRequest, .slowRequest, .slowCall, .campaign, .noDescriptors].contains {
                member.episodes[$0].contains(where: unexplained.isNear)
            }
        }.map(\.name)
        add(
            .notFound, names, unexplained, "the cluster was in trouble, and the logs do not say why",
            figures: "A disk under 1s for each sync, a CPU limit and packet loss leave no line of their own.",
            now: "while it happens, etcd-playbook diagnose --for 5m measures disks, pauses and links",
            later: "compare this time with the metrics of the members' hosts and disks")
        for index in troubles.indices {
            // Each symptom stands under the first finding of its time.
            let (trouble, earlier) = (troubles[index], troubles[..<index].filter { $0.finding.severity == .problem })
            troubles[index].finding.symptoms = symptoms { episode in
                trouble.covers(episode) && !earlier.contains { $0.covers(episode) }
            }
        }
    }

    /// Whether a member only waited for the others when the cluster was first started.
    func isDuringStart(_ episode: Episode) -> Bool {
        members.flatMap(\.runs).contains { run in
            run.hasStart && run.first <= episode.first + 1000 && episode.last <= (run.served ?? 0) + 2000
        }
    }
}
