import Glibc
import SystemTools

/// A compressed snapshot. Its pages are needed in any order, so it is decompressed to a temporary file.
struct CompressedFile {
    /// How it is compressed.
    enum Format {
        case gzip, zip, zstd

        /// Nil if the first bytes of a file are not those of a compressed one.
        init?(_ start: [UInt8]) {
            switch start.prefix(4) {
            case [0x28, 0xB5, 0x2F, 0xFD]: self = .zstd
            // pzstd writes a frame that is skipped before each frame of data.
            case _ where start.first.map({ $0 >> 4 }) == 5 && start.dropFirst().starts(with: [0x2A, 0x4D, 0x18]):
                self = .zstd
            case [0x50, 0x4B, 3, 4]: self = .zip
            case _ where start.starts(with: [0x1F, 0x8B, 8]): self = .gzip
            default: return nil
            }
        }
    }

    private let source: Int32
    private let path: String
    let format: Format

    /// Whether a file begins like an etcd database, perhaps a compressed one. It can still be damaged.
    static func isDatabase(_ path: String) -> Bool {
        let source = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard source >= 0 else { return false }
        defer { close(source) }
        let file = CompressedFile(source, path)
        return BoltMeta.isRecognised(in: file?.start(BoltMeta.end) ?? start(of: source, 1 << 14))
    }

    /// Nil if the file is not compressed.
    init?(_ source: Int32, _ path: String) {
        guard let format = Format(Self.start(of: source, 4)) else { return nil }
        self.source = source
        self.path = path
        self.format = format
    }

    /// The first bytes of a file; fewer if it is shorter.
    static func start(of source: Int32, _ count: Int) -> [UInt8] {
        var start = [UInt8](repeating: 0, count: count)
        let found = pread(source, &start, count, 0)
        return Array(start.prefix(max(found, 0)))
    }

    /// The first bytes of the content; none if the file is damaged.
    func start(_ count: Int) -> [UInt8] {
        var start: [UInt8] = []
        // The error ends the decompression after the first piece.
        _ = Result { () throws(SnapshotError) in
            try decompress { (piece: ArraySlice<UInt8>) throws(SnapshotError) in
                start += piece
                if start.count >= count { throw damage("the rest is not needed") }
            }
        }
        return start
    }

    /// Whether a zip file that does not begin with a database may have one: in a later file, or packed in another way.
    ///
    /// - Parameter content: the beginning of its first file.
    func isZipForUnzip(_ content: [UInt8]) -> Bool {
        guard let entry = try? ZipEntry(source, self.damage) else { return false }
        if entry.isForeign { return true }
        // The record at the end of the file counts its files and folders.
        var end = [UInt8](repeating: 0, count: 22)
        let isRead = pread(source, &end, 22, max(lseek(source, 0, SEEK_END) - 22, 0)) == 22
        guard isRead, end.starts(with: [0x50, 0x4B, 5, 6]) else { return !content.isEmpty }
        return Int(end.withUnsafeBytes { $0.integer16(at: 10) }) > entry.folders + 1
    }

