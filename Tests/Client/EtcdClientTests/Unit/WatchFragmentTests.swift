import EtcdClient
import EtcdProtos
import SwiftProtobuf
import Synchronization
import Testing

/// Creates watches at revision 7, and sends one change. Its first streams end with an error instead.
private final class LimitedServer: EtcdTransport {
    private let failures: Int
    private let message: String
    private let seen = Mutex<[Etcdserverpb_WatchCreateRequest]>([])

    init(failures: Int = 0, _ message: String = "") {
        self.failures = failures
        self.message = message
    }

    var requests: [Etcdserverpb_WatchCreateRequest] { seen.withLock { $0 } }

    func unary(_ call: EtcdTransportCall, _ request: [UInt8]) async throws -> [UInt8] {
        throw EtcdTransportError.unknownMethod(call)
    }

    func stream(
        _ call: EtcdTransportCall, _ requests: AsyncStream<[UInt8]>,
        _ respond: @escaping @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        for await bytes in requests {
            let command = try Etcdserverpb_WatchRequest(serializedBytes: bytes).requestUnion
            guard case .createRequest(let request) = command else { continue }
            seen.withLock { $0.append(request) }
            try await respond(WatchStreamResponse(header: ResponseHeader(revision: 7), isCreated: true).serialized)
            guard self.requests.count > failures else { throw EtcdTransportError.server(.resourceExhausted, message) }
            let pair = KeyValue(key: [1], value: [], createRevision: 8, modRevision: 8, version: 1, lease: 0)
            let events = [WatchEvent(kind: .put, keyValue: pair)]
            try await respond(WatchStreamResponse(header: ResponseHeader(revision: 8), events: events).serialized)
        }
    }

    /// The revision of the first update of a watch.
    func firstRevision() async throws -> Int64 {
        try await withEtcdClient(EtcdConfiguration(endpoints: ["http://a:2379"]), over: self) { client in
            try await client.watch(WatchRequest(.all)) { try await $0.next().revision }
        }
    }
}

@Suite("When a watch asks for fragments")
struct WatchFragmentTests {
    private static let ofServer = "grpc: trying to send message larger than max (9 vs. 8)"
    private static let ofProxy = "grpc: received message larger than max (9 vs. 8)"

    @Test("A watch asks for no fragments by default")
    func byDefault() async throws {
        let server = LimitedServer()
        #expect(try await server.firstRevision() == 8)
        #expect(server.requests.map(\.fragment) == [false])
    }

    @Test("After a response that was too large, it goes on with fragments", arguments: [ofServer, ofProxy])
    func afterLargeResponse(message: String) async throws {
        let server = LimitedServer(failures: 1, message)
        #expect(try await server.firstRevision() == 8)
        #expect(server.requests.map(\.fragment) == [false, true])
        #expect(server.requests.map(\.startRevision) == [0, 8])
    }

    @Test("It asks again if the server ignores the request for fragments once")
    func ignoredOnce() async throws {
        let server = LimitedServer(failures: 2, Self.ofServer)
        #expect(try await server.firstRevision() == 8)
        #expect(server.requests.map(\.startRevision) == [0, 8, 8])
    }

    @Test("It ends if the fragments are too large as well")
    func tooLargeAgain() async {
        let server = LimitedServer(failures: .max, Self.ofServer)
        let error = await #expect(throws: EtcdError.self) { try await server.firstRevision() }
        #expect(error?.code == .responseTooLarge)
        #expect(server.requests.map(\.fragment) == [false, true, true])
    }
}
