package import BackupStorage
package import ClusterReading
import Digests
import EtcdClient
import EtcdSnapshot
package import PlaybookLanguage
import PlaybookRecord
package import SystemTools

/// Keys of a snapshot or of an earlier revision, in their order. Temporary files have them and their values.
package struct ExtractedKeys: Sendable {
    /// The beginning of an entry's content. A short value follows it.
    private struct Head: BitwiseCopyable {
        var lease: Int64
        var created: Int64
        /// Where a long value is in the file; its size is 0 for a short one.
        var start = 0
        var size = 0
    }

    private var entries: SortedEntries
    private let values: UnnamedFile
    /// Values that are not in the file yet.
    private var piece: [UInt8] = []
    private var end = 0
    /// Makes digests of values that are only compared.
    private let digests: Digester?
    package private(set) var count = 0
    /// The keys that had a lease, each with its id; none if values are only compared.
    package private(set) var leases: [(key: [UInt8], id: Int64)] = []

    /// - Parameter keepsValues: if not, a long value is replaced by its digest.
    package init(keepsValues: Bool = true) throws(FileProblem) {
        entries = try SortedEntries()
        values = try UnnamedFile()
        digests = keepsValues ? nil : Digester()
    }

    /// Whether a file among the sources says that it lacks keys.
    package private(set) var isCut = false

    /// Reads the chosen keys of a backup, without the run lock.
    package init(
        _ selection: KeySelection, of backup: OpenedBackup, keepsValues: Bool = true
    ) async throws(BackupProblem) {
        let isChosen = selection.data
        self = try await backup.read { database throws(SnapshotError) in
            var keys = try SnapshotError.needingRoom { () throws(FileProblem) in
                try ExtractedKeys(keepsValues: keepsValues)
            }
            try database.forEachChange(where: isChosen) { item throws(SnapshotError) in
                try SnapshotError.needingRoom { () throws(FileProblem) in
                    guard !item.isDeletion else { return try keys.entries.add(item.key, []) }
                    try keys.append(item.key, item.value, Head(lease: item.lease, created: item.createRevision))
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
                    if pair.key.withUnsafeBytes(isChosen) { try append(pair) }
                }
                isCut = isCut || source.isCut
            }
            try finish()
        } catch let problem as FileProblem { throw StepFailure(problem) } catch { throw StepFailure(changing: error) }
    }

    // MARK: Changing; all of it blocks

    /// Adds the keys of others; a key that is in both keeps its value.
    package mutating func add(_ others: ExtractedKeys) throws(FileProblem) {
        var all = try ExtractedKeys()
        for source in [others, self] {
            var reader = source.reader
            while let pairs = try reader.read(size: Self.pieceSize) { for pair in pairs { try all.append(pair) } }
        }
        try all.finish()
        self = all
    }

    /// Leaves out some keys.
    package mutating func remove(_ keys: Set<[UInt8]>) throws(StepFailure) {
        guard !keys.isEmpty else { return }
        do throws(FileProblem) {
            for key in keys {
                try key.withUnsafeBytes { key in Result { () throws(FileProblem) in try entries.add(key, []) } }.get()
            }
            try finish()
        } catch { throw StepFailure(error) }
    }

    private mutating func append(_ pair: KeyValue) throws(FileProblem) {
        let head = Head(lease: pair.lease, created: pair.createRevision)
        try pair.key.withUnsafeBytes { key in
            pair.value.withUnsafeBytes { value in Result { () throws(FileProblem) in try append(key, value, head) } }
        }.get()
    }

    private mutating func append(
        _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ head: Head
    ) throws(FileProblem) {
        var head = head
        var content = [UInt8]()
        let digest = digests?.digest(of: value)
        if digest == nil, value.count > Self.shortValue {
            head.start = end + piece.count
            head.size = value.count
            piece += value
            if piece.count >= Self.pieceSize { try flush() }
        }
        content.reserveCapacity(MemoryLayout<Head>.size + min(value.count, Self.shortValue))
        withUnsafeBytes(of: head) { content += $0 }
        if let digest { content += digest } else if head.size == 0 { content += value }
        try entries.add(key, content)
    }

    /// Sorts the keys, after all of them were added.
    private mutating func finish() throws(FileProblem) {
        try flush()
        var count = 0
        var leases = [(key: [UInt8], id: Int64)]()
        try entries.finish { [hasLeases = digests == nil] key, content in
            count += 1
            let lease = content.loadUnaligned(as: Head.self).lease
            if hasLeases, lease != 0 { leases.append((Array(key), lease)) }
        }
        self.count = count
        self.leases = leases
    }

    private mutating func flush() throws(FileProblem) {
        try values.append(piece)
        end += piece.count
        piece.removeAll(keepingCapacity: true)
    }

    // MARK: Reading

    /// Gives the pairs in their order, some at a time.
    struct Reader: Sendable {
        fileprivate let keys: ExtractedKeys
        fileprivate var page = 0
        /// The pairs of the page before that are not given yet, without their long values.
        fileprivate var waiting: ArraySlice<(pair: KeyValue, value: Range<Int>)> = []

        /// The next pairs, with about so many bytes; nil after the last ones.
        mutating func next(size: Int = 256 << 10) async throws(StepFailure) -> [KeyValue]? {
            do throws(FileProblem) {
                let (pairs, rest) = try await FileThread.shared.run { [self] () throws(FileProblem) in
                    var rest = self
                    return (try rest.read(size: size), rest)
                }
                self = rest
                return pairs
            } catch { throw StepFailure(error) }
        }

        fileprivate mutating func read(size limit: Int) throws(FileProblem) -> [KeyValue]? {
            var pairs = [KeyValue]()
            var size = 0
            while size < limit {
                if waiting.isEmpty, page < keys.entries.pageCount { try loadPage() }
                guard case (var pair, let value)? = waiting.popFirst() else { break }
                if !value.isEmpty { pair.value = try keys.values.read(from: value.lowerBound, count: value.count) }
                pairs.append(pair)
                size += pair.key.count + pair.value.count
            }
            return pairs.isEmpty ? nil : pairs
        }

        private mutating func loadPage() throws(FileProblem) {
            var pairs: [(pair: KeyValue, value: Range<Int>)] = []
            try keys.entries.page(page).visit { key, content in
                let head = content.loadUnaligned(as: Head.self)
                let short = UnsafeRawBufferPointer(rebasing: content[MemoryLayout<Head>.size...])
                var pair = KeyValue(key: Array(key), value: Array(short), lease: head.lease)
                pair.createRevision = head.created
                pairs.append((pair, head.start..<head.start + head.size))
            }
            waiting = pairs[...]
            page = page + 1
        }
    }

    var reader: Reader { Reader(keys: self) }

    /// SHA-256 of all keys and values, in hexadecimal; blocks.
    package var digest: String {
        var hasher = SHA256Hasher()
        var reader = reader
        while let pairs = try? reader.read(size: Self.pieceSize) {
            for pair in pairs {
                hasher.update(pair.key)
                hasher.update(pair.value)
            }
        }
        return hasher.finalize().hexadecimal
    }

    /// Calls `body` with the pairs, some megabytes at a time.
    package func eachPart(_ body: (KeyPairs) async throws(StepFailure) -> Void) async throws(StepFailure) {
        var reader = reader
        while let pairs = try await reader.next(size: 16 << 20) {
            try await body(KeyPairs(pairs.lazy.map { KeyFile.Pair($0) }))
        }
    }

    private static let pieceSize = 1 << 20
    private static let shortValue = 128
}

/// Keeps one hasher, because making one takes longer than the digest of a value.
private final class Digester: Sendable {
    /// The keys are added by one thread.
    nonisolated(unsafe) private var hasher = SHA256Hasher()

    /// Nil for a value that is shorter than its digest.
    func digest(of value: UnsafeRawBufferPointer) -> [UInt8]? {
        guard value.count >= SHA256Hasher.digestLength else { return nil }
        hasher.update(value)
        return hasher.finalize()
    }
}

extension SnapshotError {
    fileprivate static func needingRoom<Value>(_ work: () throws(FileProblem) -> Value) throws(SnapshotError) -> Value {
        do throws(FileProblem) { return try work() } catch {
            throw SnapshotError(.unwritable, "\(error)", advice: "set TMPDIR to a directory with more space")
        }
    }
}