    /// Decompresses everything to a temporary file without a name.
    ///
    /// - Parameter digest: gets the content of a database; nil if the file is something else.
    /// - Returns: its descriptor.
    func decompressToFile(_ digest: StreamDigest?) throws(SnapshotError) -> Int32 {
        let isDatabase = digest != nil
        let folder = UnnamedFile.folder
        let name = "\(folder)/etcd-playbook-\(UInt64.random(in: 0 ... .max))"
        let target = open(name, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard target >= 0 else { throw noRoom(folder, errno) }
        unlink(name)
        do throws(SnapshotError) {
            var size = 0
            var limit = Self.largestText
            try decompress { (piece: ArraySlice<UInt8>) throws(SnapshotError) in
                if size == 0, isDatabase { limit = try self.limit(ofDatabase: piece) }
                size += piece.count
                guard size <= limit else {
                    throw SnapshotError(
                        .damaged,
                        "\(path) is compressed, and its content exceeds the limit of \(limit >> 20) MiB"
                            + (isDatabase ? " for a database with its number of pages" : ""),
                        advice: "check where the file comes from; if you trust it, decompress it first")
                }
                digest?.add(piece)
                let failure = piece.withUnsafeBytes { writeAll($0, to: target) }
                guard failure == 0 else { throw noRoom(folder, failure) }
            }
        } catch {
            close(target)
            throw error
        }
        return target
    }

    private static let largestText = 64 << 30

    /// How large a database that begins like this can be. A file that is something else must not fill the disk.
    private func limit(ofDatabase start: ArraySlice<UInt8>) throws(SnapshotError) -> Int {
        guard let first = start.withUnsafeBytes({ BoltMeta($0) }) else {
            throw SnapshotError(
                .damaged, "\(path) is compressed, but its content is not an etcd database, or is corrupt",
                advice: "use a snapshot file")
        }
        let second = start.dropFirst(first.pageSize).withUnsafeBytes { BoltMeta($0) }
        let size = Int(min(max(first.pageCount, second?.pageCount ?? 0), 1 << 36)) * first.pageSize
        if let room = UnnamedFile.room, room < size { throw noRoom(UnnamedFile.folder, ENOSPC) }
        // The file of a member has room for more pages.
        return 2 * size + 64 << 20
    }

    /// The content of a file with changes that is plain, or compressed with zstd; nil if it is damaged.
    static func content(of bytes: [UInt8], name: String) throws(SnapshotError) -> [UInt8]? {
        guard Format(bytes) == .zstd else { return bytes }
        // Much is kept in memory only when it is known to be within the limit.
        guard let (start, size) = try content(of: bytes, name: name, keeping: 32 << 20) else { return nil }
        return start.count == size ? start : try content(of: bytes, name: name, keeping: size)?.start
    }

    private static func content(
        of bytes: [UInt8], name: String, keeping most: Int
    ) throws(SnapshotError) -> (start: [UInt8], size: Int)? {
        let stream = DecompressedStream(.zstd)
        var start = [UInt8]()
        var size = 0
        var output = [UInt8](repeating: 0, count: 1 << 16)
        var rest = bytes[...]
        while let step = stream.decompress(rest, to: &output) {
            size += step.written
            guard size <= ChangeSegment.largest else { throw ChangeSegment.tooLarge(name) }
            if size <= most { start += output[..<step.written] }
            rest = rest.dropFirst(step.read)
            if step.isComplete { return (start, size) }
        }
        return nil
    }

    private func noRoom(_ folder: String, _ code: Int32) -> SnapshotError {
        SnapshotError(
            .unwritable, "\(path) is compressed, and cannot be decompressed to \(folder): \(systemMessage(code))",
            advice: "set TMPDIR to a directory with more space")
    }

    private func damage(_ what: String) -> SnapshotError {
        SnapshotError(.damaged, "\(path) is corrupt: \(what)", advice: "use another snapshot, or take a new snapshot")
    }

    // MARK: Streams

    /// Calls `body` with each piece of the content.
    private func decompress(
        _ body: (ArraySlice<UInt8>) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        var offset = 0
        if format == .zip {
            let entry = try ZipEntry(source, self.damage)
            guard !entry.isForeign else {
                throw SnapshotError(
                    .unreadable, "\(path) is a zip archive that is encrypted, or packed in an unusual way",
                    advice: "unpack it with unzip first")
            }
            offset = entry.start
            if let size = entry.storedSize { return try copy(offset..<(offset + size), body) }
        }
        var input = [UInt8](repeating: 0, count: 1 << 18)
        var output = [UInt8](repeating: 0, count: 1 << 20)
        var stream = DecompressedStream(format)
        var isComplete = false
        while true {
            let count = pread(source, &input, input.count, off_t(offset))
            guard count >= 0 else {
                throw SnapshotError(
                    .unreadable, "\(path) cannot be read: \(systemMessage(errno))", advice: "check the disk")
            }
            if isComplete {
                // Several streams can follow each other. Like gzip, ignore everything else that follows one.
                guard format != .zip, Format(Array(input[..<count].prefix(4))) == format else { return }
                stream = DecompressedStream(format)
                isComplete = false
            }
            guard count > 0 else { throw damage("its end is missing") }
            var start = 0
            while start < count, !isComplete {
                guard let step = stream.decompress(input[start..<count], to: &output) else {
                    throw damage("it cannot be decompressed")
                }
                start += step.read
                isComplete = step.isComplete
                if step.written > 0 { try body(output[..<step.written]) }
            }
            offset += start
        }
    }

    private func copy(
        _ range: Range<Int>, _ body: (ArraySlice<UInt8>) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        var offset = range.lowerBound
        while offset < range.upperBound {
            let count = pread(source, &buffer, min(buffer.count, range.upperBound - offset), off_t(offset))
            guard count > 0 else { throw damage("its end is missing") }
            try body(buffer[..<count])
            offset += count
        }
    }
}

/// The first file in a zip file.
private struct ZipEntry {
    /// Where its data begins.
    var start = 0
    /// How many bytes it has, if they are not compressed.
    var storedSize: Int?
    /// How many folders come before it.
    var folders = 0
    /// Whether it is encrypted, or packed in a way that only unzip knows.
    var isForeign = false

    init(_ source: Int32, _ damage: (String) -> SnapshotError) throws(SnapshotError) {
        while true {
            var head = [UInt8](repeating: 0, count: 1 << 16)
            let count = pread(source, &head, head.count, off_t(start))
            guard count >= 30, head.starts(with: [0x50, 0x4B, 3, 4]) else {
                throw damage("the archive contains no files")
            }
            let (flags, method, size, nameSize, extraSize) = head.withUnsafeBytes {
                (
                    $0.integer16(at: 6), $0.integer16(at: 8), $0.integer32(at: 22), Int($0.integer16(at: 26)),
                    Int($0.integer16(at: 28))
                )
            }
            let extra = 30 + nameSize
            guard extra + extraSize <= count else { throw damage("its first file has a name that is too long") }
            start += extra + extraSize
            // A folder has no data.
            if nameSize > 0, head[extra - 1] == UInt8(ascii: "/"), size == 0 {
                folders += 1
                continue
            }
            isForeign = flags & 1 != 0 || method != 8 && (method != 0 || flags & 8 != 0)
            if isForeign || method == 8 { return }
            // The size of a large file is the first number of the first extra field.
            let isLarge = size == .max && extraSize >= 12
            let stored = isLarge ? head.withUnsafeBytes { $0.integer64(at: extra + 4) } : UInt64(size)
            storedSize = Int(min(stored, 1 << 60))
            return
        }
    }
}
