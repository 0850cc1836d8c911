import Glibc

/// A TCP socket of this host that listens; see proc(5), `/proc/net/tcp`.
package struct ListeningSocket: Sendable {
    /// Such as `127.0.0.1` or `::1`.
    package let address: String
    package let inode: String

    package var isOnAllAddresses: Bool { address == "0.0.0.0" || address == "::" }

    /// The sockets on a port, those of IPv4 first.
    package static func all(on port: Int) -> [ListeningSocket] {
        read("tcp", AF_INET, port) + read("tcp6", AF_INET6, port)
    }

    private static func read(_ name: String, _ family: Int32, _ port: Int) -> [ListeningSocket] {
        guard let table = fopen("/proc/net/\(name)", "re") else { return [] }
        defer { fclose(table) }
        let wanted = ":\(String(0x10000 + port, radix: 16, uppercase: true).dropFirst()) 00000000"
        var line = [CChar](repeating: 0, count: 512)
        var found = [ListeningSocket]()
        func text() -> String { String(decoding: line.prefix { $0 != 0 }.map { UInt8(clamping: $0) }, as: UTF8.self) }
        _ = fgets(&line, 512, table)
        // Listening sockets come first, and the others can be many.
        while fgets(&line, 512, table) != nil, strstr(line, ":0000 0A ") != nil {
            guard strstr(line, wanted) != nil, case let words = text().split(separator: " "), words.count > 9 else {
                continue
            }
            let parts: [UInt32] = (0..<4).map { UInt32(words[1].dropFirst($0 * 8).prefix(8), radix: 16) ?? 0 }
            inet_ntop(family, parts, &line, 512)
            found.append(ListeningSocket(address: text().replacing("::ffff:", with: ""), inode: String(words[9])))
        }
        return found
    }
}
