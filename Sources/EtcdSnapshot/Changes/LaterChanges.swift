import Digests
import Synchronization
package import SystemTools

/// What a cluster changed after a snapshot, up to a revision: the newest change of each key.
///
/// Segments are added from the newest to the oldest, so that most changes are dropped at once. Memory holds about 20 bytes
/// for each changed key, and a temporary file has the changes that count.
package final class LaterChanges: Sendable {
    private struct State {
        /// The newest revision whose changes are still needed. All after it have been taken, each once.
        var needed: Int64
        /// The revisions of the segments that were added, also of those that were of no use.
        var offered: [(first: Int64, last: Int64)] = []
        var known: Set<UInt64> = []
        /// Where the changes of each segment are in the file.
        var parts: [Range<Int>] = []
        /// The leases of these changes.
        var used: Set<Int64> = []
        var durations: [Int64: Int64] = [:]
    }

    /// The last revision that counts.
    let revision: Int64
    /// The revision of the snapshot, whose changes do not count again.
    private let start: Int64
    private let state: Mutex<State>
    private let file: UnnamedFile

    /// - Parameters:
    ///   - start: the revision of the snapshot.
    ///   - revision: the wanted one.
    package init(after start: Int64, upTo revision: Int64) throws(SnapshotError) {
        // A new cluster has revision 1, although nothing is stored for it.
        (self.start, self.revision) = (max(start, 1), revision)
        state = Mutex(State(needed: revision))
        do throws(FileProblem) { file = try UnnamedFile() } catch { throw .noRoom(error) }
    }

    /// Adds a segment that begins no later than those that were added; blocks. Segments may overlap.
    package func add(_ segment: ChangeSegment) throws(SnapshotError) {
        let bytes = state.withLock { state -> [UInt8] in
            state.durations.merge(segment.leases) { later, _ in later }
            state.offered.append((segment.first, segment.last))
            let needed = state.needed
            // If a segment ends too early, a later call brings a longer one, or there is a gap.
            guard segment.first <= needed, needed <= segment.last else { return [] }
            state.needed = segment.first - 1
            var kept: [ArraySlice<UInt8>] = []
            segment.forEach(backwards: true) { item, change in
                guard item.revision > start, item.revision <= needed else { return }
                guard state.known.insert(LiveKeys.hash(item.key)).inserted else { return }
                // A database shows its revision by its last item, so the last deletion stays.
                guard !item.isDeletion || item.revision == revision else { return }
                kept.append(change)
                if item.lease != 0 { state.used.insert(item.lease) }
            }
            let bytes = kept.reversed().flatMap(\.self)
            let place = state.parts.last?.upperBound ?? 0
            if !bytes.isEmpty { state.parts.append(place..<(place + bytes.count)) }
            return bytes
        }
        do throws(FileProblem) { try file.append(bytes) } catch { throw .noRoom(error) }
    }

    /// Throws unless every revision from the snapshot to the wanted one was added.
    func expectComplete() throws(SnapshotError) {
        let (needed, offered) = state.withLock { ($0.needed, $0.offered) }
        guard needed > start else { return }
        var reached = start
        for range in offered.sorted(by: <) where range.first <= reached + 1 { reached = max(reached, range.last) }
        throw .changesEnd(at: min(reached, needed - 1), before: revision)
    }

    /// The keys that were changed.
    var keys: Set<UInt64> { state.withLock(\.known) }

    /// Calls `body` with the changes, in their order.
    func items(_ body: (BoltPage.Item) throws(SnapshotError) -> Void) throws(SnapshotError) {
        for part in state.withLock(\.parts).reversed() {
            let bytes: [UInt8]
            do throws(FileProblem) { bytes = try file.read(from: part.lowerBound, count: part.count) } catch {
                throw .noRoom(error)
            }
            try ChangeSegment.items(in: bytes, body)
        }
    }

    /// The leases of the changed keys, with their durations in seconds.
    var leases: [(id: Int64, seconds: Int64)] {
        // One that ended before the follower could ask was short.
        state.withLock { state in state.used.sorted().map { ($0, state.durations[$0] ?? 60) } }
    }
}

