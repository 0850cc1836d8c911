package import HTTPCommon

/// How silent servers are detected.
///
/// The kernel acknowledges TCP packets even for a stopped process, so only a request can show whether a server
/// responds. If an exchange has received nothing for `quiet`, the path `path` is requested on a separate connection.
/// Any response, refusal or close counts. If nothing arrives within `timeout`, all exchanges with that origin fail
/// that have received nothing in the meantime.
package struct HTTPLiveness: Sendable {
    package var quiet: Duration
    package var timeout: Duration
    package var path: String

    package init(quiet: Duration, timeout: Duration, path: String) {
        self.quiet = quiet
        self.timeout = timeout
        self.path = path
    }
}

/// Determines which origins to probe, and when. It has no clock of its own.
package struct LivenessWatch {
    private let rule: HTTPLiveness?
    /// When the probe of an origin started.
    private var probes: [HTTPOrigin: ContinuousClock.Instant] = [:]
    /// When to check next; nil while there are no exchanges.
    package private(set) var nextLook: ContinuousClock.Instant?

    package init(_ rule: HTTPLiveness?) { self.rule = rule }

    /// An exchange has started.
    package mutating func begin(_ now: ContinuousClock.Instant) {
        guard let rule, nextLook == nil else { return }
        nextLook = now + rule.interval
    }

    /// The origins that need a probe now, based on when each exchange last received something.
    package mutating func look(
        _ now: ContinuousClock.Instant,
        at heard: some Sequence<(origin: HTTPOrigin, lastHeard: ContinuousClock.Instant)>
    ) -> [HTTPOrigin] {
        guard let rule, let look = nextLook, look <= now else { return [] }
        var due: [HTTPOrigin] = []
        nextLook = nil
        for (origin, lastHeard) in heard {
            nextLook = now + rule.interval
            guard probes[origin] == nil, lastHeard + rule.quiet <= now else { continue }
            probes[origin] = now
            due.append(origin)
        }
        return due
    }

    /// The probe of the origin has ended; returns when it started.
    package mutating func end(_ origin: HTTPOrigin) -> ContinuousClock.Instant? { probes.removeValue(forKey: origin) }
}

extension HTTPLiveness {
    /// The interval between checks.
    fileprivate var interval: Duration { min(max(quiet / 8, .milliseconds(10)), .seconds(1)) }
}
