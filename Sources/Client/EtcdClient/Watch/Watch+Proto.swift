package import EtcdProtos
import FoundationEssentials
import Glibc
import ProtobufFields

extension ExchangeCall where Command == WatchCommand, Response == WatchStreamResponse {
    static let watch = ExchangeCall(
        "watch", RPCMethod(service: "etcdserverpb.Watch", name: "Watch"), checksToken: true,
        encode: { (command: WatchCommand) in command.message },
        decode: { (response: WatchStreamResponse) in response })
}

extension WatchCommand {
    fileprivate var message: Etcdserverpb_WatchRequest {
        switch self {
        case .create(let request, let revision, let inParts):
            var message = WatchStreamRequest.create(request).message
            message.createRequest.startRevision = revision
            message.createRequest.fragment = inParts
            return message
        case .cancel(let id): return WatchStreamRequest.cancel(watchID: id).message
        case .progress: return WatchStreamRequest.progress.message
        }
    }
}

extension WatchStreamRequest {
    var message: Etcdserverpb_WatchRequest {
        var message = Etcdserverpb_WatchRequest()
        switch self {
        case .create(let request): message.createRequest = request.message
        case .cancel(let id):
            var cancel = Etcdserverpb_WatchCancelRequest()
            cancel.watchID = id
            message.cancelRequest = cancel
        case .progress: message.progressRequest = Etcdserverpb_WatchProgressRequest()
        }
        return message
    }
}

extension WatchRequest {
    fileprivate var message: Etcdserverpb_WatchCreateRequest {
        var message = Etcdserverpb_WatchCreateRequest()
        message.key = Data(range.key)
        message.rangeEnd = Data(range.rangeEnd)
        message.startRevision = startRevision ?? 0
        message.progressNotify = progressNotify
        if leavesOut.contains(.put) { message.filters.append(.noput) }
        if leavesOut.contains(.delete) { message.filters.append(.nodelete) }
        message.prevKv = returnsPrevious
        return message
    }
}

extension WatchStreamResponse {
    package init(_ message: Etcdserverpb_WatchResponse) {
        self.init(
            watchID: message.watchID, header: ResponseHeader(message.header), isCreated: message.created,
            isCancelled: message.canceled,
            compactRevision: message.compactRevision, reason: message.cancelReason, isFragment: message.fragment,
            events: message.events.map(WatchEvent.init))
    }
}

extension WatchEvent {
    fileprivate init(_ message: Mvccpb_Event) {
        let kind: Kind =
            switch message.type {
            case .put: .put
            case .delete: .delete
            case .UNRECOGNIZED(let number): .unknown(number)
            }
        self.init(
            kind: kind, keyValue: KeyValue(message.kv), previous: message.hasPrevKv ? KeyValue(message.prevKv) : nil)
    }
}

extension WatchStreamResponse: RPCResponse {
    package init(protobuf bytes: UnsafeRawBufferPointer) throws {
        var last = LastEvents()
        try self.init(protobuf: bytes, &last)
    }

    package init(protobuf bytes: UnsafeRawBufferPointer, _ last: inout LastEvents) throws {
        self.init()
        var fields = MessageFields(bytes)
        // The encoded events, if nothing else follows the first one.
        var encoded = UnsafeRawBufferPointer(start: nil, count: 0)
        while true {
            let rest = fields.rest
            guard let (number, value) = fields.next() else { break }
            if number != 11, !events.isEmpty { encoded = UnsafeRawBufferPointer(start: nil, count: 0) }
            switch (number, value) {
            case (1, .bytes(let header)): self.header = try ResponseHeader(protobuf: header)
            case (2, .integer(let id)): watchID = Int64(bitPattern: id)
            case (3, .integer(let created)): isCreated = created != 0
            case (4, .integer(let cancelled)): isCancelled = cancelled != 0
            case (5, .integer(let revision)): compactRevision = Int64(bitPattern: revision)
            case (6, .bytes(let text)): reason = String(decoding: text, as: UTF8.self)
            case (7, .integer(let fragment)): isFragment = fragment != 0
            case (11, .bytes(let event)):
                if events.isEmpty {
                    if let same = last.events(rest) {
                        events = same
                        return
                    }
                    encoded = rest
                }
                events.append(try WatchEvent(protobuf: event))
            default: break
            }
        }
        try fields.expectEnd()
        last.keep(events, encoded)
    }
}

/// The events of the last message of a stream. Watches of the same keys get the same events one after the other, which
/// then need to be decoded and stored only once.
package struct LastEvents: Sendable {
    private var events: [WatchEvent] = []
    private var encoded: [UInt8] = []

    /// The events, if they were encoded as these bytes.
    func events(_ bytes: UnsafeRawBufferPointer) -> [WatchEvent]? {
        guard bytes.count == encoded.count, let start = bytes.baseAddress, !events.isEmpty else { return nil }
        return memcmp(encoded, start, bytes.count) == 0 ? events : nil
    }

    mutating func keep(_ events: [WatchEvent], _ bytes: UnsafeRawBufferPointer) {
        guard !bytes.isEmpty, bytes.count <= Self.mostBytes else { return }
        self.events = events
        encoded.removeAll(keepingCapacity: true)
        encoded.append(contentsOf: bytes)
    }

    /// Large messages are seldom sent to several watches, and copying them takes time.
    private static let mostBytes = 256 << 10
}

extension WatchEvent {
    fileprivate init(protobuf bytes: UnsafeRawBufferPointer) throws {
        self.init(kind: .put, keyValue: KeyValue(key: [], value: []), previous: nil)
        var fields = MessageFields(bytes)
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (1, .integer(let type)): kind = Kind(number: Int(truncatingIfNeeded: type))
            case (2, .bytes(let pair)): keyValue = try KeyValue(protobuf: pair)
            case (3, .bytes(let pair)): previous = try KeyValue(protobuf: pair)
            default: break
            }
        }
        try fields.expectEnd()
    }
}

extension WatchEvent.Kind {
    fileprivate init(number: Int) {
        self =
            switch number {
            case 0: .put
            case 1: .delete
            default: .unknown(number)
            }
    }
}
