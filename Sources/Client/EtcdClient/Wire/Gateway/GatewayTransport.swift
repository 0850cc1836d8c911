import CurlHTTP
package import HTTPCommon
package import SwiftProtobuf
import Synchronization

/// etcd's JSON gateway over HTTP/1.1, for servers behind proxies that do not support gRPC.
///
/// In a stream, the server responds only after the request has ended, so all requests must be sent at the start; see
/// ``RPCTransport/takesLaterRequests``.
package final class GatewayTransport: RPCTransport {
    let client: HTTPClient
    let prefixes = GatewayPrefixes()
    private let userAgent: String
    private let answering: AnsweringServers
    /// When a connection to each server was last found silent.
    private let doubts = Mutex<[EtcdEndpoint: ContinuousClock.Instant]>([:])

    package init(_ settings: ClientSettings = ClientSettings(EtcdConfiguration())) {
        var http = HTTPClientConfiguration(settings)
        http.connectionsPerOrigin = Self.connectionsPerOrigin
        client = HTTPClient(http)
        userAgent = settings.userAgent
        answering = AnsweringServers(timeout: settings.connectTimeout)
    }

    /// HTTP/1.1 carries one call at a time per connection; further calls wait for a free one.
    private static let connectionsPerOrigin = 64

    package var takesLaterRequests: Bool { false }

    /// Ends every call, closes every connection, and waits for that. Later calls fail immediately with
    /// ``RPCError/isClosed`` set.
    package func shutdown() { client.shutdown() }

    package func unary<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ request: Request, _ call: RPCCall
    ) async throws(RPCError) -> Response {
        let response = try await collect(method, try GatewayCoding.encode(request, limit: call.maxSendBytes), call)
        return try GatewayAnswer.message(of: response)
    }

    package func ping(_ call: RPCCall) async throws(RPCError) {
        _ = try await Call<Bool, MemberListResponse>.memberList.send(self, false, call)
    }

    package func forgetConnections(to endpoint: EtcdEndpoint) { doubts.withLock { $0[endpoint] = .now } }

    /// The response to a unary call.
    func collect<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ body: [UInt8], _ call: RPCCall
    ) async throws(RPCError) -> HTTPResponse {
        let prefix = prefixes.prefix(of: call.endpoint)
        let response = try await send(method, body, call, below: prefix)
        guard GatewayAnswer.isUnknownPath(response.head, body: response.body) else {
            prefixes.note(prefix, of: call.endpoint)
            return response
        }
        // The server did not execute the call, so trying another path does not repeat it.
        guard let other = await findPrefix(call), other != prefix else { throw .notOffered(method.name) }
        let second = try await send(method, body, call, below: other)
        guard !GatewayAnswer.isUnknownPath(second.head, body: second.body) else { throw .notOffered(method.name) }
        return second
    }

    private func send<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ body: [UInt8], _ call: RPCCall, below prefix: GatewayPrefix
    ) async throws(RPCError) -> HTTPResponse {
        var request = try httpRequest(method, call, below: prefix, connection: .shared)
        request.maxBodyBytes = GatewayCoding.receiveLimit(call.maxReceiveBytes)
        request.inspect = { head, body in GatewayAnswer.inspect(head, body) }
        try await answering.expectAnswer(to: call) { [request] (asked) async throws(HTTPError) in
            var question = request
            question.path = GatewayPath.status(below: prefix)
            question.deadline = asked.deadline
            return try await client.send(question, body: Array("{}".utf8))
        }
        let start = ContinuousClock.now
        do throws(HTTPError) {
            let response = try await client.send(request, body: body)
            answering.note(call.endpoint)
            return response
        } catch {
            answering.note(call.endpoint, error)
            if error.showsAnswer == false, start + .seconds(1) < .now { forgetConnections(to: call.endpoint) }
            throw RPCError(error)
        }
    }

    /// The request header of a call.
    func httpRequest<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ call: RPCCall, below prefix: GatewayPrefix,
        connection: HTTPConnectionUse
    ) throws(RPCError) -> HTTPRequest {
        guard let path = GatewayPath.path(of: method.name, below: prefix) else { throw .notOffered(method.name) }
        var request = HTTPRequest(
            .post, HTTPOrigin(call.endpoint), path, fields: GatewayHeaders.fields(call, userAgent: userAgent),
            connection: connection, deadline: call.deadline)
        request.oldestConnection = doubts.withLock { $0[call.endpoint] }
        return request
    }

    /// The prefix for the server's version; nil if the version cannot be read.
    func findPrefix(_ call: RPCCall) async -> GatewayPrefix? {
        // A proxy may block this page; calls must not wait for it.
        let limit = ContinuousClock.now + .seconds(2)
        let request = HTTPRequest(
            .get, HTTPOrigin(call.endpoint), "/version", fields: GatewayHeaders.fields(call, userAgent: userAgent),
            connection: .shared, deadline: min(call.deadline ?? limit, limit),
            maxBodyBytes: GatewayAnswer.refusalLimit)
        guard let page = try? await client.send(request), page.head.status == 200,
            let version = ServerVersionPage.serverVersion(page.body)
        else { return nil }
        let prefix = GatewayPrefix(serverVersion: version)
        if let prefix { prefixes.note(prefix, of: call.endpoint) }
        return prefix
    }
}

