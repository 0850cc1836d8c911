import Glibc
import HTTPCommon

/// An address for `connect`.
struct SocketAddress: Sendable {
    private var storage = sockaddr_storage()
    private var length: socklen_t

    var bytes: [UInt8] { withUnsafeBytes(of: storage) { Array($0.prefix(Int(length))) } }
    var family: Int32 { Int32(storage.ss_family) }

    init(_ address: UnsafePointer<sockaddr>, _ length: socklen_t) {
        self.length = min(length, socklen_t(MemoryLayout<sockaddr_storage>.size))
        withUnsafeMutableBytes(of: &storage) {
            $0.copyMemory(from: UnsafeRawBufferPointer(start: address, count: Int(self.length)))
        }
    }

    /// A Unix socket; nil if the path is too long.
    init?(path: String) {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let fits = withUnsafeMutableBytes(of: &address.sun_path) { room in
            guard path.utf8.count < room.count else { return false }
            room.copyBytes(from: path.utf8)
            return true
        }
        guard fits else { return nil }
        length = socklen_t(MemoryLayout<sockaddr_un>.size)
        withUnsafeMutableBytes(of: &storage) { room in withUnsafeBytes(of: address) { room.copyMemory(from: $0) } }
    }

    /// Calls `connect`. Returns 0 or the `errno`.
    func connect(_ file: Int32) -> Int32 {
        let result = withUnsafePointer(to: storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { Glibc.connect(file, $0, length) }
        }
        return result == 0 ? 0 : errno
    }
}

extension SocketAddress {
    /// Resolves a host. This blocks, unless the host is an IP address.
    ///
    /// IPv6 and IPv4 addresses alternate, so that an unreachable network delays the other only once.
    static func find(_ origin: HTTPOrigin, isNumeric: Bool) throws(HTTPError) -> [SocketAddress] {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        hints.ai_flags = AI_NUMERICSERV | (isNumeric ? AI_NUMERICHOST : 0)
        var first: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(origin.host, String(origin.port), &hints, &first) == 0 else { throw .noSuchHost(origin) }
        defer { freeaddrinfo(first) }
        var kinds: [Int32: [SocketAddress]] = [:]
        var order: [Int32] = []
        var next = first
        while let entry = next?.pointee {
            next = entry.ai_next
            guard let address = entry.ai_addr else { continue }
            if kinds[entry.ai_family] == nil { order.append(entry.ai_family) }
            kinds[entry.ai_family, default: []].append(SocketAddress(address, entry.ai_addrlen))
        }
        let longest = kinds.values.map(\.count).max() ?? 0
        return (0..<longest).flatMap { index in
            order.compactMap { kind in kinds[kind].flatMap { $0.count > index ? $0[index] : nil } }
        }
    }
}

extension String {
    /// Whether it is an IPv4 or IPv6 address.
    var isAddress: Bool {
        var room = in6_addr()
        return inet_pton(AF_INET, self, &room) == 1 || inet_pton(AF_INET6, self, &room) == 1
    }
}

/// Connects to the first of several addresses that responds (RFC 8305).
///
/// Each attempt has 250 ms before the next one starts. Earlier attempts continue.
struct ConnectionRace {
    private var untried: ArraySlice<SocketAddress>
    private var attempts: [(file: Int32, address: SocketAddress)] = []
    /// The `errno` of the last failed attempt.
    private var failure: Int32 = ENOENT
    /// When the next attempt starts; `.max` if there is none.
    private(set) var nextStart: UInt64 = 0

    /// The address that has accepted the connection.
    private(set) var winner: SocketAddress?

    private static let headStart: UInt64 = 250_000_000

    init(_ addresses: [SocketAddress]) { untried = addresses[...] }

    enum Outcome {
        case connected(Int32)
        case waits
        case failed(Int32)
    }

    /// Starts and checks attempts, without waiting.
    ///
    /// - Parameter watch: registers a new socket, so that this is called again when it changes.
    mutating func advance(_ now: UInt64, watch: (Int32) -> Void) -> Outcome {
        while true {
            for (index, attempt) in attempts.enumerated().reversed() {
                // Calling connect() again returns the state of the attempt.
                if let file = judge(attempt.address.connect(attempt.file), index) { return .connected(file) }
            }
            guard attempts.isEmpty || now >= nextStart else { return .waits }
            guard let address = untried.popFirst() else {
                nextStart = .max
                return attempts.isEmpty ? .failed(failure) : .waits
            }
            let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
            let file = socket(address.family, kind, 0)
            guard file >= 0 else {
                failure = errno
                continue
            }
            nextStart = untried.isEmpty ? .max : now + Self.headStart
            attempts.append((file, address))
            watch(file)
            if let file = judge(address.connect(file), attempts.count - 1) { return .connected(file) }
            if !attempts.isEmpty { return .waits }
        }
    }

    /// Handles the result of an attempt. Returns its socket if it is connected, and closes the others.
    private mutating func judge(_ error: Int32, _ index: Int) -> Int32? {
        switch error {
        case 0, EISCONN:
            winner = attempts[index].address
            let file = attempts.remove(at: index).file
            end()
            return file
        case EINPROGRESS, EALREADY, EINTR: return nil
        default:
            failure = error
            close(attempts.remove(at: index).file)
            return nil
        }
    }

    /// Ends all attempts.
    mutating func end() {
        for attempt in attempts { close(attempt.file) }
        attempts = []
    }
}
