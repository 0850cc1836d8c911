import EtcdProtos
import FoundationEssentials
import SwiftProtobuf

// Requests.

extension GetRequest: EtcdMessage {
    /// Reads a `RangeRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_RangeRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `RangeRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension PutRequest: EtcdMessage {
    /// Reads a `PutRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_PutRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `PutRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension DeleteRequest: EtcdMessage {
    /// Reads a `DeleteRangeRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_DeleteRangeRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `DeleteRangeRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension Txn: EtcdMessage {
    /// Reads a `TxnRequest`. Unknown kinds of operations and comparisons are errors.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_TxnRequest = try parsedMessage(bytes)
        try self.init(message)
    }

    /// A `TxnRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

// Responses.

extension GetResponse: EtcdMessage {
    /// Reads a `RangeResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_RangeResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `RangeResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension PutResponse: EtcdMessage {
    /// Reads a `PutResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_PutResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `PutResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension DeleteResponse: EtcdMessage {
    /// Reads a `DeleteRangeResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_DeleteRangeResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `DeleteRangeResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension TxnResponse: EtcdMessage {
    /// Reads a `TxnResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_TxnResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `TxnResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

/// Reads a message.
func parsedMessage<Kind: Message>(_ bytes: [UInt8]) throws(EtcdError) -> Kind {
    do { return try Kind(serializedBytes: bytes) } catch {
        throw EtcdError(.protocolError, noMessage(Kind.protoMessageName), outcome: .unknown)
    }
}

/// Encoding a message without required fields cannot fail.
func messageBytes(_ message: some Message) -> [UInt8] { (try? message.serializedBytes()) ?? [] }

private func noMessage(_ name: String) -> String { "the bytes are not a valid \(name)" }

// The messages for leases.

extension LeaseGrantRequest: EtcdMessage {
    /// Reads a `LeaseGrantRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseGrantRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseGrantRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseRevokeRequest: EtcdMessage {
    /// Reads a `LeaseRevokeRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseRevokeRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseRevokeRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseKeepAliveRequest: EtcdMessage {
    /// Reads a `LeaseKeepAliveRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseKeepAliveRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseKeepAliveRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseTimeToLiveRequest: EtcdMessage {
    /// Reads a `LeaseTimeToLiveRequest`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseTimeToLiveRequest = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseTimeToLiveRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseGrantResponse: EtcdMessage {
    /// Reads a `LeaseGrantResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseGrantResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseGrantResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseKeepAliveResponse: EtcdMessage {
    /// Reads a `LeaseKeepAliveResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseKeepAliveResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseKeepAliveResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseTimeToLiveResponse: EtcdMessage {
    /// Reads a `LeaseTimeToLiveResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseTimeToLiveResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseTimeToLiveResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeasesResponse: EtcdMessage {
    /// Reads a `LeaseLeasesResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_LeaseLeasesResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `LeaseLeasesResponse`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension LeaseGrantRequest {
    private init(_ message: Etcdserverpb_LeaseGrantRequest) { self.init(ttl: message.ttl, id: message.id) }
}

extension LeaseRevokeRequest {
    private init(_ message: Etcdserverpb_LeaseRevokeRequest) { self.init(id: message.id) }
}

extension LeaseKeepAliveRequest {
    private init(_ message: Etcdserverpb_LeaseKeepAliveRequest) { self.init(id: message.id) }
}

extension LeaseTimeToLiveRequest {
    private init(_ message: Etcdserverpb_LeaseTimeToLiveRequest) { self.init(id: message.id, keys: message.keys) }
}

extension LeaseGrantResponse {
    private var message: Etcdserverpb_LeaseGrantResponse {
        var message = Etcdserverpb_LeaseGrantResponse()
        message.header = header.message
        message.id = id
        message.ttl = ttl
        return message
    }
}

extension LeaseKeepAliveResponse {
    private var message: Etcdserverpb_LeaseKeepAliveResponse {
        var message = Etcdserverpb_LeaseKeepAliveResponse()
        message.header = header.message
        message.id = id
        message.ttl = ttl
        return message
    }
}

extension LeaseTimeToLiveResponse {
    private var message: Etcdserverpb_LeaseTimeToLiveResponse {
        var message = Etcdserverpb_LeaseTimeToLiveResponse()
        message.header = header.message
        message.id = id
        message.ttl = ttl
        message.grantedTtl = grantedTTL
        message.keys = keys.map { Data($0) }
        return message
    }
}

extension LeasesResponse {
    private var message: Etcdserverpb_LeaseLeasesResponse {
        var message = Etcdserverpb_LeaseLeasesResponse()
        message.header = header.message
        message.leases = leases.map { id in
            var lease = Etcdserverpb_LeaseStatus()
            lease.id = id
            return lease
        }
        return message
    }
}

// The messages for watches.

extension WatchStreamRequest: EtcdMessage {
    /// Reads a `WatchRequest`; an unknown kind is an error.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_WatchRequest = try parsedMessage(bytes)
        switch message.requestUnion {
        case .createRequest(let create): self = .create(WatchRequest(create))
        case .cancelRequest(let cancel): self = .cancel(watchID: cancel.watchID)
        case .progressRequest: self = .progress
        case nil:
            throw EtcdError(.protocolError, "the request on a watch stream is empty", outcome: .unknown)
        }
    }

    /// A `WatchRequest`.
    public var serialized: [UInt8] { messageBytes(message) }
}

extension WatchRequest {
    /// The client itself reports that the watch was created, so this option is not sent.
    fileprivate init(_ message: Etcdserverpb_WatchCreateRequest) {
        self.init(
            KeyRange(key: [UInt8](bytesOf: message.key), rangeEnd: [UInt8](bytesOf: message.rangeEnd)),
            startRevision: message.startRevision == 0 ? nil : message.startRevision,
            returnsPrevious: message.prevKv, progressNotify: message.progressNotify)
        if message.filters.contains(.noput) { leavesOut.insert(.put) }
        if message.filters.contains(.nodelete) { leavesOut.insert(.delete) }
    }
}

extension WatchStreamResponse: EtcdMessage {
    /// Reads a `WatchResponse`.
    public init(serialized bytes: [UInt8]) throws(EtcdError) {
        let message: Etcdserverpb_WatchResponse = try parsedMessage(bytes)
        self.init(message)
    }

    /// A `WatchResponse`.
    public var serialized: [UInt8] {
        var message = Etcdserverpb_WatchResponse()
        message.header = header.message
        message.watchID = watchID
        message.created = isCreated
        message.canceled = isCancelled
        message.compactRevision = compactRevision
        message.cancelReason = reason
        message.fragment = isFragment
        message.events = events.map(\.message)
        return messageBytes(message)
    }
}

extension WatchEvent {
    fileprivate var message: Mvccpb_Event {
        var message = Mvccpb_Event()
        switch kind {
        case .put: message.type = .put
        case .delete: message.type = .delete
        case .unknown(let number): message.type = .UNRECOGNIZED(number)
        }
        message.kv = keyValue.message
        if let previous { message.prevKv = previous.message }
        return message
    }
}
