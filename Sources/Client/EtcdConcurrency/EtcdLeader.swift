public import EtcdClient

/// A candidate of an ``EtcdElection`` that runs some work whenever it leads.
///
/// ```swift
/// let leader = EtcdLeader(client, name: "elections/reporter", value: podName) { leadership in
///     try await writeReports(fencedBy: leadership.isLeader)
/// }
/// try await leader.run()
/// ```
///
/// With `EtcdClientLifecycle`, it is a `Service`.
public struct EtcdLeader: Sendable {
    private let client: EtcdClient
    private let name: String
    private let value: String
    private let ttl: Duration
    private let report: ServiceLoop.Report
    private let work: @Sendable (Leadership) async throws -> Void

    /// A candidate that campaigns while ``run()`` is active.
    ///
    /// - Parameters:
    ///   - client: The client to call through.
    ///   - name: The name of the election.
    ///   - value: What the others see while this candidate leads.
    ///   - ttl: How long the others wait if this program dies, rounded up to full seconds.
    ///   - report: Called with the error that has ended a campaign or a term; nil for a line on standard error.
    ///   - work: The leader's work, which must end when its task is cancelled. A suspended host notices too late that it
    ///     no longer leads, so fence the writes with ``Leadership/isLeader``.
    public init(
        _ client: EtcdClient, name: String, value: String, ttl: Duration = .seconds(15),
        report: (@Sendable (any Error) -> Void)? = nil, work: @escaping @Sendable (Leadership) async throws -> Void
    ) {
        self.client = client
        self.name = name
        self.value = value
        self.ttl = ttl
        self.report = report ?? ServiceLoop.defaultReport(of: "EtcdLeader \"\(name)\"")
        self.work = work
    }

    /// Campaigns and works, until the task is cancelled or a graceful shutdown begins.
    ///
    /// The work is cancelled when the lease is lost, or the leader's key is deleted. Once the work has ended, for whatever
    /// reason, the candidate resigns and campaigns again.
    ///
    /// - Throws: `EtcdError` if the client is closed, or if etcd denies access from the start.
    public func run() async throws {
        let loop = ServiceLoop(client, report: report)
        try await loop.run {
            try await loop.withSession(ttl: ttl) { session in
                // A standby can campaign for months, so its first success is this read.
                _ = try await client.get(prefix: name + "/", limit: 1, keysOnly: true)
                loop.noteAccess()
                try await lead(EtcdElection(session, name: name).campaign(value))
            }
        }
    }

    private func lead(_ leadership: Leadership) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await work(leadership) }
            group.addTask {
                try await client.waitUntilAbsent(leadership.key)
                throw ConcurrencyError(.notLeader, "the leader's key is gone, so this candidate campaigns again")
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
