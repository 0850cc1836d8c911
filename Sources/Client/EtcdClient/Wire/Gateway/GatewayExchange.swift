import CurlHTTP
import HTTPCommon
import SwiftProtobuf
import Synchronization

/// A bidirectional stream whose requests are sent at the start. The first send opens it, and further ones fail.
final class GatewayExchange<Request: Message, Response: RPCResponse>: Sendable {
    private enum State {
        case idle, opening
        case open(HTTPStream)
        case over
    }

    private let transport: GatewayTransport
    private let method: RPCMethod<Request, Response>
    private let call: RPCCall
    private let state = Mutex(State.idle)
    /// Provides the reader once the stream is open.
    private let opened: AsyncStream<GatewayStreamReader>
    private let opening: AsyncStream<GatewayStreamReader>.Continuation
    private let reader = Mutex<GatewayStreamReader?>(nil)

    init(_ transport: GatewayTransport, _ method: RPCMethod<Request, Response>, _ call: RPCCall) {
        self.transport = transport
        self.method = method
        self.call = call
        (opened, opening) = AsyncStream.makeStream()
    }

    var requests: RPCRequests<Request> {
        RPCRequests(
            send: { (requests: [Request]) async throws(RPCError) in try await self.send(requests) }, finish: {})
    }

    var responses: RPCResponses<Response> { RPCResponses { () async throws(RPCError) in try await self.next() } }

    /// Ends the stream immediately.
    func cancel() {
        let stream = state.withLock { state -> HTTPStream? in
            defer { state = .over }
            if case .open(let stream) = state { return stream }
            return nil
        }
        stream?.cancel()
        opening.finish()
    }

    private func send(_ requests: [Request]) async throws(RPCError) {
        let isFirst = state.withLock { state in
            guard case .idle = state else { return false }
            state = .opening
            return true
        }
        guard isFirst else { throw .takesNoMore }
        var text: [UInt8] = []
        for request in requests {
            if !text.isEmpty { text.append(UInt8(ascii: "\n")) }
            text += try GatewayCoding.encode(request, limit: call.maxSendBytes)
        }
        let stream = try await transport.open(method, text, call)
        let isWanted = state.withLock { state in
            guard case .opening = state else { return false }
            state = .open(stream)
            return true
        }
        guard isWanted else { return stream.cancel() }
        opening.yield(GatewayStreamReader(stream, limit: GatewayCoding.receiveLimit(call.maxReceiveBytes)))
    }

    private func next() async throws(RPCError) -> Response? {
        if let reader = reader.withLock({ $0 }) { return try await reader.next() }
        var openings = opened.makeAsyncIterator()
        guard let reader = await openings.next() else { throw .leftBeforeOpen }
        self.reader.withLock { $0 = reader }
        return try await reader.next()
    }
}

extension RPCError {
    fileprivate static let takesNoMore = RPCError(
        .unimplemented, "the JSON gateway accepts only one request on a stream", outcome: .notSent)
    fileprivate static let leftBeforeOpen = RPCError(.cancelled, "the call was cancelled", outcome: .notSent)
}

/// A bidirectional stream in which each request has its own response, with one call for each.
///
/// After a server has started to respond, it may ignore further requests in the same body.
final class GatewayExchanges<Request: Message, Response: RPCResponse>: Sendable {
    private let transport: GatewayTransport
    private let method: RPCMethod<Request, Response>
    private let call: RPCCall
    private let answers: AsyncStream<Response>
    private let answered: AsyncStream<Response>.Continuation

    init(_ transport: GatewayTransport, _ method: RPCMethod<Request, Response>, _ call: RPCCall) {
        self.transport = transport
        self.method = method
        self.call = call
        (answers, answered) = AsyncStream.makeStream()
    }

    /// How many calls are made concurrently.
    private static var width: Int { 16 }

    var requests: RPCRequests<Request> {
        RPCRequests(
            send: { (requests: [Request]) async throws(RPCError) in try await self.send(requests) },
            finish: { self.answered.finish() })
    }

    var responses: RPCResponses<Response> {
        RPCResponses { () async throws(RPCError) in
            var answers = self.answers.makeAsyncIterator()
            let answer = await answers.next()
            if answer == nil, Task.isCancelled { throw .cancelledExchange }
            return answer
        }
    }