extension EtcdDatabase {
    /// Writes a snapshot of another revision: the keys that existed then, each with its revisions, version and lease.
    ///
    /// Older history is left out, as after a compaction. Users, roles and members are those of this snapshot.
    ///
    /// - Parameters:
    ///   - later: what was changed since. If its revision is older than this snapshot, it is empty.
    ///   - file: an empty file. It gets a digest, as snapshots have it.
    /// - Throws: `damaged` if the changes do not lead from this snapshot to their revision.
    package func write(_ later: LaterChanges, to file: UnnamedFile) throws(SnapshotError) {
        try later.expectComplete()
        let revision = later.revision
        let kept = try newestItems(upTo: try checked(revision))
        let output = try PageFile(path: file.path, pageSize: self.file.meta.pageSize, exists: true)
        var root = TreeWriter(output)
        var walk = BoltWalk(self.file)
        let changes = try changes(for: later)
        let changed = later.keys
        for bucket in try buckets(&walk, with: [.key, .lease, .meta]) {
            var tree = TreeWriter(output)
            var number: UInt64 = 0
            try changes.items(of: bucket, &walk) { (item: BoltPage.Item) throws(SnapshotError) in
                if bucket.kind == .key {
                    defer { number += 1 }
                    guard let stored = StoredItem(item) else { throw foreignItem(in: bucket.title) }
                    let isLast = stored.revision == revision && stored.isDeletion
                    guard kept.contains(number) && !changed.contains(LiveKeys.hash(stored.key)) || isLast else {
                        return
                    }
                }
                try tree.add(item.bytes, keySize: item.keySize)
            }
            if bucket.kind == .key {
                try later.items { (item: BoltPage.Item) throws(SnapshotError) in
                    try tree.add(item.bytes, keySize: item.keySize)
                }
            }
            try root.add(bucket.name, try tree.finish(), isBucket: true)
        }
        try output.finish(root: try root.finishRoot())
        do throws(FileProblem) { try Self.addDigest(to: file) } catch { throw .noRoom(error) }
    }

    private func changes(for later: LaterChanges) throws(SnapshotError) -> DatabaseChanges {
        var changes = self.changes
        let known = Set(try leases().map(\.id))
        for lease in later.leases where !known.contains(lease.id) {
            var id = ByteWriter()
            id.addBig64(UInt64(bitPattern: lease.id))
            changes.set(id.bytes, DatabaseLease.bytes(lease.id, lease.seconds), in: .lease)
        }
        for name in [CompactRevision.scheduled, CompactRevision.finished] {
            changes.set(Array(name.utf8), RevisionBytes.bytes(later.revision), in: .meta)
        }
        changes.sort()
        return changes
    }

    private static func addDigest(to file: UnnamedFile) throws(FileProblem) {
        var hasher = SHA256Hasher()
        var place = 0
        while true {
            let piece = try file.read(from: place, count: 1 << 20)
            guard !piece.isEmpty else { break }
            hasher.update(piece)
            place += piece.count
        }
        try file.append(hasher.finalize())
    }
}

extension SnapshotError {
    fileprivate static func changesEnd(at reached: Int64, before wanted: Int64) -> SnapshotError {
        SnapshotError(
            .damaged,
            "revision \(wanted) cannot be restored: the changes after its snapshot end at revision \(reached)",
            advice:
                "use --revision \(reached), or a moment after the next snapshot: etcd-playbook snapshot list shows them"
        )
    }

    fileprivate static func noRoom(_ problem: FileProblem) -> SnapshotError {
        SnapshotError(.unwritable, "\(problem)", advice: "set TMPDIR to a folder with more space")
    }
}
