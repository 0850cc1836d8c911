import HTTPCommon
import Synchronization

/// A request, and its response while it arrives.
final class Exchange: @unchecked Sendable {
    typealias Reader = CheckedContinuation<Result<[UInt8]?, HTTPError>, Never>

    let request: HTTPRequest

    // Only for the engine's thread.
    /// The current transfer, if there is one.
    var handle: EasyHandle?
    /// How many transfers it has had.
    var attempts = 0
    /// When the server last sent something, or the exchange started.
    var lastHeard = ContinuousClock.now
    var parser = HeadParser()
    private let body: [UInt8]
    private var handedOver = 0

    /// The engine that asked with this exchange whether the server responds; nil for all others.
    private let asker: Engine?
    private let bufferBytes: Int
    private let response = Mutex(Response())

    /// What has arrived and was not read yet.
    private struct Response {
        var head: HTTPResponseHead?
        var unread: [UInt8] = []
        /// Whether libcurl waits until the reader has taken the unread bytes.
        var isPaused = false
        /// Set when the exchange has ended; data that arrived before can still be read.
        var end: Result<[UInt8]?, HTTPError>?
        var reader: Reader?

        /// The unread bytes or the end; nil if the reader must wait.
        mutating func take() -> Result<[UInt8]?, HTTPError>? {
            guard !unread.isEmpty else { return end }
            defer { unread = [] }
            return .success(unread)
        }
    }

    init(_ request: HTTPRequest, body: [UInt8] = [], bufferBytes: Int = 0, asker: Engine? = nil) {
        self.request = request
        self.body = body
        self.bufferBytes = bufferBytes
        self.asker = asker
    }

    /// Whether it only asks if the server responds.
    var isProbe: Bool { asker != nil }

    // MARK: The request

    var bodySize: Int { body.count }
    /// Whether libcurl has received any byte of the body.
    var hasHandedOverBody: Bool { handedOver > 0 }
    /// What can have been sent: nothing if libcurl has received no byte of the body, because a server acts only on a
    /// complete body.
    var sent: HTTPError.Sent { hasHandedOverBody || (handle != nil && bodySize == 0) ? .unknown : .nothing }

    /// Provides the next part of the request's body; returns its length.
    func provide(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(buffer.count, body.count - handedOver)
        unsafe body.withUnsafeBytes { source in
            unsafe buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: source[handedOver..<handedOver + count]))
        }
        handedOver += count
        return count
    }

    // MARK: The response

    /// The header has arrived, and is in the parser.
    func receiveHead() {
        let head = parser.head
        response.withLock { $0.head = head }
    }

    /// Adds a part of the body; returns false if it must be offered again after the reader has taken some.
    func receive(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var isTaken = true
        update { response in
            if response.unread.isEmpty || response.unread.count + bytes.count <= bufferBytes {
                unsafe response.unread.append(contentsOf: bytes)
            } else {
                isTaken = false
                response.isPaused = true
            }
        }
        return isTaken
    }

    /// Ends the exchange, either with a failure or because the response is complete.
    func end(_ failure: HTTPError?) {
        let hasHead = parser.head != nil
        update { $0.end = failure.map { .failure($0) } ?? (hasHead ? .success(nil) : .failure(.noHead)) }
        // Anything but silence shows that the server responds.
        asker?.submit(.probed(request.origin, answered: hasHead || failure?.code != .deadlineExceeded))
    }

    /// Changes the response, and resumes the reader if there is something to read.
    private func update(_ change: (inout Response) -> Void) {
        let due = response.withLock { response -> (reader: Reader, result: Result<[UInt8]?, HTTPError>)? in
            change(&response)
            guard let reader = response.reader, let result = response.take() else { return nil }
            response.reader = nil
            return (reader, result)
        }
        due?.reader.resume(returning: due?.result ?? .success(nil))
    }

    // MARK: The reader, on any thread

    var head: HTTPResponseHead? { response.withLock { $0.head } }
    var hasEnded: Bool { response.withLock { $0.end != nil } }

    /// Passes the next bytes to the reader, as soon as there are any.
    func read(_ reader: Reader, _ engine: Engine) {
        var wasPaused = false
        update { response in
            response.reader = reader
            wasPaused = response.isPaused
            response.isPaused = false
        }
        if wasPaused { engine.submit(.resumeReceiving(self)) }
    }
}
