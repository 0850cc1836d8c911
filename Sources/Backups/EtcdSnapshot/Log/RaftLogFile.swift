import Glibc
import ProtobufFields
import SystemTools

/// A record of a write-ahead log.
struct LogRecord {
    enum Kind: UInt64 {
        case metadata = 1
        case entry, state, checksum, snapshot
    }

    let kind: Kind
    /// The checksum of the data of all records up to this one.
    private(set) var checksum: UInt64 = 0
    private(set) var data = UnsafeRawBufferPointer(start: nil, count: 0)

    /// Nil if the bytes are not a record.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var fields = MessageFields(bytes)
        guard case (1, .integer(let number))? = fields.next(), let kind = Kind(rawValue: number) else { return nil }
        self.kind = kind
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (2, .integer(let value)): checksum = value
            case (3, .bytes(let bytes)): data = bytes
            default: break
            }
        }
        guard !fields.isDamaged else { return nil }
    }
}

/// One file of a write-ahead log. Each record has its length before it, and is padded to a multiple of 8 bytes.
final class RaftLogFile {
    /// What a file has from the place on where no record could be read.
    enum Rest {
        case nothing
        /// The last write, which did not reach the disk completely.
        case tornWrite
        /// Records that etcd wrote when that place was complete.
        case laterRecords
    }

    let path: String
    private let descriptor: Int32
    private let size: Int

    init(_ path: String) throws(SnapshotError) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw SnapshotError(
                .unreadable, "\(path) cannot be opened: \(systemMessage(errno))", advice: "check its permissions")
        }
        var facts = stat()
        size = fstat(descriptor, &facts) == 0 ? Int(facts.st_size) : 0
        self.path = path
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// The bytes of the record at a place, and the place of the next one; nil if there is no possible length.
    func frame(at position: Int) throws(SnapshotError) -> (bytes: [UInt8], next: Int)? {
        let head = try read(8, at: position)
        guard head.count == 8 else { return nil }
        let word = UInt64(littleEndian: head.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) })
        let length = Int(word & 0xFF_FFFF_FFFF_FFFF)
        let next = position + 8 + length + (word >> 63 == 1 ? Int(word >> 56 & 7) : 0)
        // A length of 0 is the space that etcd reserved. A damaged one can name more bytes than the file has.
        guard length > 0, next <= size else { return nil }
        return (try read(length, at: position + 8), next)
    }

    /// Whether the file ends at this place, or has a length of 0 there.
    func isUnused(at position: Int) throws(SnapshotError) -> Bool { Self.isZero(try read(8, at: position)) }

    private func read(_ count: Int, at position: Int) throws(SnapshotError) -> [UInt8] {
        var found = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, length in
            found = pread(descriptor, buffer.baseAddress, count, off_t(position))
            length = max(found, 0)
        }
        guard found >= 0 else { throw SnapshotError(.unreadable, "\(path) cannot be read", advice: "check the disk") }
        return bytes
    }

    // MARK: After the last good record

    /// What a disk writes at once.
    private static let sector = 512
    /// After this many zeros, only samples are read: etcd reserves 64 MB.
    private static let manyZeros = 256 << 10
    private static let zeros = [UInt8](repeating: 0, count: sector)

    private static func isZero(_ bytes: [UInt8]) -> Bool { memcmp(bytes, zeros, bytes.count) == 0 }

    /// Looks for records after a place where none could be read.
    ///
    /// A power failure can leave any sectors of the last write empty, so records after an empty sector prove no damage
    /// yet. But a write has entries and then a hard state, and etcd waits for the disk before it writes more.
    func rest(from start: Int) throws(SnapshotError) -> Rest {
        var position = start
        var zeros = 0
        var hasEmptySector = false
        var kinds: [LogRecord.Kind] = []
        while position < size {
            let bytes = try read(Self.sector - position % Self.sector, at: position)
            let end = position + Self.sector - position % Self.sector
            guard !Self.isZero(bytes) else {
                zeros = zeros + end - position
                hasEmptySector = true
                position = zeros < Self.manyZeros ? end : end + Self.manyZeros
                continue
            }
            zeros = 0
            guard let record = try firstRecord(in: bytes, at: position, after: start) else {
                position = end
                continue
            }
            guard hasEmptySector, kinds.suffix(2) != [.entry, .state] else { return .laterRecords }
            kinds.append(record.kind)
            position = record.next
        }
        guard kinds.isEmpty, try isUnused(at: start) else { return .tornWrite }
        return .nothing
    }

    /// The first record that begins in these bytes, judged by its form. Its checksum depends on the lost ones.
    private func firstRecord(
        in bytes: [UInt8], at position: Int, after start: Int
    ) throws(SnapshotError) -> (kind: LogRecord.Kind, next: Int)? {
        for offset in stride(from: -position & 7, to: bytes.count - 7, by: 8) where position + offset > start {
            // The last byte of a length tells the padding, and no record has 4 GiB.
            let padding = -Int(bytes[offset]) & 7
            guard bytes[offset + 7] == (padding == 0 ? 0 : 0x80 | padding),
                bytes[offset + 4] | bytes[offset + 5] | bytes[offset + 6] == 0,
                try read(1, at: position + offset + 8) == [Self.tagOfKind],
                let frame = try frame(at: position + offset),
                let kind = frame.bytes.withUnsafeBytes({ LogRecord($0)?.kind })
            else { continue }
            return (kind, frame.next)
        }
        return nil
    }

    /// The first byte of every record.
    private static let tagOfKind: UInt8 = 8
}
