package import BackupPlaces
import Digests
import EtcdClient
import EtcdSnapshot
package import PlaybookEngine
package import PlaybookLanguage
import PlaybookRecord
import Synchronization
package import SystemTools

/// Keys of a snapshot or of an earlier revision, in their order. A temporary file has the values.
package struct ExtractedKeys: Sendable {
    private struct Place: Sendable {
        var key: [UInt8]
        var lease: Int64
        var created: Int64
        /// Where the value is in the file.
        var start: Int
        var size: Int
    }

    private let file: UnnamedFile
    private var places: [Place] = []
    private var end = 0
    /// Values that are not in the file yet.
    private var piece: [UInt8] = []

    /// Makes digests of values that are only compared.
    private var digests: Digester?

    /// - Parameter keepsValues: if not, a long value is replaced by its digest.
    package init(keepsValues: Bool = true) throws(FileProblem) {
        file = try UnnamedFile()
        digests = keepsValues ? nil : Digester()
    }

    /// Reads the chosen keys of a backup, without the run lock.
    package init(
        _ selection: KeySelection, of backup: OpenedBackup, keepsValues: Bool = true,
        damage: OpenedBackup.Damage = .refuse
    ) async throws(BackupProblem) {
        let isChosen = selection.data
        self = try await backup.read(damage: damage) { database throws(SnapshotError) in
            var keys = try SnapshotError.needingRoom { () throws(FileProblem) in
                try ExtractedKeys(keepsValues: keepsValues)
            }
            try database.forEachKey(where: isChosen) { key throws(SnapshotError) in
                try SnapshotError.needingRoom { () throws(FileProblem) in
                    try keys.append(key.key, key.value, lease: key.lease, created: key.createRevision)
                }
            }
            try SnapshotError.needingRoom { () throws(FileProblem) in try keys.finish() }
            return keys
        }
    }

    /// Reads the pairs of a source, in any order.
    package init(
        _ sources: [KeySource], where selection: KeySelection = .prefix([]), keepsValues: Bool = true
    ) async throws(StepFailure) {
        let isChosen = selection.data
        do {
            try self.init(keepsValues: keepsValues)
            for var source in sources {
                while let pair = try await source.next() {
                    if pair.key.withUnsafeBytes(isChosen) { try append(pair.key, pair.value, lease: pair.lease) }
                }
            }
            try finish()
        } catch let problem as FileProblem { throw StepFailure(problem) } catch { throw StepFailure(changing: error) }
    }

    package var count: Int { places.count }

    /// The keys that had a lease, each with its id.
    package var leases: [(key: [UInt8], id: Int64)] { places.lazy.filter { $0.lease != 0 }.map { ($0.key, $0.lease) } }

    /// Adds a key; blocks.
    private mutating func append(_ key: [UInt8], _ value: [UInt8], lease: Int64, created: Int64 = 0) throws(FileProblem)
    {
        let value = digests?.digest(of: value) ?? value
        places.append(Place(key: key, lease: lease, created: created, start: end + piece.count, size: value.count))
        piece += value
        if piece.count >= Self.pieceSize { try flush() }
    }

    /// Sorts the keys, after all of them were added; blocks.
    private mutating func finish() throws(FileProblem) {
        try flush()
        places.sort { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// Adds the keys of others; a key that is in both keeps its value.
    package mutating func add(_ others: ExtractedKeys) throws(FileProblem) {
        let known = Set(places.map(\.key))
        for place in others.places where !known.contains(place.key) {
            try append(place.key, try others.file.read(from: place.start, count: place.size), lease: place.lease)
        }
        try finish()
    }

    private mutating func flush() throws(FileProblem) {
        try file.append(piece)
        end += piece.count
        piece.removeAll(keepingCapacity: true)
    }

    /// SHA-256 of all keys and values, in hexadecimal; blocks.
    package var digest: String {
        var hasher = SHA256Hasher()
        for place in places {
            hasher.update(place.key)
            hasher.update((try? file.read(from: place.start, count: place.size)) ?? [])
        }
        return hasher.finalize().hexadecimal
    }

    /// Leaves out some keys.
    package mutating func remove(_ keys: Set<[UInt8]>) { places.removeAll { keys.contains($0.key) } }

    /// Calls `body` with the pairs, some megabytes at a time.
    package func eachPart(_ body: (KeyPairs) async throws(StepFailure) -> Void) async throws(StepFailure) {
        var next = 0
        while next < places.count {
            let pairs = try await part(from: next, size: 16 << 20)
            next += pairs.count
            try await body(KeyPairs(pairs.lazy.map { KeyFile.Pair(key: $0.key, value: $0.value) }))
        }
    }

    /// The pairs from an index on, with about so many bytes.
    func part(from start: Int, size limit: Int) async throws(StepFailure) -> [KeyValue] {
        do throws(FileProblem) {
            return try await FileThread.shared.run { () throws(FileProblem) in
                var (pairs, size) = ([KeyValue](), 0)
                for place in places[start...] {
                    guard size < limit else { break }
                    var pair = KeyValue(
                        key: place.key, value: try file.read(from: place.start, count: place.size), lease: place.lease)
                    pair.createRevision = place.created
                    pairs.append(pair)
                    size += place.key.count + place.size
                }
                return pairs
            }
        } catch { throw StepFailure(error) }
    }

    private static let pieceSize = 1 << 20
}

/// Keeps one hasher, because making one takes longer than the digest of a value.
private final class Digester: Sendable {
    private let hasher = Mutex(SHA256Hasher())

    /// Nil for a value that is shorter than its digest.
    func digest(of value: [UInt8]) -> [UInt8]? {
        guard value.count >= SHA256Hasher.digestLength else { return nil }
        return hasher.withLock { hasher in
            hasher.update(value)
            return hasher.finalize()
        }
    }
}

extension SnapshotError {
    fileprivate static func needingRoom<Value>(_ work: () throws(FileProblem) -> Value) throws(SnapshotError) -> Value {
        do throws(FileProblem) { return try work() } catch {
            throw SnapshotError(.unwritable, "\(error)", advice: "set TMPDIR to a folder with more space")
        }
    }
}
