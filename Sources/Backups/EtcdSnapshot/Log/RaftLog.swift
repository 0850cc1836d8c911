import Digests
import ProtobufFields
import SystemTools

/// The write-ahead log of a member. Requests are in it before etcd writes their result to the database.
struct RaftLog {
    /// A request that the members agreed on, or that only this member has.
    struct Entry {
        var index: UInt64
        var term: UInt64
        /// Whether it is a request, and not a change of the members.
        var isRequest: Bool
        var data: [UInt8]
    }

    /// Where the records end.
    enum End: Equatable {
        case complete
        /// In the last write, as after a power failure.
        case torn
        /// At a snapshot from the leader, which is newer than the entries before it.
        case snapshot
        /// At a place in a file that is not as etcd wrote it.
        case damaged(file: String, offset: Int)
    }

    /// The id of the cluster.
    private(set) var cluster: UInt64 = 0
    /// The id of the member.
    private(set) var member: UInt64 = 0
    /// The entries after the given index. Their indexes follow each other.
    private(set) var entries: [Entry] = []
    /// The commit index of the last hard state.
    private(set) var committed: UInt64 = 0
    private(set) var end = End.complete

    /// Whether no entry was read.
    var isEmpty: Bool { previous.index == 0 && snapshot == 0 }
    /// The term of the entry that was read last.
    var lastTerm: UInt64 { previous.term }
    /// Whether the log has more than could be read.
    var endsEarly: Bool { end != .complete }

    private let start: UInt64
    private let isWanted: (UnsafeRawBufferPointer) -> Bool
    private var checksum = CRC32C()
    /// The entry that was read last, also if it is not kept.
    private var previous: (index: UInt64, term: UInt64) = (0, 0)
    /// The index of the newest snapshot.
    private(set) var snapshot: UInt64 = 0

    /// Reads a log.
    ///
    /// - Parameters:
    ///   - start: only entries with a greater index are kept.
    ///   - isWanted: whether to keep the data of an entry.
    /// - Returns: nil if the folder has no log.
    init?(folder: String, after start: UInt64, isWanted: @escaping (UnsafeRawBufferPointer) -> Bool = { _ in true })
        throws(SnapshotError)
    {
        self.start = start
        self.isWanted = isWanted
        let files = try DataFolder.entries(folder).compactMap(LogFileName.init).sorted { $0.number < $1.number }
        guard !files.isEmpty else { return nil }
        // Each file begins with the metadata, so the earlier ones are not needed.
        let first = files.lastIndex { $0.firstIndex <= start.addingReportingOverflow(1).partialValue } ?? 0
        previous.index = max(files[first].firstIndex, 1) - 1
        var earlier: (file: String, offset: Int)?
        for name in files[(start == .max ? 0 : first)...] {
            let file = try RaftLogFile("\(folder)/\(name.name)")
            let expected = checksum
            guard let head = try readHead(of: file) else {
                end = .damaged(file: file.path, offset: 0)
                return
            }
            if let earlier, head.checksum != expected {
                end = .damaged(file: earlier.file, offset: earlier.offset)
                return
            }
            let offset = try readRecords(of: file, from: head.next)
            if !endsEarly { end = try judgeEnd(of: file, at: offset, isLast: name.name == files.last?.name) }
            if endsEarly || start == .max { return }
            earlier = (file.path, offset)
        }
    }

    // MARK: Files

    /// Reads the checksum of the earlier files, and the metadata. etcd writes both before a file gets its name.
    private mutating func readHead(of file: RaftLogFile) throws(SnapshotError) -> (checksum: CRC32C, next: Int)? {
        guard let first = try file.frame(at: 0), let second = try file.frame(at: first.next) else { return nil }
        let earlier = first.bytes.withUnsafeBytes { bytes in
            LogRecord(bytes).flatMap { $0.kind == .checksum ? CRC32C(UInt32(truncatingIfNeeded: $0.checksum)) : nil }
        }
        guard let earlier else { return nil }
        checksum = earlier
        return second.bytes.withUnsafeBytes { bytes in
            guard let record = verify(bytes), record.kind == .metadata else { return nil }
            member = record.data.integers[1] ?? 0
            cluster = record.data.integers[2] ?? 0
            return (earlier, second.next)
        }
    }

