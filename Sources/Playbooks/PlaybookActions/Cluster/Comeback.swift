import PlaybookRecord

/// Decides from a series of observations when a restarted member is back: a new process serves, and has stayed up.
struct Comeback {
    /// What one observation shows of the member.
    enum Sighting {
        /// The process from before the restart serves.
        case old
        /// It does not serve.
        case away
        /// A new process serves, which started at this time by the member's own clock; nil if it does not show that.
        case new(started: Timestamp?)
    }

    private let stayUp: Duration?
    private let limit: Duration
    /// When the old process was last seen to serve, and whether it has stopped.
    private var lastServed: ContinuousClock.Instant
    private var hasLeft = false
    /// Since when the new process has served without a break.
    private var since: ContinuousClock.Instant?
    /// When the latest new process was started, and when it was first seen.
    private var process: (started: Timestamp?, seen: ContinuousClock.Instant)?
    /// When the command lost its connection.
    private var lost: ContinuousClock.Instant?
    private var wasEnded = false

    /// - Parameters:
    ///   - stayUp: how long the new process must serve; nil for the usual times.
    ///   - limit: the time limit of the restart, which these do not exceed.
    init(stayUp: Duration?, limit: Duration, at now: ContinuousClock.Instant) {
        self.stayUp = stayUp
        self.limit = limit
        lastServed = now
    }

    mutating func see(_ sighting: Sighting, at now: ContinuousClock.Instant) {
        switch sighting {
        case .old:
            if !hasLeft { lastServed = now }
            since = nil
        case .away:
            hasLeft = true
            since = nil
        case .new(let started):
            if process == nil || RestartProof.differ(process?.started, started) {
                process = (started, now)
                since = nil
            }
            hasLeft = true
            since = since ?? now
        }
    }

    /// The command has ended as ssh does when its host shuts down.
    mutating func loseConnection(at now: ContinuousClock.Instant) { if !wasEnded { lost = lost ?? now } }

    /// The run has ended a command that hung, so its exit code says nothing about the host.
    mutating func endCommand() { wasEnded = true }

    /// Whether a new process serves at the moment.
    var serves: Bool { since != nil }

    /// How long it must serve. A process that was there when the connection was lost is older than the reboot, and will
    /// be stopped once the other services of its host have.
    var stay: Duration {
        let asked = stayUp ?? .seconds(1)
        guard let lost, let process, process.seen <= lost + Self.fastestReboot else { return asked }
        return max(asked, min(Self.slowestShutdown, limit))
    }

    func isBack(at now: ContinuousClock.Instant) -> Bool { since.map { $0 + stay <= now } ?? false }

    /// Whether the process came in time, so that only its stay goes beyond the time limit.
    func mayStay(beyond end: ContinuousClock.Instant) -> Bool { since.map { $0 <= end } ?? false }

    /// When the old process last served, and for how long no process has served since then.
    func absence(at now: ContinuousClock.Instant) -> (start: ContinuousClock.Instant, length: Duration) {
        (lastServed, hasLeft ? lastServed.duration(to: since ?? now) : .zero)
    }

    /// No host shuts down, boots and starts etcd faster.
    private static let fastestReboot = Duration.seconds(4)
    /// systemd gives each service 90 seconds to stop.
    private static let slowestShutdown = Duration.seconds(120)
}
