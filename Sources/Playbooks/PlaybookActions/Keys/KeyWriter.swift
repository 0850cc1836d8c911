import ClusterBackup
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookRecord
import Synchronization
import SystemTools

/// Changes of keys that belong together: one transaction makes all of them, or none if a key has changed since it was
/// read.
struct KeyChange: Sendable {
    /// The keys, each with the revision at which it was last written; 0 if it does not exist.
    var seen: [(key: [UInt8], revision: Int64)]
    var operations: [Txn.Operation]

    /// - Parameter found: the revision at which the key was last written; 0 if it does not exist.
    static func put(_ key: [UInt8], _ value: [UInt8], lease: Int64 = 0, found: Int64) -> KeyChange {
        KeyChange(
            seen: [(key, found)], operations: [.put(PutRequest(key: key, value: value, lease: lease))])
    }

    /// - Parameter found: the revision at which the key was last written.
    static func delete(_ key: [UInt8], found: Int64) -> KeyChange {
        KeyChange(seen: [(key, found)], operations: [.delete(DeleteRequest(.key(key)))])
    }

    /// About the size in a request.
    fileprivate var bytes: Int {
        let values = operations.reduce(0) { if case .put(let request) = $1 { $0 + request.value.count } else { $0 } }
        return seen.reduce(values) { $0 + 2 * $1.key.count + 64 }
    }
}

/// Changes keys in transactions that are as large as the server accepts.
struct KeyWriter {
    let executor: ChangeExecutor
    /// The keys, in words.
    private let what: String
    /// The number of changes in one transaction, which shrinks if the server accepts fewer.
    private var size: Int
    private let revisions = Revisions()
    /// Whether the journal gets the first and the last key of each call, for ``EarlierWrites``.
    var notesKeys = false

    /// The revisions of the transactions that have succeeded.
    private final class Revisions: Sendable {
        let span = Mutex((first: Int64.max, last: Int64.min, count: Int64(0)))
    }

    /// Whether no other client has written between the first transaction and the last one.
    var wroteAlone: Bool {
        let (first, last, count): (Int64, Int64, Int64) = revisions.span.withLock { $0 }
        let distance: Int64 = last &- first
        return count > 0 && distance == count - 1
    }

    init(_ executor: ChangeExecutor, batch: Int64, what: String) {
        self.executor = executor
        self.what = what
        size = batch == Self.usualSize + 1 ? Self.usualSize : Int(batch)
    }

    /// Makes the first changes in one transaction.
    ///
    /// - Parameters:
    ///   - seen: the revision at which the keys were read, for the journal.
    ///   - effects: returns the effects of this number of changes.
    /// - Returns: how many changes it made.
    mutating func writeFirst(
        of changes: some RandomAccessCollection<KeyChange>, seen: Int64? = nil, as effects: (_ count: Int) -> [Effect]
    ) async throws(StepFailure) -> Int {
        while true {
            let some = fitting(changes)
            do throws(StepFailure) {
                try await write(some, effects(some.count), seen)
                return some.count
            } catch {
                // The server wrote nothing, and would accept fewer keys.
                guard error.code == .tooManyOperations || error.code == .requestTooLarge, some.count > 1 else {
                    throw error
                }
                size = some.count > Self.usualSize ? max(some.count / 2, Self.usualSize) : some.count / 2
            }
        }
    }

