import CLibNGHTTP2
import HTTPCommon
import Synchronization

/// One request and its response, or a stream.
///
/// There are three kinds of fields: constants, fields for the owner of the connection (see ``Connection``), and the
/// mailbox, which the owner shares with the tasks that wait.
final class Exchange: @unchecked Sendable {
    // Never changes.
    let request: HTTP2Request
    /// Whether the response is read while it arrives.
    let isStream: Bool
    /// Whether the request is written in parts.
    let isWritten: Bool
    /// By ``monotonicTime()``; `.max` for none.
    let deadline: UInt64

    // Only for the owner.
    /// The stream ID; 0 before it has one.
    var id: Int32 = 0
    /// Its index in the connection's active exchanges; -1 if it is not there.
    var slot = -1
    /// When it started.
    var begun: UInt64 = 0
    /// Bytes to send, and how many of them the session has taken.
    var outgoing: [UInt8]
    var outgoingOffset = 0
    /// Whether `outgoing` is the end of the request.
    var isFinished: Bool
    /// Whether the session waits for more to send.
    var waitsForMore = false
    /// The position in the connection's output at which the server has enough of the request to act on it.
    var end = UInt64.max
    /// Whether it has ended. From then on `answer` and `failure` belong to the waiting task.
    var isOver = false
    /// How many connections closed before it could start.
    var moves = 0

    /// Belongs to the owner until the exchange has ended, then to the waiting task.
    var answer = HTTP2Answer()
    /// Why it failed; nil if the server has responded.
    var failure: HTTPError?

    /// What tasks and the owner share.
    struct Mailbox {
        var isCancelled = false
        /// The connection that carries it.
        var connection: Connection?
        var hasEnded = false
        /// The task that waits for the end, or for new data of a stream.
        var reader: UnsafeContinuation<Void, Never>?
        /// Streams only: data that was not read yet.
        var received: [UInt8] = []
        /// Streams only: data to send, and whether that is the end.
        var outgoing: [UInt8] = []
        var isFinished = false
        /// Tasks that wait until there is less to send.
        var writers: [UnsafeContinuation<Void, Never>] = []

        var hasNews: Bool { hasEnded || !received.isEmpty }
    }
    let mailbox = Mutex(Mailbox())
    /// Streams only: how many bytes were read without opening the window again. Belongs to the reading task.
    var unreported = 0

    /// - Parameter body: the whole request; nil if it is written in parts.
    init(_ request: HTTP2Request, body: [UInt8]?, isStream: Bool) {
        self.request = request
        self.isStream = isStream
        isWritten = body == nil
        outgoing = body ?? []
        isFinished = body != nil
        deadline =
            request.deadline.map { monotonicTime().after(ContinuousClock.now.duration(to: $0).nanoseconds) } ?? .max
    }

    /// Whether there is new data or the end.
    var hasNews: Bool { mailbox.withLock { $0.hasNews } }

    /// Waits for the end, or for new data of a stream. Only one task may wait.
    func wait() async {
        await withUnsafeContinuation { continuation in
            let isReady = mailbox.withLock { box in
                if box.hasNews { return true }
                box.reader = continuation
                return false
            }
            if isReady { continuation.resume() }
        }
        // Swift does not tell the thread sanitizer about the order if the resume came before the await.
        mailbox.withLock { _ in }
    }

    /// Whether the deadline has passed. The server was told a later one, so it ends no exchange for it before.
    var isOverdue: Bool { deadline <= monotonicTime() }

    /// Whether the server has ended the exchange because of its deadline. etcd then sends CANCELLED or UNKNOWN.
    var hasServerTimedOut: Bool { (answer.grpcStatus == 1 || answer.grpcStatus == 2) && isOverdue }

    /// Fails an exchange that no connection has.
    func refuse(_ error: HTTPError) {
        failure = error
        var tasks: [UnsafeContinuation<Void, Never>] = []
        tellEnd(&tasks)
        for task in tasks { task.resume() }
    }

    /// Marks the exchange as ended and adds the waiting tasks to `tasks`. Resume them after all locks are released.
    func tellEnd(_ tasks: inout [UnsafeContinuation<Void, Never>]) {
        mailbox.withLock { box in
            box.hasEnded = true
            box.connection = nil
            if let reader = box.reader { tasks.append(reader) }
            box.reader = nil
            if !box.writers.isEmpty {
                tasks += box.writers
                box.writers = []
            }
        }
    }

    /// Cancels the exchange.
    func cancel() {
        let connection = mailbox.withLock { box in
            box.isCancelled = true
            return box.connection
        }
        connection?.submit(.cancel(self))
    }
}

/// Header fields in one buffer.
struct HeadFields {
    /// The lengths of a field. Its value follows its name in the buffer.
    struct Lengths {
        var name: Int
        var value: Int
        /// Whether the field differs in each request, so that it must not fill the header table.
        var isFleeting: Bool
    }

