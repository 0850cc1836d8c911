/// A run in the list of `history`.
package struct JournalSummary: Sendable, Hashable, Codable {
    @Exact package var run: String
    package var playbook: String
    package var path: String
    /// Lower-case hexadecimal.
    @Exact package var cluster: String?
    package var started: Timestamp
    package var ended: Timestamp?
    /// The verdict; `running` or `cut-off` if there is none.
    @Exact package var state: String
    /// How many steps have changed the cluster.
    package var changes: Int
    /// How often the run was resumed.
    package var resumed: Int
    /// The context that named the cluster; nil if none did.
    package var context: String?
    /// Why it did not succeed; nil if it did, or has no end.
    package var error: FailureRecord?
    /// The trouble that it has found; nil if there was none.
    package var attention: [Attention]?
    /// The operating system's name of the user who started it; nil if unknown.
    package var user: String?
    /// Who has triggered the CI job, and the commit that it ran on; nil outside CI.
    package var actor: String?
    package var commit: String?
    /// The etcd users of the run and of its resumptions, each of them once; nil if it had none.
    package var etcdUsers: [String]?

    package init(
        run: String, playbook: String, path: String, cluster: String?, started: Timestamp, ended: Timestamp?,
        state: String, changes: Int, resumed: Int
    ) {
        self.run = run
        self.playbook = playbook
        self.path = path
        self.cluster = cluster
        self.started = started
        self.ended = ended
        self.state = state
        self.changes = changes
        self.resumed = resumed
    }

    /// Whether it has ended without success, or was cut off.
    package var hasFailed: Bool { state != Self.running && state != Verdict.done.rawValue }

    /// The entries that somebody must hear of.
    package var alerts: [Attention] { attention?.filter { !$0.accepted } ?? [] }

    package static let running = "running"
    package static let cutOff = "cut-off"
}
