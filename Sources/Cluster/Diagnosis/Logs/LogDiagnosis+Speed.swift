import EtcdLogs
import PlaybookRecord

/// The causes of slowness.
extension LogDiagnosis {
    static func longest(_ episodes: [Episode]) -> String { HumanValue.duration(episodes.whole?.worst ?? 0) }
    static func total(_ episodes: [Episode]) -> Int { episodes.reduce(0) { $0 + $1.count } }

    mutating func addSlowness() {
        for member in members {
            let name = member.name
            let pauses = member.episodes[.defragmentation].filter { $0.worst >= 1 }
            add(
                .maintenance, [name], pauses, "\(name) served nothing while it was defragmented",
                figures: "That took up to \(Self.longest(pauses)).", now: Advice.findDefragmentation,
                isNote: !felt.contains { pauses.isNear($0) }, isOver: true)
            let syncs = member.episodes[.slowSync].filter { !pauses.isNear($0) }
            add(
                .diskStalls, [name], syncs, "the disk of \(name) stalled",
                figures: "\(HumanValue.count(Self.total(syncs), "sync")) of its write-ahead log took over 1s, up to "
                    + "\(Self.longest(syncs)); etcd needs under 10ms.")
        }
        // Every request is slow while the leader's disk stalls, the large ones too.
        let stalls = troubles.filter { [.diskStalls, .maintenance].contains($0.finding.cause) }.flatMap(\.episodes)
        for member in members {
            func load(_ sign: Sign, atLeast count: Int) -> [Episode] {
                member.episodes[sign].filter { $0.count >= count && !stalls.isNear($0) }
            }
            let name = member.name
            let reads = load(.largeRead, atLeast: 3)
            let logins = load(.slowLogin, atLeast: 10)
            let prefix = reads.whole?.detail ?? ""
            add(
                .largeReads, [name], reads, "clients read very large ranges from \(name)",
                figures: "\(Self.total(reads)) slow responses had over 1MB. The slowest took \(Self.longest(reads))"
                    + (prefix.isEmpty ? "." : ", for the keys from \(prefix)."), now: Advice.stopLoggedReader,
                isNote: Self.total(reads) < 5 && reads.allSatisfy { $0.worst < 0.5 })
            add(
                .manyLogins, [name], logins, "clients logged in to \(name) so often that the logins were slow",
                figures:
                    """
                    \(Self.total(logins)) logins were slow, up to \(Self.longest(logins)). Each login costs a password \
                    hash.
                    """)
        }
    }

    /// A sync that delays a heartbeat by seconds has a line of its own. Without that line, the whole process stood still.
    mutating func addPauses() {
        for member in members {
            let late = member.episodes[.lateHeartbeat].filter { $0.worst >= 2 && !isExplained($0, on: member.name) }
            add(
                .paused, [member.name], late, "the process of the leader \(member.name) was paused or starved",
                figures:
                    """
                    \(HumanValue.count(Self.total(late), "heartbeat")) left late, by up to \(Self.longest(late)), and \
                    no fsync took over 1s.
                    """)
        }
    }

    /// A leader that is cut off steps down and calls elections. One that is frozen learns of its successor afterwards.
    mutating func addMissedElections() {
        for member in members {
            let own = member.elections.sorted { $0.time < $1.time }
            let missed = zip(own, own.dropFirst()).compactMap { before, seen -> Episode? in
                guard member.ids.contains(before.leader), !seen.isAtStart,
                    let first = elections.first(where: { $0.term == seen.term }), seen.time - first.time >= 3000
                else { return nil }
                // Its clock must agree with the others about its own election.
                let agreed = members.flatMap(\.elections).filter {
                    $0.term == before.term && abs($0.time - before.time) < 2000
                }
                let episode = Episode(first: first.time, last: seen.time, line: seen.line)
                let isAwake = member.episodes[.campaign].contains {
                    $0.last > first.time - 1000 && $0.first < seen.time - 1000
                }
                return agreed.count < 2 || isAwake || isExplained(episode, on: member.name) ? nil : episode
            }
            add(
                .paused, [member.name], missed, "the leader \(member.name) was frozen, or its host was",
                figures: "The others elected a new leader, and it noticed nothing for up to "
                    + "\(HumanValue.duration(missed.map(\.seconds).max() ?? 0)) after that.")
        }
    }

    /// Shorter delays. etcd's own line blames the disk, but a starved process is just as late.
    mutating func addDelays() {
        let unexplained = felt.filter { !isExplained($0) }
        let expiries = members.flatMap { $0.episodes[.slowExpiry] }.filter { $0.count >= 20 && !isExplained($0) }
        add(
            .leasePerWrite, [], expiries, "very many leases expired at the same time",
            figures: "\(Self.total(expiries)) revocations were slow or failed. Each revocation is a separate write.")
        for member in members {
            func during(_ sign: Sign, atLeast count: Int) -> [Episode] {
                member.episodes[sign].filter { $0.count >= count && unexplained.isNear($0) }
            }
            let compactions = during(.compaction, atLeast: 1)
            add(
                .maintenance, [member.name], compactions, "\(member.name) was slow during a long compaction",
                figures: "The compaction took up to \(Self.longest(compactions)).", now: Advice.nothingIfFinished,
                later: Advice.compactOften)
            let writes = during(.largeWrite, atLeast: 10)
            add(
                .heavyWrites, [member.name], writes, "clients wrote very large values",
                figures: "\(Self.total(writes)) slow writes had over 500kB.", later: Advice.storeElsewhere)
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
                    + "logs a sync only if it takes over 1s, so the log cannot tell a slow disk from a CPU limit.")
        }
    }
}
