package import EtcdProtos
import FoundationEssentials
import ProtobufFields

private let service = "etcdserverpb.KV"

extension Call where Input == GetRequest, Output == GetResponse {
    static let get = Call(
        "get", RPCMethod(service: service, name: "Range"), .repeatable, learnersServe: \.serializable,
        encode: \.message, decode: { (response: GetResponse) in response })
}

extension Call where Input == PutRequest, Output == PutResponse {
    static let put = Call(
        "put", RPCMethod(service: service, name: "Put"), .atMostOnce, encode: \.message, decode: PutResponse.init)
}

extension Call where Input == DeleteRequest, Output == DeleteResponse {
    static let delete = Call(
        "delete", RPCMethod(service: service, name: "DeleteRange"), .atMostOnce, encode: \.message,
        decode: DeleteResponse.init)
}

extension Call where Input == CompactRequest, Output == ResponseHeader {
    static let compact = Call(
        "compact", RPCMethod(service: service, name: "Compact"), .atMostOnce,
        encode: { (request: CompactRequest) in
            var message = Etcdserverpb_CompactionRequest()
            message.revision = request.revision
            message.physical = request.physical
            return message
        },
        decode: { (message: Etcdserverpb_CompactionResponse) in ResponseHeader(message.header) })
}

extension Call where Input == Txn, Output == TxnResponse {
    static let txn = Call(
        "txn", RPCMethod(service: service, name: "Txn"),
        { txn in txn.isReadOnly ? .repeatable : .atMostOnce }, encode: \.message, decode: TxnResponse.init)
}

extension GetRequest {
    var message: Etcdserverpb_RangeRequest {
        var message = Etcdserverpb_RangeRequest()
        message.key = Data(range.key)
        message.rangeEnd = Data(range.rangeEnd)
        message.limit = limit
        message.revision = revision
        // Pairs are sorted by key anyway. With an explicit order, the server would read the whole rest of the range for
        // every page before it applies the limit.
        if let sort, sort != Sort(.key, .ascending) {
            message.sortTarget = sort.target.message
            message.sortOrder = sort.order == .ascending ? .ascend : .descend
        }
        message.serializable = serializable
        message.keysOnly = keysOnly
        message.countOnly = countOnly
        message.minModRevision = minModRevision
        message.maxModRevision = maxModRevision
        message.minCreateRevision = minCreateRevision
        message.maxCreateRevision = maxCreateRevision
        return message
    }
}

extension GetRequest.Sort.Target {
    fileprivate var message: Etcdserverpb_RangeRequest.SortTarget {
        switch self {
        case .key: .key
        case .version: .version
        case .createRevision: .create
        case .modRevision: .mod
        case .value: .value
        }
    }
}

extension GetResponse {
    package init(_ message: Etcdserverpb_RangeResponse) {
        self.init(
            header: ResponseHeader(message.header), keyValues: message.kvs.map { KeyValue($0) }, more: message.more,
            count: message.count)
    }
}

extension PutRequest {
    var message: Etcdserverpb_PutRequest {
        var message = Etcdserverpb_PutRequest()
        message.key = Data(key)
        message.value = Data(value)
        message.lease = lease
        message.prevKv = returnsPrevious
        message.ignoreValue = ignoreValue
        message.ignoreLease = ignoreLease
        return message
    }
}

extension PutResponse {
    init(_ message: Etcdserverpb_PutResponse) {
        self.init(
            header: ResponseHeader(message.header), previous: message.hasPrevKv ? KeyValue(message.prevKv) : nil)
    }
}

extension DeleteRequest {
    var message: Etcdserverpb_DeleteRangeRequest {
        var message = Etcdserverpb_DeleteRangeRequest()
        message.key = Data(range.key)
        message.rangeEnd = Data(range.rangeEnd)
        message.prevKv = returnsPrevious
        return message
    }
}

extension DeleteResponse {
    init(_ message: Etcdserverpb_DeleteRangeResponse) {
        self.init(
            header: ResponseHeader(message.header), deleted: message.deleted,
            previous: message.prevKvs.map { KeyValue($0) })
    }
}

extension KeyValue {
    init(_ message: Mvccpb_KeyValue) {
        self.init(
            key: [UInt8](bytesOf: message.key), value: [UInt8](bytesOf: message.value),
            createRevision: message.createRevision, modRevision: message.modRevision, version: message.version,
            lease: message.lease)
    }
}

extension [UInt8] {
    /// Copies the bytes of a field at once; a generic sequence would be copied byte by byte.
    init(bytesOf field: Data) { self = field.withUnsafeBytes { [UInt8]($0) } }
}

extension GetResponse: RPCResponse {
    package init(protobuf bytes: UnsafeRawBufferPointer) throws {
        self.init(header: ResponseHeader(), keyValues: [], more: false, count: 0)
        var fields = MessageFields(bytes)
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (1, .bytes(let header)): self.header = try ResponseHeader(protobuf: header)
            case (2, .bytes(let pair)): keyValues.append(try KeyValue(protobuf: pair))
            case (3, .integer(let more)): self.more = more != 0
            case (4, .integer(let count)): self.count = Int64(bitPattern: count)
            default: break
            }
        }
        try fields.expectEnd()
    }
}

extension KeyValue {
    init(protobuf bytes: UnsafeRawBufferPointer) throws {
        self.init(key: [], value: [])
        var fields = MessageFields(bytes)
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (1, .bytes(let key)): self.key = [UInt8](key)
            case (2, .integer(let revision)): createRevision = Int64(bitPattern: revision)
            case (3, .integer(let revision)): modRevision = Int64(bitPattern: revision)
            case (4, .integer(let version)): self.version = Int64(bitPattern: version)
            case (5, .bytes(let value)): self.value = [UInt8](value)
            case (6, .integer(let lease)): self.lease = Int64(bitPattern: lease)
            default: break
            }
        }
        try fields.expectEnd()
    }
}

extension ResponseHeader {
    init(protobuf bytes: UnsafeRawBufferPointer) throws {
        self.init()
        var fields = MessageFields(bytes)
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (1, .integer(let id)): clusterID = id
            case (2, .integer(let id)): memberID = id
            case (3, .integer(let revision)): self.revision = Int64(bitPattern: revision)
            case (4, .integer(let term)): raftTerm = term
            default: break
            }
        }
        try fields.expectEnd()
    }
}

extension MessageFields {
    /// Throws if the message was invalid before its end.
    func expectEnd() throws { if isDamaged { throw MalformedMessage() } }
}

/// Bytes that are not a message of the expected type. The transport says so with an error of its own.
private struct MalformedMessage: Error {}
