import Glibc

/// A packed file that may have a good snapshot, and that only another program can unpack.
package struct Archive: Sendable, Hashable {
    /// What it is: "a tar archive".
    private let kind: String
    /// The command that unpacks it, without the name of the file.
    private let command: String

    /// Nil for a snapshot that can be read, and for every file that is no archive; blocks.
    package init?(path: String) {
        let source = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard source >= 0 else { return nil }
        defer { close(source) }
        self.init(source, path)
    }

    init?(_ source: Int32, _ path: String) {
        let start = CompressedFile.start(of: source, 1 << 14)
        guard let compressed = CompressedFile(source, path) else {
            guard let plain = Self.known(start) else { return nil }
            self = plain
            return
        }
        let content = compressed.start(1 << 14)
        let inner = Self.known(content)
        // The first page of a snapshot in a tar archive is where the second one of a database can be.
        guard inner != nil || !BoltMeta.isRecognised(in: content) else { return nil }
        switch compressed.format {
        case .zip where inner != nil || compressed.isZipForUnzip(content): self.init("a zip archive", "unzip")
        case .zstd where Self.hasLongWindow(start): self.init("compressed with zstd --long", "zstd -d --long=31")
        case .gzip where inner == .tar: self.init(Self.tar.kind, "tar -xzf")
        case .zstd where inner == .tar: self.init(Self.tar.kind, "tar --zstd -xf")
        case .gzip where inner != nil: self.init("packed twice", "gzip -dk")
        case .zstd where inner != nil: self.init("packed twice", "zstd -d")
        default: return nil
        }
    }

    private init(_ kind: String, _ command: String) {
        self.kind = kind
        self.command = command
    }

    /// Whether a file of keys can have this form, too: the first file of a zip archive is read.
    package var mayHaveKeys: Bool { command == "unzip" }

    /// What it is, and how to get at the snapshot: a sentence without its subject.
    package func words(about name: String) -> String {
        let isTar = name.contains(/\.(tar\.[a-z0-9]+|txz|tbz2?)$/) && !command.hasPrefix("tar")
        let command = isTar ? "tar -xf" : command
        guard name.contains("://") || name.hasPrefix("rclone:") else {
            return "is \(kind); unpack it with \(command) \(name)"
        }
        return "is \(kind); copy it to this host, and unpack it with \(command) FILE"
    }

    /// Why it is not read.
    func refusal(_ path: String) -> SnapshotError {
        var error = SnapshotError(
            .unreadable, "\(path) \(words(about: path))", advice: "then specify the snapshot that it contained")
        error.archive = self
        return error
    }

    private static let tar = Archive("a tar archive", "tar -xf")

    /// The archive that begins with these bytes.
    private static func known(_ start: [UInt8]) -> Archive? {
        guard !BoltMeta.isRecognised(in: Array(start.prefix(BoltMeta.end))) else { return nil }
        if start.dropFirst(257).starts(with: "ustar".utf8) { return .tar }
        let kinds: [(magic: [UInt8], archive: Archive)] = [
            ([0xFD, 0x37, 0x7A, 0x58, 0x5A, 0], Archive("compressed with xz", "xz -dk")),
            (Array("BZh".utf8), Archive("compressed with bzip2", "bzip2 -dk")),
            ([0x04, 0x22, 0x4D, 0x18], Archive("compressed with lz4", "lz4 -dm")),
            ([0x37, 0x7A, 0xBC, 0xAF, 0x27, 0x1C], Archive("a 7z archive", "7z x")),
            ([0x50, 0x4B, 3, 4], Archive("a zip archive", "unzip")),
            ([0x1F, 0x8B, 8], Archive("compressed with gzip", "gzip -dk")),
            ([0x28, 0xB5, 0x2F, 0xFD], Archive("compressed with zstd", "zstd -d")),
        ]
        return kinds.first { start.starts(with: $0.magic) }?.archive
    }

    /// Whether a frame of zstd needs more than the 128 MiB of memory that libzstd allows unasked (RFC 8878, 3.1.1.1).
    private static func hasLongWindow(_ start: [UInt8]) -> Bool {
        guard start.count >= 18, start[0] == 0x28 else { return false }
        guard start[4] & 0x20 != 0 else { return start[5] > 17 << 3 && start[5] <= 21 << 3 }
        // The window of a single segment is its content.
        let size = start[(5 + [0, 1, 2, 4][Int(start[4] & 3)])...].prefix(1 << Int(start[4] >> 6))
        return size.reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) } > 1 << 27
    }
}
