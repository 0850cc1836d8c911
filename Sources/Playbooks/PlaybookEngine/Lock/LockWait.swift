import PlaybookRecord
import Synchronization

/// How a single command waits for the run lock. It may be called by a run, and may show no progress.
package final class LockWait: Sendable {
    /// Has the ID of the run that has started a command. etcd would take a name with `ETCD_` for one of its settings.
    package static let parentVariable = "RUN_OF_ETCD_PLAYBOOK"

    private struct State {
        var start: ContinuousClock.Instant?
        /// The runs that have been announced; nil for an unknown client.
        var announced: Set<String?> = []
    }

    private let parent: String?
    private let announce: (@Sendable (String) -> Void)?
    private let state = Mutex(State())

    /// - Parameters:
    ///   - parent: the ID of the run that has started this process; nil if there is none.
    ///   - announce: gets a description of each holder, once the wait has lasted a moment.
    package init(parent: String?, announce: (@Sendable (String) -> Void)? = nil) {
        self.parent = parent
        self.announce = announce
    }

    /// Whether the holder has started this process. It waits for this process, so its lock covers the command.
    func isParent(_ holder: LockHolder?) -> Bool { parent != nil && holder?.run == parent }

    /// Notes that the lock is still held.
    func note(_ holder: LockHolder?) {
        let isDue = state.withLock { state in
            let start = state.start ?? .now
            state.start = start
            return start.duration(to: .now) >= Self.moment && state.announced.insert(holder?.run).inserted
        }
        if isDue { announce?(holder?.words ?? "an unknown client") }
    }

    private static let moment = Duration.seconds(1)
}
