import Glibc

/// A file that is open for reading. Every call blocks, and an error is never taken for the end of the file.
package final class OpenFile: Sendable {
    private let path: String
    private let descriptor: Int32

    /// Opens a file, without waiting for the other end of a pipe.
    package init(_ path: String) throws(FileProblem) {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw FileProblem(path, "cannot be opened", errno) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// The bytes from `start` on; fewer at the end of the file.
    package func read(from start: Int, count: Int) throws(FileProblem) -> [UInt8] {
        try Self.read(descriptor, path, from: start, count: count)
    }

    /// Calls `body` with all bytes, a megabyte at a time.
    package func forEachPiece(_ body: ([UInt8]) -> Void) throws(FileProblem) {
        var offset = 0
        while case let piece = try read(from: offset, count: 1 << 20), !piece.isEmpty {
            body(piece)
            offset += piece.count
        }
    }

    static func read(_ descriptor: Int32, _ path: String, from start: Int, count: Int) throws(FileProblem) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let found = bytes.withUnsafeMutableBytes { buffer in
                pread(descriptor, buffer.baseAddress.map { $0 + done }, count - done, off_t(start + done))
            }
            if found < 0, errno == EINTR { continue }
            guard found >= 0 else { throw FileProblem(path, "cannot be read", errno) }
            guard found > 0 else { break }
            done += found
        }
        return done == count ? bytes : Array(bytes[..<done])
    }
}

/// The size and the date of a regular file.
package struct FileFacts: Sendable {
    package var bytes: Int64
    /// When it was written, in seconds since 1970.
    package var modified: Int
    /// The bytes that deleting it frees: none if it has another hard link, and less than its size if it is sparse.
    package var ownSpace: Int64

    /// Nil if there is no regular file at the path; a link is none.
    package init?(_ path: String) {
        var facts = stat()
        guard lstat(path, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return nil }
        bytes = Int64(facts.st_size)
        modified = facts.st_mtim.tv_sec
        // Some file systems report no blocks.
        let space = facts.st_blocks > 0 ? Int64(facts.st_blocks) * 512 : bytes
        ownSpace = facts.st_nlink > 1 ? 0 : space
    }
}

/// The names in a folder, without `.` and `..`, in no particular order; blocks.
package func namesInFolder(_ path: String) throws(FileProblem) -> [String] {
    guard let folder = opendir(path) else { throw FileProblem(path, "cannot be listed", errno) }
    defer { closedir(folder) }
    var names: [String] = []
    while true {
        errno = 0
        guard let entry = readdir(folder) else { break }
        let name = withUnsafePointer(to: &entry.pointee.d_name) {
            $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
        }
        if name != ".", name != ".." { names.append(name) }
    }
    guard errno == 0 else { throw FileProblem(path, "cannot be listed", errno) }
    return names
}

extension FileProblem {
    /// Whether the file or folder does not exist.
    package var isMissing: Bool { code == ENOENT }
}
