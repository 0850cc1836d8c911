import Glibc

/// A temporary file without a name: it is gone when this value is, and also if the process is killed.
package final class UnnamedFile: Sendable {
    private let descriptor: Int32
    private let folder: String

    /// Creates the file; by default in the folder that `TMPDIR` names, or else in `/tmp`.
    package init(in folder: String = UnnamedFile.folder) throws(FileProblem) {
        self.folder = folder
        let path = "\(folder)/etcd-playbook-\(UInt64.random(in: 0 ... .max))"
        descriptor = open(path, O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileProblem(folder, "cannot hold a temporary file", errno) }
        unlink(path)
    }

    /// Takes over the descriptor of such a file.
    package init(descriptor: Int32) {
        self.descriptor = descriptor
        folder = Self.folder
    }

    deinit { close(descriptor) }

    /// A path that opens the file in this process.
    package var path: String { "/proc/self/fd/\(descriptor)" }

    /// How many bytes it has.
    package var size: Int { Int(lseek(descriptor, 0, SEEK_END)) }

    /// The number of bytes that its file system has free; nil if unknown.
    package static var room: Int64? { AtomicFile.room(for: folder + "/file") }

    /// Adds to the file.
    package func write(_ bytes: [UInt8]) async throws(FileProblem) {
        try await FileThread.shared.run { [self] () throws(FileProblem) in try append(bytes) }
    }

    /// Adds to the file; blocks.
    package func append(_ bytes: [UInt8]) throws(FileProblem) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw FileProblem(folder, "cannot hold the temporary file", errno) }
            rest = rest.dropFirst(count)
        }
    }

    /// The bytes from `start` on, fewer at the end of the file; blocks.
    package func read(from start: Int, count: Int) throws(FileProblem) -> [UInt8] {
        try OpenFile.read(descriptor, folder, from: start, count: count)
    }

    /// The last lines of the file that fit into so many bytes; blocks.
    package func lastLines(within limit: Int) throws(FileProblem) -> [UInt8] {
        let start = max(size - limit, 0)
        let bytes = try read(from: start, count: limit)
        return start == 0 ? bytes : Array(bytes.drop { $0 != UInt8(ascii: "\n") })
    }

    /// Gives the file the date of what it is a copy of, in seconds since 1970.
    package func setModified(_ seconds: Int) {
        let time = timespec(tv_sec: seconds, tv_nsec: 0)
        _ = futimens(descriptor, [time, time])
    }

    /// The folder for temporary files.
    package static var folder: String {
        let given = getenv("TMPDIR").map { String(cString: $0) } ?? ""
        return given.isEmpty ? "/tmp" : given
    }
}

/// The temporary files of processes that died while writing.
///
/// A process locks its temporary file while it writes. The lock ends with the process, so an unlocked file is stale.
package enum StaleTemporaryFile {
    private static let ending = ".part"

    /// The path of the temporary file for a file with this name.
    package static func path(in folder: String, of name: String) -> String {
        "\(folder)/.\(name).\(getpid()).\(UInt32.random(in: 0 ... .max))\(ending)"
    }

    /// Locks a temporary file, so that other processes do not treat it as stale. On a file system without locks, they
    /// never do.
    ///
    /// - Returns: whether the file still exists at its path.
    package static func hold(_ descriptor: Int32, _ path: String) -> Bool {
        // Another process has just locked it as stale, and is about to delete it.
        if flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { return false }
        var opened = stat()
        var there = stat()
        return fstat(descriptor, &opened) == 0 && lstat(path, &there) == 0 && opened.st_ino == there.st_ino
    }

    /// Deletes stale temporary files for a file with this name. Errors are ignored, because they do not prevent
    /// writing.
    static func sweep(_ folder: String, of name: String) { sweep(folder) { $0 == name } }

    /// Deletes stale temporary files for files with these names.
    package static func sweep(_ folder: String, where isMeant: (String) -> Bool) {
        forEachStale(in: folder, where: isMeant) { unlink($0) }
    }

    /// The bytes that ``sweep(_:where:)`` would free.
    package static func space(in folder: String, where isMeant: (String) -> Bool) -> Int64 {
        var bytes: Int64 = 0
        forEachStale(in: folder, where: isMeant) { bytes += FileFacts($0)?.ownSpace ?? 0 }
        return bytes
    }

    private static func forEachStale(in folder: String, where isMeant: (String) -> Bool, _ use: (String) -> Void) {
        for found in (try? namesInFolder(folder)) ?? [] {
            if let name = target(of: found), isMeant(name) { ifStale(folder + "/" + found, use) }
        }
    }

    /// The final name of a temporary file; nil for other files.
    private static func target(of file: String) -> String? {
        guard file.hasPrefix("."), file.hasSuffix(ending) else { return nil }
        let parts = file.dropFirst().dropLast(ending.count).split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count > 2, parts.suffix(2).allSatisfy({ UInt32($0) != nil }) else { return nil }
        return parts.dropLast(2).joined(separator: ".")
    }

    private static func ifStale(_ path: String, _ use: (String) -> Void) {
        let descriptor = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_uid == geteuid(),
            flock(descriptor, LOCK_EX | LOCK_NB) == 0
        else { return }
        use(path)
    }
}
