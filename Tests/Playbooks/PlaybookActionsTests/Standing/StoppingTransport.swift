import EtcdClient
import PlaybookEngine
import PlaybookRecord
import SwiftProtobuf
import Synchronization
import SystemTools
import TestSupport

/// Passes calls on to a real server, and stops the run at one of them.
final class StoppingTransport: EtcdTransport {
    /// What happens at the call.
    enum Stop: CaseIterable {
        case killBefore, killAfter, signal, lostRequest, lostResponse

        /// Whether it differs from another one if the call only reads.
        var mattersForReads: Bool { self == .killBefore || self == .signal }
    }

    private struct State {
        /// For each call so far: whether it can change something.
        var calls: [Bool] = []
        var isDead = false
        var signal: @Sendable () -> Void = {}
    }

    private let server: GRPCTransport
    private let stop: (call: Int, how: Stop)?
    private let meanwhile: @Sendable () async throws -> Void
    private let state = Mutex(State())

    /// - Parameter meanwhile: what other clients do just after the call.
    init(
        _ server: GRPCTransport, stopping stop: (call: Int, how: Stop)?,
        meanwhile: @escaping @Sendable () async throws -> Void = {}
    ) {
        self.server = server
        self.stop = stop
        self.meanwhile = meanwhile
    }

    var calls: [Bool] { state.withLock { $0.calls } }
    var isDead: Bool { state.withLock { $0.isDead } }

    func onSignal(_ signal: @escaping @Sendable () -> Void) { state.withLock { $0.signal = signal } }

    func unary(_ call: EtcdTransportCall, _ request: [UInt8]) async throws -> [UInt8] {
        guard !isDead else { throw EtcdTransportError.server(.invalidArgument, "the process is dead") }
        let isChange =
            try call.method == "Txn"
            ? !Txn(serialized: request).isReadOnly : ["LeaseGrant", "LeaseRevoke"].contains(call.method)
        let number = state.withLock { state in
            state.calls.append(isChange)
            return state.calls.count - 1
        }
        guard let stop, stop.call == number else { return try await pass(call, request) }
        if stop.how == .signal {
            state.withLock { $0.signal }()
            return try await pass(call, request)
        }
        if stop.how == .killAfter || stop.how == .lostResponse { _ = try await pass(call, request) }
        if stop.how == .killBefore || stop.how == .killAfter { state.withLock { $0.isDead = true } }
        try await meanwhile()
        throw EtcdTransportError.lost("the connection was lost")
    }

    func stream(
        _ call: EtcdTransportCall, _ requests: AsyncStream<[UInt8]>,
        _ respond: @escaping @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        try await server.bidirectional(Self.method(call), RPCCall(endpoint: call.endpoint)) { sending, responses in
            for await request in requests {
                try await sending.send(Google_Protobuf_Empty(serializedBytes: request))
                guard let response = try await responses.next() else { return }
                try await respond(response.bytes)
            }
        }
    }

    private func pass(_ call: EtcdTransportCall, _ request: [UInt8]) async throws -> [UInt8] {
        let message = try Google_Protobuf_Empty(serializedBytes: request)
        do throws(RPCError) {
            return try await server.unary(Self.method(call), message, RPCCall(endpoint: call.endpoint)).bytes
        } catch {
            throw EtcdTransportError(
                error.code, error.message, outcome: error.outcome, isFromServer: error.isFromServer)
        }
    }

    // An empty message keeps all fields as unknown ones.
    private static func method(_ call: EtcdTransportCall) -> RPCMethod<Google_Protobuf_Empty, RawResponse> {
        RPCMethod(service: call.service, name: call.method)
    }
}

private struct RawResponse: RPCResponse {
    var bytes: [UInt8]

    init(_ message: Google_Protobuf_Empty) { bytes = Array(message.unknownFields.data) }
    init(protobuf bytes: UnsafeRawBufferPointer) { self.bytes = Array(bytes) }
}

/// A journal that takes no lines after its process was killed.
struct JournalOfProcess: Journal {
    let lines: DyingJournal
    let process: StoppingTransport

    func write(_ record: JournalRecord, durably: Bool) async throws(FileProblem) {
        guard !process.isDead else { throw FileProblem("journal", "is of a process that died") }
        try await lines.write(record, durably: durably)
    }

    func append(_ record: JournalRecord) { if !process.isDead { lines.append(record) } }
}