    /// Returns the place after the last good record.
    private mutating func readRecords(of file: RaftLogFile, from first: Int) throws(SnapshotError) -> Int {
        var offset = first
        while !endsEarly, let frame = try file.frame(at: offset) {
            guard let fits = frame.bytes.withUnsafeBytes({ bytes in verify(bytes).map { take($0) } }) else { break }
            if !fits { end = .damaged(file: file.path, offset: offset) }
            offset = frame.next
        }
        return offset
    }

    private mutating func judgeEnd(of file: RaftLogFile, at offset: Int, isLast: Bool) throws(SnapshotError) -> End {
        let damaged = End.damaged(file: file.path, offset: offset)
        // etcd completes a file before it begins the next one, whose checksum tells whether records are missing.
        guard isLast else { return try file.isUnused(at: offset) ? .complete : damaged }
        let rest = try file.rest(from: offset)
        guard rest != .nothing else { return try wasTruncated(file, at: offset) ? damaged : .complete }
        // A member that still runs may have written all that in the meantime.
        if let frame = try file.frame(at: offset), frame.bytes.withUnsafeBytes({ verify($0) != nil }) {
            return .complete
        }
        return rest == .tornWrite ? .torn : damaged
    }

    /// Whether etcd has cut off entries that the database has already applied.
    ///
    /// At its start, etcd takes a corrupt length for a torn write. It keeps a copy of the file, and truncates the file
    /// there. The copy stays forever, so it proves nothing once the log has caught up.
    private func wasTruncated(_ file: RaftLogFile, at offset: Int) throws(SnapshotError) -> Bool {
        let copy = file.path + ".broken"
        guard start != .max, max(previous.index, snapshot) < start, isRegularFile(copy) else { return false }
        return try RaftLogFile(copy).rest(from: offset) == .laterRecords
    }

    // MARK: Records

    /// The record, if it continues the checksum.
    private mutating func verify(_ bytes: UnsafeRawBufferPointer) -> LogRecord? {
        guard let record = LogRecord(bytes) else { return nil }
        var next = checksum
        next.update(record.data)
        guard UInt64(next.value) == record.checksum else { return nil }
        checksum = next
        return record
    }

    /// Returns false if the record cannot be at this place. The checksum does not cover the kind of a record.
    private mutating func take(_ record: LogRecord) -> Bool {
        switch record.kind {
        case .entry: return add(record.data)
        case .state: committed = record.data.integers[3] ?? 0
        case .snapshot: snapshot = max(snapshot, record.data.integers[1] ?? 0)
        case .metadata, .checksum: return false
        }
        return true
    }

    private mutating func add(_ message: UnsafeRawBufferPointer) -> Bool {
        let numbers = message.integers
        var entry = Entry(index: numbers[3] ?? 0, term: numbers[2] ?? 0, isRequest: numbers[1] ?? 0 == 0, data: [])
        if entry.index > max(start, previous.index) {
            guard entry.term >= previous.term, entry.index - 1 <= max(start, previous.index, snapshot) else {
                return false
            }
        }
        previous = (entry.index, entry.term)
        // A new leader replaces entries that only this member had.
        while let last = entries.last, last.index >= entry.index { entries.removeLast() }
        guard entry.index > start else { return true }
        if let last = entries.last, last.index + 1 != entry.index {
            end = .snapshot
            return true
        }
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            if number == 4, case .bytes(let bytes) = value, isWanted(bytes) { entry.data = Array(bytes) }
        }
        entries.append(entry)
        return true
    }
}

extension UnsafeRawBufferPointer {
    /// The integers of an encoded message, by the numbers of their fields.
    var integers: [UInt64: UInt64] {
        var integers: [UInt64: UInt64] = [:]
        var fields = MessageFields(self)
        while let (number, value) = fields.next() {
            if case .integer(let integer) = value { integers[number] = integer }
        }
        return integers
    }
}

/// The name of a log file, such as `0000000000000001-00000000000003e8.wal`.
private struct LogFileName {
    var name: String
    var number: UInt64
    /// The index of the first entry.
    var firstIndex: UInt64

    init?(_ name: String) {
        let parts = name.split(separator: "-", omittingEmptySubsequences: false)
        guard name.hasSuffix(".wal"), parts.count == 2, let number = UInt64(parts[0], radix: 16),
            let index = UInt64(parts[1].dropLast(4), radix: 16)
        else { return nil }
        self.name = name
        self.number = number
        firstIndex = index
    }
}
