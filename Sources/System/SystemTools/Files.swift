import Glibc

/// Whether the path is an executable program.
package func isExecutable(_ path: String) -> Bool { access(path, X_OK) == 0 }

/// Whether the path is a folder, or a link to one.
package func isFolder(_ path: String) -> Bool {
    var facts = stat()
    return stat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFDIR
}

/// The path with links resolved; unchanged if it does not exist.
package func absolutePath(_ path: String) -> String {
    guard let resolved = realpath(path, nil) else { return path }
    defer { free(resolved) }
    return String(cString: resolved)
}

/// Everything before the last slash.
package func parentFolder(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
}

/// Whether the path is a regular file, or a link to one.
package func isRegularFile(_ path: String) -> Bool {
    var facts = stat()
    return stat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFREG
}

/// The last `limit` bytes of a file as text; nil if it cannot be read.
package func readFile(_ path: String, limit: Int) -> String? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    let size = Int(lseek(descriptor, 0, SEEK_END))
    if size >= 0 { lseek(descriptor, off_t(max(0, size - limit)), SEEK_SET) }
    return String(decoding: read(descriptor, upTo: limit), as: UTF8.self)
}

/// The text of a file or a pipe; nil if it cannot be opened. Throws if it has more than `mebibytes`, or if the task is
/// cancelled while the pipe is silent.
package func readWholeFile(_ path: String, mebibytes: Int) throws(FileProblem) -> String? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var bytes = [UInt8]()
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while bytes.count <= mebibytes << 20 {
        var source = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        guard poll(&source, 1, 100) > 0 else {
            if Task.isCancelled { throw FileProblem(path, "was not read to its end", ECANCELED) }
            continue
        }
        let count = read(descriptor, &buffer, buffer.count)
        if count < 0, errno == EAGAIN || errno == EINTR { continue }
        guard count > 0 else { return String(decoding: bytes, as: UTF8.self) }
        bytes += buffer[..<count]
    }
    throw FileProblem(path, "exceeds the limit of \(mebibytes) MiB")
}

/// All bytes of a file.
package func readBytes(_ path: String) throws(FileProblem) -> [UInt8] {
    var bytes: [UInt8] = []
    try OpenFile(path).forEachPiece { bytes += $0 }
    return bytes
}

/// Writes a new file that only its owner may read.
package func writeFile(_ path: String, _ bytes: [UInt8]) throws(FileProblem) {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw FileProblem(path, "cannot be created", errno) }
    defer { close(descriptor) }
    var rest = bytes[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        guard count > 0 else { throw FileProblem(path, "cannot be written", errno) }
        rest = rest.dropFirst(count)
    }
}

private func read(_ descriptor: Int32, upTo limit: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while bytes.count < limit {
        let count = read(descriptor, &buffer, min(buffer.count, limit - bytes.count))
        guard count > 0 else { break }
        bytes += buffer[..<count]
    }
    return bytes
}

/// The operating system's text for an errno.
package func systemMessage(_ number: Int32) -> String {
    guard let text = strerror(number) else { return "error \(number)" }
    return String(cString: text)
}

/// Releases the `flock` of a file, and closes it.
///
/// Closing alone is not enough: a child that is being started has the file open too, until it calls `exec`.
package func unlockAndClose(_ descriptor: Int32) {
    flock(descriptor, LOCK_UN)
    close(descriptor)
}
