import Glibc
package import HTTPCommon
import Synchronization

/// A stream of requests and responses.
///
/// Cancelling a task that waits for the stream ends the stream.
package struct HTTP2Stream: Sendable {
    let exchange: Exchange

    /// How many unsent bytes there may be before ``send(_:)`` waits.
    private static let sendLimit = 256 << 10

    /// The bytes that have arrived since the last call; nil at the end. Then ``answer`` has the status. Only one task
    /// may wait.
    package func next() async throws(HTTPError) -> [UInt8]? {
        if !exchange.hasNews { await waitForNews() }
        var bytes: [UInt8] = []
        let connection = exchange.mailbox.withLock { box in
            swap(&bytes, &box.received)
            return box.connection
        }
        guard !bytes.isEmpty else {
            if let failure = exchange.failure { throw failure }
            return nil
        }
        exchange.unreported += bytes.count
        if exchange.unreported > Connection.streamWindow / 4 {
            connection?.submit(.taken(exchange, exchange.unreported))
            exchange.unreported = 0
        }
        return bytes
    }

    private func waitForNews() async {
        await withTaskCancellationHandler {
            await exchange.wait()
        } onCancel: {
            cancel()
        }
    }

    /// The response without its body. Valid after ``next()`` has returned nil.
    package var answer: HTTP2Answer { exchange.answer }

    /// Sends bytes, and waits while too many are unsent. Returns false if the server has ended the stream. Then
    /// ``answer`` has the status.
    package func send(_ bytes: [UInt8]) async throws(HTTPError) -> Bool {
        let (hasEnded, isFinished, mustWait, connection) = exchange.mailbox.withLock { box in
            if !box.hasEnded && !box.isFinished { box.outgoing += bytes }
            return (box.hasEnded, box.isFinished, box.outgoing.count > Self.sendLimit, box.connection)
        }
        if hasEnded { return try checkEnd() }
        if isFinished { throw .finished }
        connection?.submit(.more(exchange))
        if mustWait { await waitForRoom() }
        return exchange.mailbox.withLock { $0.hasEnded } ? try checkEnd() : true
    }

    private func checkEnd() throws(HTTPError) -> Bool {
        if let failure = exchange.failure { throw failure }
        return false
    }

    private func waitForRoom() async {
        await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                let hasRoom = exchange.mailbox.withLock { box in
                    if box.hasEnded || box.outgoing.count <= Self.sendLimit { return true }
                    box.writers.append(continuation)
                    return false
                }
                if hasRoom { continuation.resume() }
            }
        } onCancel: {
            cancel()
        }
    }

    /// Ends the request. The server can still respond.
    package func finish() {
        let connection = exchange.mailbox.withLock { box in
            box.isFinished = true
            return box.connection
        }
        connection?.submit(.more(exchange))
    }

    /// Ends the stream immediately.
    package func cancel() { exchange.cancel() }
}

extension HTTPError {
    package static let finished = HTTPError(.cancelled, "the stream accepts no more requests", sent: .unknown)
}

/// A server's response to a gRPC request.
package struct HTTP2Answer: Sendable {
    /// The HTTP status; 0 if no header arrived.
    package fileprivate(set) var status = 0
    /// Whether status and content type are those of gRPC.
    package fileprivate(set) var isGRPC = false
    /// The content type of a body that is not gRPC.
    package fileprivate(set) var contentType: String?
    /// Whether there is a `grpc-status` field, valid or not.
    package fileprivate(set) var hasStatus = false
    /// The number in `grpc-status`; nil if missing or invalid.
    package fileprivate(set) var grpcStatus: Int?
    /// `grpc-message`, still percent-encoded.
    package fileprivate(set) var grpcMessage: [UInt8] = []
    /// The body. For a gRPC stream use ``HTTP2Stream/next()``.
    package fileprivate(set) var body: [UInt8] = []
    /// False if reading stopped early: the rest of the body and the trailers are missing.
    package fileprivate(set) var isWhole = true
    /// The size of all header fields.
    private var headSize = 0

    /// How much of a body is kept that is not gRPC.
    private static let pageLimit = 4096
    /// The largest total size of header fields.
    private static let headLimit = 64 << 10
    private static let prefixLength = 5
}

extension HTTP2Answer {
    /// Adds a header or trailer field. Returns false if they are too large.
    mutating func take(_ name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>) -> Bool {
        headSize += name.count + value.count
        // The length rules out nearly all other fields without a comparison.
        switch name.count {
        case 7 where name.isSame(":status"):
            // A second status replaces an informational response (1xx).
            status = value.number ?? 0
            isGRPC = false
            contentType = nil
            hasStatus = false
            grpcStatus = nil
        case 11 where name.isSame("grpc-status"):
            hasStatus = true
            grpcStatus = value.number
        case 12 where name.isSame("grpc-message"): grpcMessage = Array(value)
        case 12 where name.isSame("content-type"):
            isGRPC = status == 200 && value.isTypeOfGRPC
            if !isGRPC { contentType = String(decoding: value, as: UTF8.self) }
        default: break
        }
        return headSize <= Self.headLimit
    }

    /// Adds a part of the body. Returns false if no more is needed.
    mutating func take(_ piece: UnsafeBufferPointer<UInt8>, limit: Int) -> Bool {
        if body.isEmpty, piece.count >= Self.prefixLength {
            // The prefix has the length, so the buffer is allocated once.
            let length = Self.length(piece)
            if length <= limit { body.reserveCapacity(min(length, 1 << 26) + Self.prefixLength) }
        }
        body.append(contentsOf: piece)
        isWhole = isGRPC ? mayGoOn(limit: limit) : body.count < Self.pageLimit
        return isWhole
    }

    /// Whether the body can still be one message within the limit.
    private func mayGoOn(limit: Int) -> Bool {
        guard body.count >= Self.prefixLength else { return true }
        let length = body.withUnsafeBufferPointer { Self.length($0) }
        return body[0] == 0 && length <= limit && body.count <= length + Self.prefixLength
    }

    private static func length(_ prefix: UnsafeBufferPointer<UInt8>) -> Int {
        Int(prefix[1]) << 24 | Int(prefix[2]) << 16 | Int(prefix[3]) << 8 | Int(prefix[4])
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// Whether these are the bytes of `text`, which must have the same length.
    fileprivate func isSame(_ text: StaticString) -> Bool {
        guard let baseAddress else { return text.utf8CodeUnitCount == 0 }
        return memcmp(baseAddress, text.utf8Start, text.utf8CodeUnitCount) == 0
    }

    fileprivate var isTypeOfGRPC: Bool {
        guard count >= 16, UnsafeBufferPointer(rebasing: self[..<16]).isSame("application/grpc") else { return false }
        return count == 16 || self[16] == UInt8(ascii: "+") || self[16] == UInt8(ascii: ";")
    }

    /// The decimal number; nil if it is not one.
    fileprivate var number: Int? {
        if count == 1, let digit = first, (48...57).contains(digit) { return Int(digit) - 48 }
        return Int(String(decoding: self, as: UTF8.self))
    }
}
