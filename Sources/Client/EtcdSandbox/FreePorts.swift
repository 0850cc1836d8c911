import Glibc
import Synchronization
import SystemTools

/// Free TCP ports on loopback.
package enum FreePorts {
    private struct Stock {
        /// The first ports of the blocks that this process has not used yet.
        var blocks = stride(from: 10_000, through: max(firstEphemeralPort(), 20_000) - blockSize, by: Int(blockSize))
            .shuffled()
        /// What is left of the current block. No port is returned twice.
        var ports: [UInt16] = []
    }

    private static let stock = Mutex(Stock())
    /// Each block costs a file descriptor.
    private static let blockSize: UInt16 = 128

    /// Returns this many different free ports.
    ///
    /// They are below the range that the kernel uses for outgoing connections, and other processes that use this type
    /// avoid them until this process ends. So a member finds its port free after a restart. An unrelated program can
    /// still take a port while nothing listens on it.
    package static func reserve(_ count: Int) throws(SandboxError) -> [UInt16] {
        var ports: [UInt16] = []
        while ports.count < count {
            guard let port = stock.withLock({ next(from: &$0) }) else { throw .noFreePort }
            if canListen(on: port) { ports.append(port) }
        }
        return ports
    }

    private static func next(from stock: inout Stock) -> UInt16? {
        if stock.ports.isEmpty, !stock.blocks.isEmpty {
            // If no block can be claimed, a shared block is better than none.
            let first = stock.blocks.remove(at: stock.blocks.firstIndex(where: claim) ?? 0)
            stock.ports = (first..<first + blockSize).shuffled()
        }
        return stock.ports.popLast()
    }

    /// Binds an abstract Unix socket with the name of the block, and leaves it open. Like a port, such a name is unique
    /// among all users of a network namespace, and the kernel frees it when the process ends; see unix(7).
    private static func claim(_ block: UInt16) -> Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\0etcd-sandbox-ports-\(block)".utf8) }
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        if result != 0 { close(descriptor) }
        return result == 0
    }

    private static func firstEphemeralPort() -> UInt16 {
        guard let text = readFile("/proc/sys/net/ipv4/ip_local_port_range", limit: 64) else { return 32_768 }
        return text.split(whereSeparator: \.isWhitespace).first.flatMap { UInt16($0) } ?? 32_768
    }

    /// A child that is started in the meantime would keep the port open for longer.
    private static func canListen(on port: UInt16) -> Bool {
        ChildProcess.spawning.withLock { _ in
            guard let socket = try? Socket.listening(port: port) else { return false }
            socket.close()
            return true
        }
    }
}

extension SandboxError {
    fileprivate static let noFreePort = SandboxError(.noFreePort, "no free TCP port on 127.0.0.1")
}
