import ClusterObservation
import PlaybookRecord

/// What the probes and the metrics of one period say about a member.
struct MemberFigures {
    let observed: ObservedPeriod.Member
    /// What it has counted during the period; nil without metrics, and after a restart.
    let counted: MemberCounters?
    private let seconds: Double
    /// How long each ping took beyond the usual time, without the pauses of this host.
    private let delays: [Double]

    init(_ observed: ObservedPeriod.Member, in period: ObservedPeriod) {
        self.observed = observed
        counted = observed.first.flatMap { observed.last?.since($0) }
        seconds = period.seconds
        let usual = Self.quantile(0.1, of: observed.pings) ?? 0
        delays = observed.pings.map { ping in
            let own = period.ownPauses.map {
                max(min($0.start + $0.seconds, ping.start + ping.seconds) - max($0.start, ping.start), 0)
            }
            return ping.seconds - min(usual, 0.3) - own.reduce(0, +)
        }
    }

    var view: MemberView { observed.view }
    var name: String { view.reference.shortName }
    /// Whether it has responded within the last three seconds.
    var responds: Bool { observed.pings.contains { $0.isAnswered && $0.start + $0.seconds > seconds - 3 } }
    /// Whether it says at the end that it leads, and its last read proves that. A stalled member keeps saying so.
    var leadsAtEnd: Bool { observed.last?.isLeader == true && observed.reads.last?.isAnswered == true }
    var wasRestarted: Bool { observed.first != nil && observed.last != nil && counted == nil }
    /// Whether it responds, and most of its reads do not.
    var failsReads: Bool {
        responds && !observed.reads.isEmpty && 5 * observed.reads.count(where: \.isAnswered) <= observed.reads.count
    }

    /// The share of the time that pings of over 100 ms fill.
    var pausedShare: Double { min(delays.filter { $0 > 0.1 }.reduce(0, +) / seconds, 1) }
    var longestPause: Double { delays.max() ?? 0 }
    var medianRead: Double? { Self.quantile(0.5, of: observed.reads) }
    var fastestRead: Double? { Self.quantile(0.1, of: observed.reads) }
    /// Whether reads take over 100 ms beyond the way from this host.
    var readsSlowly: Bool { (medianRead ?? 0) - (Self.quantile(0.1, of: observed.pings) ?? 0) > 0.1 }

    /// What the fastest reads take beyond the way from this host: the way to the leader, and that to its majority.
    var distance: Double? {
        guard observed.reads.count(where: \.isAnswered) >= 5, let read = Self.quantile(0.1, of: observed.reads),
            let ping = Self.quantile(0.1, of: observed.pings)
        else { return nil }
        return read - ping
    }

    /// How much of a metric it has counted each second.
    func rate(_ metric: MemberCounters.Metric) -> Double? { counted?[metric].map { $0 / seconds } }
    func calls(_ methods: String...) -> Double { methods.reduce(0) { $0 + (counted?.calls[$1] ?? 0) } }
    var writesPerSecond: Double { (rate(.puts) ?? 0) + (rate(.deletes) ?? 0) }

    private static func quantile(_ share: Double, of probes: [ObservedPeriod.Probe]) -> Double? {
        let times = probes.filter(\.isAnswered).map(\.seconds).sorted()
        return times.isEmpty ? nil : times[Int(Double(times.count - 1) * share + 0.5)]
    }

    /// What it had counted when the period began.
    func countsSinceStart(at time: Timestamp) -> CountsSinceStart? {
        guard let counters = observed.first else { return nil }
        func whole(_ number: Double?) -> Int64? { number.map { Int64($0) } }
        var counts = CountsSinceStart()
        counts.uptime = counters.started.map { max(Double(time.milliseconds) / 1000 - $0, 0).rounded() }
        counts.syncs = whole(counters.logSyncs?.count)
        counts.stalledSyncs = whole(stalls(over: 1024))
        counts.leaderChanges = whole(counters[.elections])
        counts.lateHeartbeats = whole(counters[.lateHeartbeats])
        counts.slowApplies = whole(counters[.slowApplies])
        counts.unfinishedProposals = whole(counters[.failedProposals])
        return counts
    }

    /// How many syncs before the period took longer than one of the histogram's bounds.
    func stalls(over milliseconds: Int) -> Double? {
        observed.first?.logSyncs.flatMap { $0.within[milliseconds] == nil ? nil : $0.over(milliseconds: milliseconds) }
    }

    /// The figures for the report.
    func record(isLeader: Bool) -> DiagnosedMember {
        let role: MemberRecord.Role = view.isLearner ? .learner : isLeader ? .leader : .voter
        var record = DiagnosedMember(view.reference, role: role, responds: responds)
        guard responds else { return record }
        record.logSync = counted?.logSyncs?.mean
        record.commit = counted?.commits?.mean
        record.paused = (pausedShare * 100).rounded()
        record.read = medianRead
        record.sends = rate(.sentBytes).map { Int64(max($0, 0)) }
        record.watchers = observed.last?[.watchers].map { Int64($0) }
        record.missingLinks = view.missingLinks.map { String($0, radix: 16) }.sorted()
        record.reads = (0..<20).map { part in
            let start = Double(part) * seconds / 20
            let end = Double(part + 1) * seconds / 20
            let reads = observed.reads.filter { $0.start < end && $0.start + $0.seconds >= start }
            return reads.allSatisfy(\.isAnswered) ? reads.map(\.seconds).max() ?? 0 : -1
        }
        return record
    }
}

/// Numbers in the words of findings.
enum Amount {
    static func time(_ seconds: Double) -> String { HumanValue.duration(seconds) }
    static func whole(_ number: Double) -> String { "\(Int64(number.rounded()))" }
    static func percent(_ share: Double) -> String { "\(whole(share * 100))%" }
    static func size(_ bytes: Double) -> String { HumanValue.size(Int64(max(bytes, 0))) }
    static func list(_ names: [String]) -> String { HumanValue.list(names) }
}
