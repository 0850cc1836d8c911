public import EtcdClient
import EtcdConcurrency
import Synchronization

/// The decoded values of a prefix, in memory and up to date.
///
/// ```swift
/// let limits = EtcdCache<Limits>(client, prefix: "limits/")
/// async let running: Void = limits.run()
/// try await limits.waitUntilReady()
/// let rate = limits["shop"]?.rate
/// ```
///
/// A value's name is its key without the prefix. Names are compared as Swift strings, so the keys should be UTF-8 in one
/// normal form. While etcd is away, the cache keeps its last state. With `EtcdClientLifecycle`, it is a `Service`.
public final class EtcdCache<Value: Sendable>: Sendable {
    /// The whole prefix at one revision.
    public struct Snapshot: Sendable {
        /// The values by name. A key whose value cannot be decoded has its last good value, if the cache has seen one.
        public internal(set) var values: [String: Value] = [:]
        /// The names whose value in etcd cannot be decoded, with the reasons.
        public internal(set) var undecodable: [String: UndecodableValue] = [:]
        /// The revision of this state; 0 until the cache is ready.
        public internal(set) var revision: Int64 = 0
    }

    /// The differences between two states of the cache.
    public struct Changes: Sendable {
        /// The new and the changed values, by name.
        public internal(set) var updated: [String: Value] = [:]
        /// The names that were deleted. One that was also created since the earlier state can be among them.
        public internal(set) var removed: Set<String> = []
        /// The revision of the later state.
        public internal(set) var revision: Int64 = 0
    }

    /// Gets the bytes of a value, and the last good value of its key.
    package typealias Decode = @Sendable (_ bytes: [UInt8], _ previous: Value?) throws -> Value

    let client: EtcdClient
    let prefix: [UInt8]
    let format: ValueFormat<Value>
    let report: ServiceLoop.Report
    let board = StatusBoard()
    let state = Mutex(CacheState<Value>())

    /// A cache of JSON values, which is filled while ``run()`` is active.
    ///
    /// - Parameters:
    ///   - client: The client to call through.
    ///   - prefix: The beginning of the keys.
    ///   - report: Called with each `UndecodableValue`, with each error after which the cache reads its keys again, and
    ///     once for each outage of etcd; nil for a line on standard error.
    public convenience init(
        _ client: EtcdClient, prefix: String, report: (@Sendable (any Error) -> Void)? = nil
    ) where Value: Decodable {
        self.init(client, prefix, report, .json)
    }

    /// A cache of values in another format, which `decode` reads from their bytes, in several tasks at once.
    public convenience init(
        _ client: EtcdClient, prefix: String, report: (@Sendable (any Error) -> Void)? = nil,
        decode: @escaping @Sendable ([UInt8]) throws -> Value
    ) {
        self.init(client, prefix, report, ValueFormat { bytes, _ in try decode(bytes) })
    }

    package convenience init(
        _ client: EtcdClient, _ prefix: String, _ report: @escaping @Sendable (any Error) -> Void,
        decode: @escaping Decode
    ) {
        self.init(client, prefix, report, ValueFormat(decode: decode))
    }

    private init(_ client: EtcdClient, _ prefix: String, _ report: ServiceLoop.Report?, _ format: ValueFormat<Value>) {
        self.client = client
        self.prefix = Array(prefix.utf8)
        self.report = report ?? ServiceLoop.defaultReport(of: "EtcdCache \"\(prefix)\"")
        self.format = format
    }

    /// The value of this name; nil if there is none, or the cache is not ready.
    public subscript(name: String) -> Value? { state.withLock { $0.contents.snapshot.values[name] } }

    /// The current state, for reading several values that belong together.
    ///
    /// If a snapshot is still in use at the next change, the cache copies its table. So do not keep those of a large cache.
    public var snapshot: Snapshot { state.withLock { $0.contents.snapshot } }

    /// Whether the cache has read its prefix. It remains true while etcd is away, so it suits a readiness probe.
    public var isReady: Bool { revision > 0 }

    /// Whether the cache is current, and otherwise since when and why not. It sends no request.
    public var status: EtcdServiceStatus { board.status }

    /// Reports the ``status``, and then its changes. A slow caller gets only the latest status.
    ///
    /// It returns when ``run()`` has ended, the task is cancelled, or a graceful shutdown begins.
    public func followStatus(_ body: (EtcdServiceStatus) async throws -> Void) async throws {
        try await board.follow(client, body)
    }

    private var revision: Int64 { state.withLock { $0.contents.snapshot.revision } }

    /// Waits until the cache has read its prefix, which may be empty.
    ///
    /// - Throws: the error that has ended ``run()``, or `CancellationError` if the cache or the caller stops first. That
    ///   includes a graceful shutdown.
    public func waitUntilReady() async throws {
        if isReady { return }
        try await client.cancellingAtShutdown { try await self.waitUntilReached(1) }
    }

    /// Waits until the cache has all changes up to a revision, such as `header.revision` of a write.
    ///
    /// If that revision has changed nothing under the prefix, no event announces it. The cache then asks etcd whether it is
    /// up to date, after 200 milliseconds.
    ///
    /// - Throws: the error that has ended ``run()``, or `CancellationError` if the cache or the caller stops first.
    public func wait(forRevision revision: Int64) async throws {
        let wanted = max(revision, 1)
        if self.revision >= wanted { return }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.waitUntilReached(wanted) }
            group.addTask { try await self.confirmRepeatedly() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Reports all values once the cache is ready, and then their changes.
    ///
    /// While `body` runs, further changes are merged for its next call. So a slow caller skips states, but never gets half
    /// a transaction. It returns when the cache stops, the task is cancelled, or a graceful shutdown begins. In an actor,
    /// `body` can use the actor's state.
    ///
    /// - Throws: the error that has ended ``run()``, and the errors of `body`.
    public func follow(_ body: (Changes) async throws -> Void) async throws {
        let reader = state.withLock { $0.addReader() }
        defer { state.withLock { $0.removeReader(reader.number) } }
        try await client.atShutdown({ reader.wake.finish() }) {
            for await _ in reader.wakeUps {
                let (changes, end) = state.withLock { ($0.takeChanges(for: reader.number), $0.end) }
                if let changes { try await body(changes) }
                if let end { return try end.get() }
            }
        }
    }

    private func waitUntilReached(_ revision: Int64) async throws {
        let reader = state.withLock { $0.addReader() }
        defer { state.withLock { $0.removeReader(reader.number) } }
        for await _ in reader.wakeUps {
            let (reached, end) = state.withLock { ($0.contents.snapshot.revision, $0.end) }
            if reached >= revision { return }
            guard let end else { continue }
            try end.get()
            break
        }
        throw CancellationError()
    }
}
