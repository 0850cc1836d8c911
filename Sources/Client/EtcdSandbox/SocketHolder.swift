import Glibc
import SystemTools

/// Finds the process at the other end of a loopback connection.
enum SocketHolder {
    /// The process that opened the connection; nil if it is not one of these, or has ended.
    static func find(_ accepted: Socket, among pids: [Int32]) -> Int32? {
        guard let dialled = accepted.peerPort,
            let inode = lookedUpInode(of: dialled, accepted.port) ?? listedInode(of: dialled, accepted.port)
        else { return nil }
        let name = "socket:[\(inode)]"
        return pids.first { holds($0, name) }
    }

    /// The inode of the socket between two ports of 127.0.0.1; see sock_diag(7). Not every kernel has this interface.
    private static func lookedUpInode(of local: UInt16, _ remote: UInt16) -> UInt32? {
        let sockDiag: Int32 = 4
        let byFamily: UInt16 = 20
        let isRequest: UInt16 = 1
        let descriptor = socket(AF_NETLINK, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), sockDiag)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var request: [UInt8] = []
        func add<Field: FixedWidthInteger>(_ fields: Field...) { fields.withUnsafeBytes { request += $0 } }
        // struct nlmsghdr
        add(UInt32(72))
        add(byFamily, isRequest, 0, 0, 0, 0)
        // struct inet_diag_req_v2, for any state, interface and cookie
        add(UInt8(AF_INET), UInt8(IPPROTO_TCP), 0, 0)
        add(UInt32.max)
        add(local.bigEndian, remote.bigEndian)
        for _ in 0..<2 { add(UInt32(0x7f00_0001).bigEndian, 0, 0, 0) }
        add(0, UInt32.max, UInt32.max)
        // The response is a header and a struct inet_diag_msg, whose last field is the inode.
        var response = [UInt8](repeating: 0, count: 88)
        guard send(descriptor, request, request.count, 0) == request.count,
            recv(descriptor, &response, response.count, Int32(MSG_DONTWAIT)) == response.count
        else { return nil }
        return response.withUnsafeBytes {
            $0.loadUnaligned(fromByteOffset: 4, as: UInt16.self) == byFamily
                ? $0.loadUnaligned(fromByteOffset: 84, as: UInt32.self) : nil
        }
    }

    /// The same from `/proc/net/tcp`. The kernel needs about 10 ms for that table, which is too slow for the connections
    /// of several clusters that start together.
    private static func listedInode(of local: UInt16, _ remote: UInt16) -> UInt32? {
        // The table has thousands of lines during tests, so C searches it.
        let ends = Array("\(loopback(local)) \(loopback(remote))".utf8)
        return ((try? readBytes("/proc/self/net/tcp")) ?? []).withUnsafeBytes { table in
            guard let start = table.baseAddress else { return nil }
            var offset = 0
            while let end = memchr(start + offset, Int32(UInt8(ascii: "\n")), table.count - offset) {
                offset = start.distance(to: end) + 1
                // Each line starts with its number, a colon and a space.
                guard let mark = memchr(start + offset, Int32(UInt8(ascii: ":")), table.count - offset) else { break }
                let first = start.distance(to: mark) + 2
                guard first + ends.count < table.count, memcmp(start + first, ends, ends.count) == 0 else { continue }
                let line = table[first...].prefix { $0 != UInt8(ascii: "\n") }
                let fields = String(decoding: line, as: UTF8.self).split(separator: " ")
                return fields.count > 8 ? UInt32(fields[8]) : nil
            }
            return nil
        }
    }

    private static func loopback(_ port: UInt16) -> String {
        let hex = String(port, radix: 16, uppercase: true)
        // The address is in the host's byte order.
        let address = UInt32(0x7f00_0001).bigEndian
        let digits = String(address, radix: 16, uppercase: true)
        return pad(digits, 8) + ":" + pad(hex, 4)
    }

    private static func pad(_ digits: String, _ width: Int) -> String {
        String(repeating: "0", count: max(0, width - digits.count)) + digits
    }

    private static func holds(_ pid: Int32, _ socket: String) -> Bool {
        let path = "/proc/\(pid)/fd"
        guard let folder = opendir(path) else { return false }
        defer { closedir(folder) }
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { tuple in
                tuple.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if target("\(path)/\(name)") == socket { return true }
        }
        return false
    }

    /// The target of a symbolic link; nil if it is not one.
    private static func target(_ path: String) -> String? {
        var buffer = [CChar](repeating: 0, count: 256)
        let count = readlink(path, &buffer, buffer.count)
        guard count > 0 else { return nil }
        return String(decoding: buffer.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