    /// Writes the first of many keys, with one entry in the journal.
    ///
    /// - Parameters:
    ///   - effect: the effect that includes all writes.
    ///   - isVacant: whether the keys are sorted, and their range had none. Each transaction then compares its part of
    ///     the range, which costs the server less than a comparison for each key.
    ///   - inParallel: whether several transactions are sent at a time.
    /// - Returns: how many keys it wrote. They are counted for the step, even if another transaction fails.
    /// - Throws: `conflict` if the keys must be read again, and written in the usual way.
    func fill(
        with changes: some RandomAccessCollection<KeyChange>, as effect: Effect, isVacant: Bool, inParallel: Bool
    ) async throws(StepFailure) -> Int {
        var groups: [[KeyChange]] = []
        var rest = changes[...]
        // Large transactions go one by one, so that they do not delay the heartbeats of the leader.
        var bytes = 0
        while groups.count < (inParallel ? Self.mostInFlight : 1), !rest.isEmpty, bytes < Self.largestRequest / 2 {
            let group = fitting(rest)
            groups.append(group)
            rest = rest.dropFirst(group.count)
            bytes = group.reduce(bytes) { $0 + $1.bytes }
        }
        let keys = ends(from: groups.first?.first, to: groups.last?.last)
        return try await executor.perform([effect], keys: keys, made: { _ in [effect] }) { [groups] client in
            let failures = await client.concurrently(groups) { await fill(with: $0, isVacant: isVacant, $1) }
            let count = zip(groups, failures).reduce(0) { $0 + ($1.1 == nil ? $1.0.count : 0) }
            _ = executor.count(Int64(count))
            let all = failures.compactMap(\.self)
            let worst = all.first { $0.kind == .unknown } ?? all.first { $0.kind != .conflict } ?? all.first
            if let worst { throw worst }
            return count
        }
    }

    /// Sends one transaction; returns its failure.
    private func fill(with changes: [KeyChange], isVacant: Bool, _ client: borrowing ChangingClient) async
        -> StepFailure?
    {
        guard let first = changes.first?.seen.first?.key, let last = changes.last?.seen.last?.key else { return nil }
        let hasNoKey = Compare(.range(first, last + [0]), .equal, .modRevision(0))
        do {
            if isVacant, try await send(changes, if: [hasNoKey], client) { return nil }
            // Nothing was written. The key that another client has put into the range may not be one of these.
            try await send(changes, client)
            return nil
        } catch {
            let failure = StepFailure(changing: error)
            let isTooLarge = failure.code == .tooManyOperations || failure.code == .requestTooLarge
            return isTooLarge ? StepFailure(.conflict, failure.message) : failure
        }
    }

    private static let mostInFlight = 8
    /// By default, a server accepts 128 comparisons, and the run lock needs one of them.
    private static let usualSize = 127

    /// As many changes as fit into one request of the default size, but at least one.
    private func fitting(_ changes: some RandomAccessCollection<KeyChange>) -> [KeyChange] {
        var some: [KeyChange] = []
        var bytes: Int = 0
        for change in changes.prefix(size) {
            bytes += change.bytes
            guard some.isEmpty || bytes <= Self.largestRequest else { break }
            some.append(change)
        }
        return some
    }

    private func write(_ changes: [KeyChange], _ effects: [Effect], _ seen: Int64?) async throws(StepFailure) {
        let keys = ends(from: changes.first, to: changes.last)
        try await executor.perform(effects, seen: seen, keys: keys, made: { _ in effects }) {
            try await send(changes, $0)
        }
    }

    private func ends(from first: KeyChange?, to last: KeyChange?) -> [KeyText]? {
        notesKeys ? [first, last].compactMap { $0?.seen.first.map { KeyText($0.key) } } : nil
    }

    /// Sends a transaction that compares each key.
    private func send(_ changes: [KeyChange], _ client: borrowing ChangingClient) async throws {
        let unchanged = changes.flatMap(\.seen).map { Compare(.key($0.key), .equal, .modRevision($0.revision)) }
        guard try await send(changes, if: unchanged, client) else {
            throw StepFailure.changedMeanwhile("a key of \(what)")
        }
    }

    /// - Returns: whether the conditions held.
    private func send(_ changes: [KeyChange], if conditions: [Compare], _ client: borrowing ChangingClient) async throws
        -> Bool
    {
        let txn = Txn(if: conditions, then: changes.flatMap(\.operations))
        let response = try await client.txn(txn, isDivisible: changes.count > 1) {
            let keys = changes.flatMap(\.seen)
            let found = try await executor.reader.pairs(of: keys.map(\.key))
            return found.map { $0?.modRevision ?? 0 } == keys.map(\.revision)
        }
        guard response.succeeded else { return false }
        let revision = response.header.revision
        executor.reader.see(revision: revision)
        revisions.span.withLock { $0 = (min($0.first, revision), max($0.last, revision), $0.count + 1) }
        return true
    }

    // The server's default limit is 1.5 MiB for the whole request.
    private static let largestRequest = 1 << 20
}
