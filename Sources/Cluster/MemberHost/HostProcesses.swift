import Glibc
import SystemTools

/// A process of this host, as `/proc` shows it.
package struct HostProcess: Sendable, Hashable, CustomStringConvertible {
    /// 0 if this user may not see which process it is.
    package let id: Int32
    package let name: String

    package init(id: Int32, name: String) {
        self.id = id
        self.name = name
    }

    private init(_ id: Int32) {
        self.init(id: id, name: readFile("/proc/\(id)/comm", limit: 64)?.filter { !$0.isNewline } ?? "")
    }

    package var description: String { id == 0 ? "a process of another user" : "\(name) (process \(id))" }

    /// Whether a signal or a debugger has stopped it.
    package var isStopped: Bool {
        let state = readFile("/proc/\(id)/stat", limit: 4096)?.split(separator: ")").last?.dropFirst().first
        return state == "T"
    }

    /// The process that has locked a file. One that waits for the lock has it open, too.
    package static func locking(_ path: String) -> (process: HostProcess, onlyReads: Bool)? {
        var facts = stat()
        guard stat(path, &facts) == 0 else { return nil }
        // "1: FLOCK  ADVISORY  WRITE 4711 fe:00:1234 0 EOF"; a waiting process has "->" after the number.
        for line in (readFile("/proc/locks", limit: 1 << 24) ?? "").split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count > 5, words[1] == "FLOCK", words[5].hasSuffix(":\(facts.st_ino)"), let id = Int32(words[4])
            else {
                continue
            }
            let process = HostProcess(id)
            // Another file system can have the same inode.
            if process.openFiles.isEmpty || process.hasOpen(path) { return (process, words[3] == "READ") }
        }
        return nil
    }

    /// The process that listens on a TCP port, at this address or at all; nil if none does.
    package static func listening(at host: String, port: Int) -> HostProcess? {
        var address = in_addr()
        let host = host == "localhost" ? "127.0.0.1" : host
        let isOne = inet_pton(AF_INET, host, &address) == 1 && address.s_addr != 0
        return ListeningSocket.all(on: port).first { !isOne || $0.isOnAllAddresses || $0.address == host }.map {
            socket in
            all.first { $0.openFiles.contains("socket:[\(socket.inode)]") } ?? HostProcess(id: 0, name: "")
        }
    }

    /// Whether it has this file open, also under another path, as in a container.
    package func hasOpen(_ path: String) -> Bool {
        var wanted = stat()
        var found = stat()
        guard stat(path, &wanted) == 0 else { return false }
        return descriptors.contains {
            stat($0, &found) == 0 && found.st_ino == wanted.st_ino && found.st_dev == wanted.st_dev
        }
    }

    private static var all: some Sequence<HostProcess> {
        ((try? namesInFolder("/proc")) ?? []).lazy.compactMap { Int32($0) }.map(HostProcess.init)
    }

    private var descriptors: [String] { ((try? namesInFolder("/proc/\(id)/fd")) ?? []).map { "/proc/\(id)/fd/\($0)" } }

    private var openFiles: [String] {
        descriptors.compactMap { path in
            var target = [UInt8](repeating: 0, count: 256)
            let count = target.withUnsafeMutableBytes { bytes in
                bytes.baseAddress.map { readlink(path, $0.assumingMemoryBound(to: CChar.self), bytes.count) } ?? -1
            }
            return count > 0 ? String(decoding: target.prefix(count), as: UTF8.self) : nil
        }
    }
}

/// Whether this is an IPv4 address that no interface of this host has, so that nothing can listen there.
package func isForeignAddress(_ host: String) -> Bool {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    guard inet_pton(AF_INET, host, &address.sin_addr) == 1 else { return false }
    let probe = socket(AF_INET, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    defer { close(probe) }
    let result = withUnsafePointer(to: address) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            bind(probe, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
        }
    }
    return result != 0 && errno == EADDRNOTAVAIL
}