extension GatewayTransport: PageReader {
    package func page(_ path: String, _ call: RPCCall) async throws(RPCError) -> (status: Int, body: [UInt8]) {
        try await client.page(path, call, userAgent: userAgent)
    }
}

extension GatewayTransport {
    package func serverStream<Request: Message, Response: RPCResponse, Result: Sendable>(
        _ method: RPCMethod<Request, Response>, _ request: Request, _ call: RPCCall,
        _ body: (RPCResponses<Response>) async throws -> Result
    ) async throws -> Result {
        let text = try GatewayCoding.encode(request, limit: call.maxSendBytes)
        let stream = try await open(method, text, call)
        defer { stream.cancel() }
        let reader = GatewayStreamReader(stream, limit: GatewayCoding.receiveLimit(call.maxReceiveBytes))
        return try await withTaskCancellationHandler {
            try await body(RPCResponses { () throws(RPCError) in try await reader.next() })
        } onCancel: {
            stream.cancel()
        }
    }

    package func bidirectional<Request: Message, Response: RPCResponse, Result: Sendable>(
        _ method: RPCMethod<Request, Response>, _ call: RPCCall,
        _ body: (RPCRequests<Request>, RPCResponses<Response>) async throws -> Result
    ) async throws -> Result {
        if method.answersEach {
            let exchange = GatewayExchanges(self, method, call)
            return try await body(exchange.requests, exchange.responses)
        }
        let exchange = GatewayExchange(self, method, call)
        defer { exchange.cancel() }
        return try await withTaskCancellationHandler {
            try await body(exchange.requests, exchange.responses)
        } onCancel: {
            exchange.cancel()
        }
    }

    /// Starts a stream with a complete request.
    func open<Request: Message, Response: RPCResponse>(
        _ method: RPCMethod<Request, Response>, _ text: [UInt8], _ call: RPCCall
    ) async throws(RPCError) -> HTTPStream {
        if !prefixes.isSure(of: call.endpoint) { _ = await findPrefix(call) }
        let prefix = prefixes.prefix(of: call.endpoint)
        var request = try httpRequest(method, call, below: prefix, connection: .own)
        // A kept connection may lead to the member that has just ended a stream.
        request.needsNewConnection = call.takesAnyMember
        do throws(HTTPError) {
            return try client.open(request, body: text)
        } catch {
            throw RPCError(error)
        }
    }
}

/// The servers that have responded to this client and have not failed since. Only the JSON gateway needs this.
///
/// The system accepts connections for a process that is stopped, and an HTTP/1.1 request is sent right away. A change
/// could then be applied much later, or never. So a server that is not known to respond first gets a request that
/// changes nothing. If that fails, the change was not sent and can go to another server. gRPC waits for the server's
/// SETTINGS instead.
package final class AnsweringServers: Sendable {
    private let servers = Mutex<Set<EtcdEndpoint>>([])
    /// How long a connected server may take to respond.
    private let timeout: Duration

    package init(timeout: Duration) { self.timeout = timeout }

    package func contains(_ server: EtcdEndpoint) -> Bool { servers.withLock { $0.contains(server) } }

    /// Updates the state of the server after an exchange.
    package func note(_ server: EtcdEndpoint, _ failure: HTTPError? = nil) {
        guard let answers = failure.map(\.showsAnswer) ?? true else { return }
        servers.withLock { servers in
            if answers { servers.insert(server) } else { servers.remove(server) }
        }
    }

    /// Returns immediately if the call changes nothing, otherwise once the server is known to respond.
    ///
    /// - Parameter question: sends the server a request that changes nothing, with the limits of the given call.
    func expectAnswer(
        to call: RPCCall, asking question: (RPCCall) async throws(HTTPError) -> HTTPResponse
    ) async throws(RPCError) {
        guard call.isChange, !contains(call.endpoint) else { return }
        let limit = ContinuousClock.now + timeout
        var asked = call
        asked.deadline = min(call.deadline ?? limit, limit)
        do throws(HTTPError) {
            _ = try await question(asked)
            note(call.endpoint)
        } catch {
            note(call.endpoint, error)
            if error.showsAnswer == true { return }
            let isSilent = error.code == .deadlineExceeded && call.deadline.map { $0 > limit } ?? true
            var failure = isSilent ? .silentServer : RPCError(error)
            failure.outcome = .notSent
            throw failure
        }
    }
}

extension HTTPError {
    /// Whether the server has responded in any way; nil if the exchange failed on this side.
    fileprivate var showsAnswer: Bool? {
        switch code {
        case .malformed, .tooLarge, .noAnswer: true
        case .deadlineExceeded, .unreachable, .tls, .tlsCut, .connectionLost, .silent: false
        // It may have been cancelled because there was no response.
        case .cancelled: sent == .nothing ? nil : false
        case .closed, .invalidRequest, .resources, .tlsFile: nil
        }
    }
}

extension RPCError {
    fileprivate static let silentServer = RPCError(
        .unavailable, "the server accepts connections but does not respond", outcome: .notSent)
}