    private(set) var bytes: [UInt8] = []
    private(set) var lengths: [Lengths] = []

    /// Calls `body` with the fields as nghttp2 takes them. They are valid only during the call.
    func withPairs(_ body: (UnsafeMutableBufferPointer<nghttp2_nv>) -> Int32) -> Int32 {
        bytes.withUnsafeBufferPointer { bytes in
            withUnsafeTemporaryAllocation(of: nghttp2_nv.self, capacity: lengths.count) { pairs in
                var name = UnsafeMutablePointer(mutating: bytes.baseAddress)
                for (index, field) in lengths.enumerated() {
                    let value = name?.advanced(by: field.name)
                    let flag = field.isFleeting ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE
                    let pair = nghttp2_nv(
                        name: name, value: value, namelen: field.name, valuelen: field.value,
                        flags: UInt8(flag.rawValue))
                    pairs.initializeElement(at: index, to: pair)
                    name = value?.advanced(by: field.value)
                }
                return body(UnsafeMutableBufferPointer(rebasing: pairs[..<lengths.count]))
            }
        }
    }

    mutating func add(_ name: String, _ value: String, isFleeting: Bool = false) {
        let start = bytes.count
        bytes.append(contentsOf: name.utf8)
        let middle = bytes.count
        bytes.append(contentsOf: value.utf8)
        lengths.append(Lengths(name: middle - start, value: bytes.count - middle, isFleeting: isFleeting))
    }

    mutating func add(_ other: HeadFields) {
        bytes += other.bytes
        lengths += other.lengths
    }

    /// Removes all but the first fields.
    mutating func cut(to count: Int, bytes kept: Int) {
        bytes.removeLast(bytes.count - kept)
        lengths.removeLast(lengths.count - count)
    }
}

/// Writes the headers of requests into a buffer that is reused.
struct RequestHead {
    private(set) var fields = HeadFields()
    /// The part that is the same for every request.
    private let beginning: (count: Int, bytes: Int)
    /// The constant fields after the path.
    private var constant = HeadFields()

    init(_ origin: HTTPOrigin, serverName: String?, userAgent: String) {
        let host = serverName.map { HTTPOrigin(usesTLS: true, host: $0, port: 0).bracketedHost } ?? origin.bracketedHost
        fields.add(":method", "POST")
        fields.add(":scheme", origin.usesTLS ? "https" : "http")
        fields.add(":authority", origin.socketPath == nil ? "\(host):\(origin.port)" : host)
        beginning = (fields.lengths.count, fields.bytes.count)
        constant.add("content-type", "application/grpc")
        constant.add("te", "trailers")
        constant.add("user-agent", userAgent)
    }

    /// Writes the header of a request that has `timeLeft` nanoseconds until its deadline.
    mutating func write(_ request: HTTP2Request, timeLeft: UInt64?) {
        fields.cut(to: beginning.count, bytes: beginning.bytes)
        fields.add(":path", request.path)
        fields.add(constant)
        if let timeLeft { fields.add("grpc-timeout", Self.timeout(timeLeft), isFleeting: true) }
        for (name, value) in request.metadata { fields.add(name, value) }
    }

    /// The value of `grpc-timeout`: up to eight digits and a unit. Rounded up, because the client enforces the
    /// deadline.
    private static func timeout(_ nanoseconds: UInt64) -> String {
        let milliseconds = nanoseconds / 1_000_000 + 1
        return milliseconds < 100_000_000 ? "\(milliseconds)m" : "\(min(milliseconds / 1000 + 1, 99_999_999))S"
    }
}

/// Bytes on their way to a socket. Its memory is freed by ``free()``.
struct ByteQueue {
    private var room = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 15, alignment: 16)
    private var start = 0
    private var stop = 0

    var count: Int { stop - start }
    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: room[start..<stop]) }

    mutating func append(_ bytes: UnsafeRawBufferPointer) {
        fill(bytes.count) {
            $0.copyMemory(from: bytes)
            return bytes.count
        }
    }

    /// Lets `body` write up to `count` bytes at the end. `body` returns how many it wrote.
    mutating func fill(_ count: Int, _ body: (UnsafeMutableRawBufferPointer) -> Int) {
        if stop + count > room.count { makeRoom(count) }
        stop += min(count, max(0, body(UnsafeMutableRawBufferPointer(rebasing: room[stop..<stop + count]))))
    }

    mutating func removeFirst(_ count: Int) {
        start += count
        if start == stop {
            start = 0
            stop = 0
        }
    }

    private mutating func makeRoom(_ count: Int) {
        let old = room
        let held = self.count
        if held + count > room.count {
            room = .allocate(byteCount: max(2 * room.count, held + count), alignment: 16)
        }
        room.copyMemory(from: UnsafeRawBufferPointer(rebasing: old[start..<stop]))
        start = 0
        stop = held
        if old.baseAddress != room.baseAddress { old.deallocate() }
    }

    func free() { room.deallocate() }
}
