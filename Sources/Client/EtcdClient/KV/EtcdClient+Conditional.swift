extension EtcdClient {
    /// Writes a key if it does not exist.
    @discardableResult
    public func putIfAbsent(
        _ request: PutRequest, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await put(request, where: .absent(request.key), options)
    }

    /// Writes a key if it was last written at `revision`.
    @discardableResult
    public func put(
        _ request: PutRequest, ifModRevision revision: Int64, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await put(request, where: Compare(.key(request.key), .equal, .modRevision(revision)), options)
    }

    /// Writes a key if it exists.
    @discardableResult
    public func putIfPresent(
        _ request: PutRequest, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await put(request, where: .exists(request.key), options)
    }

    /// Writes a key if its value is `value`.
    @discardableResult
    public func put(
        _ request: PutRequest, ifValue value: [UInt8], options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await put(request, where: Compare(.key(request.key), .equal, .value(value)), options)
    }

    /// Deletes a key if it was last written at `revision`.
    @discardableResult
    public func delete(
        _ key: [UInt8], ifModRevision revision: Int64, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalDeleteResponse {
        let unchanged = Compare(.key(key), .equal, .modRevision(revision))
        let delete = DeleteRequest(.key(key), returnsPrevious: true)
        let txn = Txn(if: [unchanged], then: [.delete(delete)], else: [.get(GetRequest(.key(key)))])
        let response = try await self.txn(txn, options: options)
        var answer = ConditionalDeleteResponse(header: response.header, succeeded: response.succeeded)
        switch response.responses.first {
        case .delete(let delete): answer.previous = delete.previous.first
        case .get(let get): answer.current = get.keyValues.first
        default: break
        }
        return answer
    }

    private func put(
        _ request: PutRequest, where compare: Compare, _ options: CallOptions
    ) async throws(EtcdError) -> ConditionalPutResponse {
        let txn = Txn(if: [compare], then: [.put(request)], else: [.get(GetRequest(.key(request.key)))])
        let response = try await self.txn(txn, options: options)
        var current: KeyValue?
        if case .get(let get)? = response.responses.first { current = get.keyValues.first }
        return ConditionalPutResponse(header: response.header, succeeded: response.succeeded, current: current)
    }

    /// Like the other `modify`, with a string as the key.
    @discardableResult
    public func modify(
        _ key: String, options: CallOptions = .default, _ change: ([UInt8]?) throws -> [UInt8]?
    ) async throws -> [UInt8]? { try await modify([UInt8](key.utf8), options: options, change) }

    /// Reads a key and writes the new value from `change`; repeats this if another client changes the key in the
    /// meantime.
    ///
    /// `change` receives nil if the key does not exist, and returns nil to delete it; an unchanged value is not
    /// written. It can be called several times. The key keeps its lease. If the outcome of a write is unknown, the
    /// error is thrown and the write is not repeated.
    ///
    /// - Returns: the current value of the key; nil if it does not exist.
    @discardableResult
    public func modify(
        _ key: [UInt8], options: CallOptions = .default, _ change: ([UInt8]?) throws -> [UInt8]?
    ) async throws -> [UInt8]? {
        var current = try await get(GetRequest(.key(key)), options: options).keyValues.first
        while true {
            try Task.checkCancellation()
            let value = try change(current?.value)
            if value == current?.value { return value }
            let unchanged = Compare(.key(key), .equal, .modRevision(current?.modRevision ?? 0))
            let write: Txn.Operation =
                if let value {
                    .put(PutRequest(key: key, value: value, lease: current?.lease ?? 0))
                } else {
                    .delete(DeleteRequest(.key(key)))
                }
            let txn = Txn(if: [unchanged], then: [write], else: [.get(GetRequest(.key(key)))])
            let response = try await self.txn(txn, options: options)
            if response.succeeded { return value }
            guard case .get(let get)? = response.responses.first else { continue }
            current = get.keyValues.first
        }
    }

    /// Executes an existing operation.
    @discardableResult
    public func perform(
        _ operation: Txn.Operation, options: CallOptions = .default
    ) async throws(EtcdError) -> TxnResponse.OperationResponse {
        switch operation {
        case .get(let request): .get(try await get(request, options: options))
        case .put(let request): .put(try await put(request, options: options))
        case .delete(let request): .delete(try await delete(request, options: options))
        case .txn(let txn): .txn(try await self.txn(txn, options: options))
        }
    }
}

/// The response to a conditional put.
public struct ConditionalPutResponse: Sendable, Hashable {
    /// The response header; if the change was made, with its revision.
    public var header: ResponseHeader
    /// Whether the key was written.
    public var succeeded: Bool
    /// The current pair if it was not written; nil if the key does not exist.
    public var current: KeyValue?

    /// A response with these values.
    public init(header: ResponseHeader, succeeded: Bool, current: KeyValue? = nil) {
        self.header = header
        self.succeeded = succeeded
        self.current = current
    }
}

/// The response to a conditional delete.
public struct ConditionalDeleteResponse: Sendable, Hashable {
    /// The response header; if the change was made, with its revision.
    public var header: ResponseHeader
    /// Whether the key was deleted.
    public var succeeded: Bool
    /// The deleted pair if it was deleted.
    public var previous: KeyValue?
    /// The current pair if it was not deleted; nil if the key does not exist.
    public var current: KeyValue?

    /// A response with these values.
    public init(
        header: ResponseHeader, succeeded: Bool, previous: KeyValue? = nil, current: KeyValue? = nil
    ) {
        self.header = header
        self.succeeded = succeeded
        self.previous = previous
        self.current = current
    }
}
