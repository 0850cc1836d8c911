import BackupStorage
import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSnapshot
import PlaybookEngine
import PlaybookRecord
import Synchronization
import SystemTools
import TestSupport

/// A cluster that is a list of dictionaries, with a clock that the test sets.
final class SimulatedCluster: FollowedCluster {
    typealias Keys = [[UInt8]: KeyValue]

    /// The time from a start or a restore to the next restore.
    struct Life {
        var id: UInt64 = 1
        /// By revision: the changes, and the keys after them. A new cluster has revision 1.
        var revisions: [(events: [WatchEvent], keys: Keys)] = [([], [:]), ([], [:])]
        var compacted: Int64 = 0

        var revision: Int64 { Int64(revisions.count - 1) }
        var keys: Keys { revisions[revisions.count - 1].keys }
    }

    struct State {
        var now = Timestamp(milliseconds: 1_798_070_400_000)
        var lives = [Life()]
        /// Each state that the cluster has had, and since when.
        var past: [(since: Timestamp, revision: Int64, keys: Keys)] = [(Timestamp(milliseconds: 0), 1, [:])]

        var life: Life {
            get { lives[lives.count - 1] }
            set { lives[lives.count - 1] = newValue }
        }
    }

    private let state = Mutex(State())
    /// The database of a real cluster that has never had a key.
    private let empty: EtcdDatabase

    init(_ empty: EtcdDatabase) { self.empty = empty }

    var value: State { state.withLock { $0 } }
    var now: Timestamp { state.withLock { $0.now } }

    func pass(milliseconds: Int) { state.withLock { $0.now = $0.now.adding(.milliseconds(milliseconds)) } }

    /// Writes or deletes some keys in one revision.
    func change(_ random: inout SeededGenerator) {
        let life = value.life
        var keys = life.keys
        var events = [WatchEvent]()
        let revision = life.revision + 1
        for number in Set((0..<random.number(1...3)).map { _ in random.number(1...8) }).sorted() {
            let key = Array("k\(number)".utf8)
            let pair = KeyValue(
                key: key, value: random.bytes(8), createRevision: keys[key]?.createRevision ?? revision,
                modRevision: revision,
                version: (keys[key]?.version ?? 0) + 1)
            keys[key] = keys[key] != nil && random.once(in: 3) ? nil : pair
            events.append(
                WatchEvent(
                    kind: keys[key] == nil ? .delete : .put, keyValue: keys[key] ?? KeyValue(key: key, value: [])))
        }
        state.withLock { [keys, events] state in
            state.life.revisions.append((events, keys))
            state.past.append((state.now, revision, keys))
        }
    }

    func compact(to revision: Int64) { state.withLock { $0.life.compacted = max($0.life.compacted, revision) } }

    /// Goes back to an earlier revision, as a restore without a higher revision does.
    func restore(_ revision: Int64, keepsID: Bool) {
        state.withLock { state in
            let life = Life(
                id: state.life.id + (keepsID ? 0 : 1), revisions: Array(state.life.revisions[...Int(revision)]),
                compacted: min(state.life.compacted, revision))
            state.lives.append(life)
            state.past.append((state.now, revision, life.keys))
        }
    }

    /// The states that the cluster had at some time of a range.
    func states(in times: ClosedRange<Timestamp>) -> [Keys] {
        let past = value.past
        return past.indices.filter {
            past[$0].since <= times.upperBound && ($0 + 1 == past.count || past[$0 + 1].since >= times.lowerBound)
        }
        .map { past[$0].keys }
    }

    /// What a restored snapshot has.
    static func keys(in file: LocalBackup) throws -> Keys {
        var keys: Keys = [:]
        try withExtendedLifetime(file) { try EtcdDatabase(path: file.path) }.forEachKey { pair in
            keys[pair.key] = KeyValue(
                key: pair.key, value: pair.value, createRevision: pair.createRevision, modRevision: pair.modRevision,
                version: pair.version)
        }
        return keys
    }

    func look(countingKeys: Bool) -> ClusterLook {
        let life = value.life
        return ClusterLook(cluster: life.id, revision: life.revision, keys: countingKeys ? Int64(life.keys.count) : nil)
    }

    /// It has no members that could differ.
    func compareMembers() -> MemberComparison? { nil }

    func restricted(to members: [MemberView]) -> any FollowedCluster { self }

    func duration(ofLease id: Int64) -> Int64? { nil }

    /// The test gives the changes to the `follow` process itself.
    func watch(
        from revision: Int64,
        _ body: (_ next: @escaping @Sendable () async throws(EtcdError) -> WatchUpdate) async throws -> Void
    ) throws { throw CancellationError() }

    func offerSnapshot(atLeast revision: Int64) -> SnapshotOffer {
        let life = value.life
        return SnapshotOffer(revision: life.revision) { download, _ async throws(StepFailure) in
            let bytes: [UInt8]
            do { bytes = try self.snapshot(of: life) } catch { throw StepFailure(.failed, "\(error)") }
            return try await download.store { file async throws(StepFailure) in
                try await StepFailure.wrapping { () async throws(BackupProblem) in try await file.write(bytes) }
            }.bytes
        }
    }

    private func snapshot(of life: Life) throws -> [UInt8] {
        var segment = ChangeSegment(cluster: life.id, first: 2)
        for (revision, found) in life.revisions.enumerated().dropFirst(2) {
            let changes = found.events.map { event in
                ChangeSegment.Change(
                    key: event.keyValue.key,
                    written: found.keys[event.keyValue.key].map {
                        .init(value: $0.value, created: $0.createRevision, version: $0.version, lease: 0)
                    })
            }
            segment.add(Int64(revision), changes, at: 0)
        }
        let later = try LaterChanges(after: 1, upTo: life.revision)
        let file = try UnnamedFile()
        if life.revision > 1 { try later.add(segment) }
        _ = try empty.write(later, to: file)
        return try withExtendedLifetime(file) { try readBytes(file.path) }
    }
}