    private func send(_ requests: [Request]) async throws(RPCError) {
        let failure = await withTaskGroup(of: RPCError?.self) { group -> RPCError? in
            var waiting = requests[...]
            for request in waiting.prefix(Self.width) { group.addTask { await self.exchange(request) } }
            waiting = waiting.dropFirst(Self.width)
            while let failure = await group.next() {
                if let failure {
                    group.cancelAll()
                    return failure
                }
                if let request = waiting.popFirst() { group.addTask { await self.exchange(request) } }
            }
            return nil
        }
        if let failure { throw failure }
    }

    /// Sends one request and receives its response.
    private func exchange(_ request: Request) async -> RPCError? {
        do throws(RPCError) {
            let text = try GatewayCoding.encode(request, limit: call.maxSendBytes)
            let response = try await transport.collect(method, text, call)
            try GatewayAnswer.check(response.head, body: response.body)
            var lines = GatewayLines(limit: response.body.count)
            lines.append(response.body)
            while let line = try lines.next() { answered.yield(try Response(line: line)) }
            if let rest = lines.takeRest() { answered.yield(try Response(line: rest)) }
            return nil
        } catch {
            return error
        }
    }
}

extension RPCError {
    fileprivate static let cancelledExchange = RPCError(.cancelled, "the call was cancelled", outcome: .unknown)
}

/// Splits the data of a stream into messages. Only one task at a time may read.
final class GatewayStreamReader: Sendable {
    private let stream: HTTPStream
    private let lines: Mutex<GatewayLines>

    init(_ stream: HTTPStream, limit: Int) {
        self.stream = stream
        lines = Mutex(GatewayLines(limit: limit))
    }

    /// The next message; nil if the server ended the stream successfully.
    func next<Response: RPCResponse>() async throws(RPCError) -> Response? {
        while true {
            let line = try lines.withLock { lines throws(RPCError) in try lines.next() }
            if let line { return try Response(line: line) }
            guard let bytes = try await receive() else { return try await end() }
            guard let head = stream.head, head.status == 200, head.isJSON else { throw try await refusal(bytes) }
            lines.withLock { $0.append(bytes) }
        }
    }

    private func receive() async throws(RPCError) -> [UInt8]? {
        do throws(HTTPError) {
            return try await stream.next()
        } catch {
            throw RPCError(error)
        }
    }

    /// At the end of the body, the last line may have no line break.
    private func end<Response: RPCResponse>() async throws(RPCError) -> Response? {
        guard let head = stream.head else { throw .noStatus }
        try GatewayAnswer.check(head, body: [])
        guard let rest = lines.withLock({ $0.takeRest() }) else { return nil }
        return try Response(line: rest)
    }

    /// The error for a response that is not a stream.
    private func refusal(_ bytes: [UInt8]) async throws(RPCError) -> RPCError {
        var body = bytes
        while body.count < GatewayAnswer.refusalLimit, let more = try await receive() { body += more }
        guard let head = stream.head else { return .noStatus }
        return GatewayAnswer.refusal(head, body: body)
    }
}

/// Splits the data of a stream into lines.
struct GatewayLines {
    private let limit: Int
    private var bytes: [UInt8] = []
    private var start = 0
    /// There is no line break between `start` and here.
    private var scanned = 0

    init(limit: Int) { self.limit = limit }

    mutating func append(_ more: [UInt8]) {
        if start == bytes.count {
            bytes = more
            scanned = 0
        } else {
            bytes.removeFirst(start)
            bytes += more
            scanned -= start
        }
        start = 0
    }

    /// The next complete line that is not empty, without its line break.
    mutating func next() throws(RPCError) -> [UInt8]? {
        while let end = bytes[scanned...].firstIndex(of: UInt8(ascii: "\n")) {
            let line = bytes[start..<end]
            start = end + 1
            scanned = start
            guard line.count <= limit else { throw .responseTooLarge(line.count, limit: limit) }
            if line.contains(where: { $0 > UInt8(ascii: " ") }) { return Array(line) }
        }
        scanned = bytes.count
        guard bytes.count - start <= limit else { throw .responseTooLarge(bytes.count - start, limit: limit) }
        return nil
    }

    /// The rest at the end of the stream; nil if there is none.
    mutating func takeRest() -> [UInt8]? {
        let rest = bytes[start...]
        bytes = []
        start = 0
        scanned = 0
        return rest.contains { $0 > UInt8(ascii: " ") } ? Array(rest) : nil
    }
}
