import Dispatch
import Glibc
import Synchronization

/// The signal handling of a run.
package enum Signals {
    /// Writing to a closed pipe, or beyond a file-size limit, then returns an error instead of ending the process.
    package static func ignoreThoseOfWriting() {
        signal(SIGPIPE, SIG_IGN)
        signal(SIGXFSZ, SIG_IGN)
    }

    /// Disables core dumps, which would write the process's secrets to disk.
    package static func leaveNoCore() {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &limit) == 0 else { return }
        limit.rlim_cur = 0
        setrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &limit)
    }

    /// Lets a run continue after its terminal is closed, so that its changes, journal and reports are completed.
    package static func outliveTheTerminal() { signal(SIGHUP, SIG_IGN) }

    /// Waits for work that must be done before the process ends, on a thread that may block.
    ///
    /// - Parameter limit: the maximum wait.
    package static func wait(within limit: Duration, for work: @escaping @Sendable () async -> Void) {
        let done = DispatchSemaphore(value: 0)
        // The process ends afterwards, even if the work is not done.
        Task {
            await work()
            done.signal()
        }
        let (seconds, attoseconds) = limit.components
        _ = done.wait(
            timeout: .now() + .milliseconds(Int(clamping: seconds * 1_000 + attoseconds / 1_000_000_000_000_000)))
    }

    /// Runs `body`. The first request to stop, by SIGINT or SIGTERM, cancels it, and it stops gracefully; the second ends
    /// the process immediately. ``SignalSeries`` defines which signals belong to one request.
    ///
    /// - Parameters:
    ///   - first: called with the first signal.
    ///   - second: called with the second signal, just before the process ends.
    /// - Returns: the result of `body`, and the signal, if there was one.
    package static func cancelling<Result: Sendable>(
        first: @escaping @Sendable (Int32) -> Void, second: @escaping @Sendable (Int32) -> Void,
        _ body: @escaping @Sendable () async -> Result
    ) async -> (result: Result, signal: Int32?) {
        let (stream, continuation) = AsyncStream.makeStream(of: Int32.self)
        let received = Mutex(SignalSeries())
        let watch = SignalWatch { number in
            switch received.withLock({ $0.note(number, at: .now) }) {
            case .first:
                first(number)
                continuation.yield(number)
            case .echo: break
            case .second:
                second(number)
                exit(128 + number)
            }
        }
        defer { watch.stop() }
        // In a separate task, which only a signal cancels.
        let work = Task { await body() }
        Task { for await _ in stream { work.cancel() } }
        let result = await work.value
        continuation.finish()
        return (result, received.withLock(\.number))
    }
}

/// The signals that tell a run to stop, in the order in which they arrive.
///
/// One request to stop can arrive as several signals:
///
/// - `timeout` signals its command and the command's process group, and a program that forwards Ctrl-C does so after the
///   terminal has sent it to the whole group. Such copies arrive within milliseconds.
/// - Runners of CI jobs, such as GitHub's, send SIGINT to a cancelled job, and SIGTERM some seconds later.
package struct SignalSeries: Sendable {
    /// The first signal; nil if none has arrived.
    package private(set) var number: Int32?
    /// When the latest signal arrived that was not a copy.
    private var latest: ContinuousClock.Instant?
    private var hasFollowUp = false
    private var isOver = false

    package enum Meaning: Sendable {
        /// Stop at a safe point.
        case first
        /// Belongs to the previous request.
        case echo
        /// End immediately. Returned only once.
        case second
    }

    package init() {}

    /// What a signal that arrived at `moment` means.
    package mutating func note(_ number: Int32, at moment: ContinuousClock.Instant) -> Meaning {
        guard let latest else {
            self.number = number
            self.latest = moment
            return .first
        }
        guard !isOver, latest.duration(to: moment) >= Self.echo else { return .echo }
        if self.number == SIGINT, number == SIGTERM, !hasFollowUp {
            hasFollowUp = true
            self.latest = moment
            return .echo
        }
        isOver = true
        return .second
    }

    /// Shorter than the time between two key presses.
    private static let echo = Duration.milliseconds(100)
}
