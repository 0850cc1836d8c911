import CurlHTTP
import HTTP2Wire
import HTTPCommon
package import SwiftProtobuf

/// gRPC over HTTP/2.
///
/// Calls and streams to one endpoint share a connection. A reader that stops blocks only its own stream.
package final class GRPCTransport: RPCTransport {
    private let client: HTTP2Client
    /// For HTTP pages, which are read over HTTP/1.1. Loads libcurl when it is first used.
    private let pages: HTTPClient
    private let userAgent: String

    package init(_ settings: ClientSettings = ClientSettings(EtcdConfiguration())) {
        client = HTTP2Client(HTTP2Configuration(settings))
        pages = HTTPClient(HTTPClientConfiguration(settings))
        userAgent = settings.userAgent
    }

    /// Loads the library that the first call with TLS needs.
    package static func prepare() { try? TLSLibrary.load() }

    /// Ends every call, closes every connection, and waits for that. Later calls fail immediately with
    /// ``RPCError/isClosed`` set.
    package func shutdown() {
        client.shutdown()
        pages.shutdown()
    }

    package func unary<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ request: Request, _ call: RPCCall
    ) async throws(RPCError) -> Response {
        let body = try GRPCFrame.encode(request, limit: call.maxSendBytes)
        let answer: HTTP2Answer
        do throws(HTTPError) {
            answer = try await client.send(HTTP2Request(method.path, call), body: body)
        } catch {
            throw RPCError(error)
        }
        return try GRPCAnswer.message(of: answer, limit: call.maxReceiveBytes)
    }

    package func serverStream<Request: Message, Response: RPCResponse, Result: Sendable>(
        _ method: RPCMethod<Request, Response>, _ request: Request, _ call: RPCCall,
        _ body: (RPCResponses<Response>) async throws -> Result
    ) async throws -> Result {
        let frame = try GRPCFrame.encode(request, limit: call.maxSendBytes)
        return try await withStream(method.path, call, sending: frame) { stream in
            try await body(responses(of: stream, call))
        }
    }

    package func bidirectional<Request: Message, Response: RPCResponse, Result: Sendable>(
        _ method: RPCMethod<Request, Response>, _ call: RPCCall,
        _ body: (RPCRequests<Request>, RPCResponses<Response>) async throws -> Result
    ) async throws -> Result {
        let limit = call.maxSendBytes
        return try await withStream(method.path, call) { stream in
            let requests = RPCRequests<Request>(
                send: { requests throws(RPCError) in
                    var frames: [UInt8] = []
                    for request in requests { frames += try GRPCFrame.encode(request, limit: limit) }
                    try await send(frames, into: stream)
                }, finish: { stream.finish() })
            return try await body(requests, responses(of: stream, call))
        }
    }

    /// Tells whether a server serves, now and after each change, until the connection ends (`grpc.health.v1`).
    func watchHealth(_ call: RPCCall, _ isServing: (Bool) -> Void) async throws {
        // These two messages have the same bytes as those of the protocol. 2 is NOT_SERVING.
        let frame = try GRPCFrame.encode(Google_Protobuf_Empty(), limit: call.maxSendBytes)
        try await withStream("/grpc.health.v1.Health/Watch", call, sending: frame, isDispensable: true) { stream in
            let states: RPCResponses<Google_Protobuf_Int32Value> = responses(of: stream, call)
            while let state = try await states.next() { isServing(state.value != 2) }
        }
    }

    package func note(endpointCount: Int) { client.note(hasOtherOrigins: endpointCount > 1) }

    package func forgetConnections(to endpoint: EtcdEndpoint) { client.retireConnections(to: HTTPOrigin(endpoint)) }

    package func ping(_ call: RPCCall) async throws(RPCError) {
        let check = RPCMethod<Google_Protobuf_Empty, Google_Protobuf_Int32Value>(
            service: "grpc.health.v1.Health", name: "Check")
        _ = try await unary(check, Google_Protobuf_Empty(), call)
    }

    /// Opens a stream until `body` returns or its task is cancelled.
    private func withStream<Result: Sendable>(
        _ path: String, _ call: RPCCall, sending frame: [UInt8]? = nil, isDispensable: Bool = false,
        _ body: (HTTP2Stream) async throws -> Result
    ) async throws -> Result {
        var request = HTTP2Request(path, call)
        request.isDispensable = isDispensable
        let stream: HTTP2Stream
        do throws(HTTPError) {
            stream = try client.open(request, body: frame)
        } catch {
            throw RPCError(error)
        }
        defer { stream.cancel() }
        return try await withTaskCancellationHandler {
            try await body(stream)
        } onCancel: {
            stream.cancel()
        }
    }

    private func responses<Response: RPCResponse>(of stream: HTTP2Stream, _ call: RPCCall) -> RPCResponses<Response> {
        let reader = GRPCStreamReader(stream, limit: call.maxReceiveBytes)
        return RPCResponses(next: { () throws(RPCError) in try await reader.next() }, ready: { reader.ready() })
    }
}

extension Google_Protobuf_Int32Value: RPCResponse {}

/// Sends frames. If the server has ended the stream, throws its status.
private func send(_ frames: [UInt8], into stream: HTTP2Stream) async throws(RPCError) {
    let isOpen: Bool
    do throws(HTTPError) {
        isOpen = try await stream.send(frames)
    } catch {
        throw RPCError(error)
    }
    if isOpen { return }
    try GRPCAnswer.checkStatus(stream.answer)
    throw RPCError(HTTPError.finished)
}

extension GRPCTransport: PageReader {
    package func page(_ path: String, _ call: RPCCall) async throws(RPCError) -> (status: Int, body: [UInt8]) {
        try await pages.page(path, call, userAgent: userAgent)
    }
}

extension HTTP2Request {
    fileprivate init(_ path: String, _ call: RPCCall) {
        self.init(
            HTTPOrigin(call.endpoint), path, metadata: call.metadata, deadline: call.deadline,
            maxMessageBytes: call.maxReceiveBytes)
        takesAnyServer = call.takesAnyMember
        tie = call.tie
    }
}
