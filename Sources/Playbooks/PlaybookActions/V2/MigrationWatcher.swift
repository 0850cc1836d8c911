import ClusterReading
import EtcdClient
import EtcdV2Client
import PlaybookEngine
import Synchronization

/// Copies changes of the v2 API until its writers have moved.
struct MigrationWatcher {
    let source: V2Source
    /// The time without any change after which the writers count as moved.
    let quiet: Duration
    /// Whether empty directories are copied.
    let keepsDirectories: Bool
    var writer: MigrationWriter
    private var lastChange = ContinuousClock.now
    private var contents = V2Contents()
    /// The keys that v2 has, as far as is known.
    private var live: Set<String>
    /// The indexes of the keys at the last full read.
    private var indexes: [UInt64]
    /// Keys that expire, and when to look whether they were refreshed: watches do not report that.
    private var checks: [String: Check] = [:]

    private struct Check {
        var time: ContinuousClock.Instant
        var index: UInt64
    }

    init(_ source: V2Source, quiet: Duration, keepsDirectories: Bool, _ writer: MigrationWriter, known: V2Contents) {
        live = Set(known.keys.map(\.path))
        indexes = known.keys.map(\.index)
        self.source = source
        self.quiet = quiet
        self.keepsDirectories = keepsDirectories
        self.writer = writer
    }

    /// - Returns: the writer, with what was written.
    mutating func run() async throws(StepFailure) -> MigrationWriter {
        while true {
            try await readAll()
            let inbox = V2Inbox()
            let watches = watches(into: inbox)
            let end: Result<End, StepFailure>
            do throws(StepFailure) { end = .success(try await follow(inbox)) } catch { end = .failure(error) }
            for watch in watches { watch.cancel() }
            if try end.get() == .quiet { return writer }
            // Changes that made a new read necessary can come many times a second.
            try await writer.executor.reader.sleep(.seconds(1))
        }
    }

    private enum End { case quiet, readAgain }

    private mutating func readAll() async throws(StepFailure) {
        contents = try await source.contents()
        let now = contents.keys.map(\.index)
        if now != indexes { lastChange = .now }
        indexes = now
        let keys = contents.keys + (keepsDirectories ? contents.emptyDirectories : [])
        let paths = Set(keys.map(\.path))
        let gone = live.subtracting(paths)
        // Writers move key by key. If nothing is left, v2 was cleared, and the copies are all there is.
        guard gone.isEmpty || !keys.isEmpty else { throw .clearedSource(gone.count) }
        live = paths
        let pairs = try await MigrationState.pairs(keys, source.scope, writer.executor.reader)
        let changes = pairs.filter { $0.step != .done && ($0.key != nil || gone.contains($0.path)) }
        try await writer.carryOver(changes.map { ($0.path, $0.key) })
        checks = [:]
        for key in keys { schedule(key) }
    }

    private func watches(into inbox: V2Inbox) -> [Task<Void, Never>] {
        contents.indexes.map { root, index in
            // A watch lasts until it is cancelled, and `follow` reads its changes from the inbox in the meantime.
            Task { [client = source.client] in
                do throws(EtcdError) {
                    let watch = try client.watch(root.description, recursive: true, after: index)
                    var changes = watch.makeAsyncIterator()
                    while let event = try await changes.next() { inbox.add(event) }
                } catch { inbox.end(error) }
            }
        }
    }

    private mutating func follow(_ inbox: V2Inbox) async throws(StepFailure) -> End {
        while true {
            try await writer.executor.reader.sleep(.milliseconds(100))
            let (events, failure) = inbox.take()
            if events.contains(where: changesDirectories) { return .readAgain }
            if events.contains(where: { $0.action != .expire }) { lastChange = .now }
            try await copy(events)
            if let failure {
                guard failure.code == .eventsCleared else { throw StepFailure(v2: failure) }
                lastChange = .now
                return .readAgain
            }
            guard try await copyRefreshed() else { return .readAgain }
            if lastChange + quiet <= .now { return .quiet }
        }
    }

    /// Whether an event is about more than one key.
    private func changesDirectories(_ event: V2Event) -> Bool {
        guard let node = event.node, node.isDirectory else { return false }
        return event.isRemoval || node.ttl != nil || keepsDirectories
    }

    private mutating func copy(_ events: [V2Event]) async throws(StepFailure) {
        // The last change of a key counts.
        var latest: [String: V2Key?] = [:]
        for event in events {
            guard let node = event.node, !node.isDirectory else { continue }
            let key = event.isRemoval ? nil : V2Key(node, limit: contents.end(above: node.key))
            latest.updateValue(key, forKey: node.key)
            if let key {
                schedule(key)
                live.insert(node.key)
            } else {
                checks[node.key] = nil
                live.remove(node.key)
            }
        }
        guard !latest.isEmpty else { return }
        try await writer.carryOver(latest.sorted { $0.key < $1.key }.map { ($0.key, $0.value) })
    }

    // MARK: Refreshed keys

    private mutating func schedule(_ key: V2Key) {
        guard let end = key.end else {
            checks[key.path] = nil
            return
        }
        let left = ContinuousClock.now.duration(to: end)
        checks[key.path] = Check(time: .now + max(left / 2, .milliseconds(300)), index: key.index)
    }

    /// Copies keys whose time to live was renewed.
    ///
    /// - Returns: false if they are so many that one read of everything is cheaper.
    private mutating func copyRefreshed() async throws(StepFailure) -> Bool {
        let due = checks.filter { $0.value.time <= .now }
        guard due.count <= 200 else { return false }
        var renewed: [(path: String, key: V2Key?)] = []
        for (path, check) in due {
            let key = try await source.key(path, limit: contents.end(above: path))
            checks[path] = nil
            guard let key else { continue }
            schedule(key)
            if key.index != check.index { renewed.append((path, key)) }
        }
        guard !renewed.isEmpty else { return true }
        lastChange = .now
        try await writer.carryOver(renewed)
        return true
    }
}

extension StepFailure {
    fileprivate static func clearedSource(_ count: Int) -> StepFailure {
        StepFailure(
            .failed, "all \(count) v2 keys were deleted while the step followed changes; their copies in v3 are kept",
            help: "if this was the end of the migration, continue with delete-v2; otherwise write the v2 keys again")
    }
}

/// Events that watches have received and no one has copied yet.
private final class V2Inbox: Sendable {
    private let state = Mutex<(events: [V2Event], failure: EtcdError?)>(([], nil))

    func add(_ event: V2Event) { state.withLock { $0.events.append(event) } }
    func end(_ failure: EtcdError) { state.withLock { $0.failure = $0.failure ?? failure } }

    func take() -> (events: [V2Event], failure: EtcdError?) {
        state.withLock { state in
            defer { state.events = [] }
            return state
        }
    }
}
