extension EtcdClient {
    /// Reads a key or a range.
    ///
    /// Reading a compacted or future revision fails with `compacted` or `futureRevision`.
    public func get(_ request: GetRequest, options: CallOptions = .default) async throws(EtcdError) -> GetResponse {
        namespace.outer(try await perform(.get, namespace.inner(request), options))
    }

    /// Writes a key.
    @discardableResult
    public func put(_ request: PutRequest, options: CallOptions = .default) async throws(EtcdError) -> PutResponse {
        if fence?.term != nil { return try await putBehindFence(request, options) }
        return namespace.outer(try await perform(.put, namespace.inner(request), options))
    }

    /// Deletes a key or a range.
    @discardableResult
    public func delete(
        _ request: DeleteRequest, options: CallOptions = .default
    ) async throws(EtcdError) -> DeleteResponse {
        if fence?.term != nil { return try await deleteBehindFence(request, options) }
        return namespace.outer(try await perform(.delete, namespace.inner(request), options))
    }

    /// Discards old revisions; fails with `compacted` if that has already been done.
    @discardableResult
    public func compact(
        _ request: CompactRequest, options: CallOptions = .default
    ) async throws(EtcdError) -> ResponseHeader {
        try await perform(.compact, request, options)
    }

    /// Executes a transaction.
    @discardableResult
    public func txn(_ txn: Txn, options: CallOptions = .default) async throws(EtcdError) -> TxnResponse {
        try txn.expectShallow()
        let inner = try namespace.inner(txn)
        guard let fence, !inner.isReadOnly else { return try await namespace.outer(perform(.txn, inner, options)) }
        return namespace.outer(try await carryOut(inner, behind: fence, options))
    }
}

// The short forms: each is one call with a request value, which has all options.
extension EtcdClient {
    /// Reads one key.
    ///
    /// ```swift
    /// let mode = try await client.get("config/mode")?.valueText
    /// ```
    ///
    /// - Returns: the key with its value; `nil` if the key does not exist.
    public func get(_ key: some EtcdBytes, options: CallOptions = .default) async throws(EtcdError) -> KeyValue? {
        try await get(GetRequest(.key(key.etcdBytes)), options: options).keyValues.first
    }

    /// Reads the keys that begin with `prefix`; all keys if it is empty.
    ///
    /// - Parameters:
    ///   - prefix: The beginning of the keys.
    ///   - limit: The most keys to return; 0 for all.
    ///   - sort: The order of the keys; `nil` for the order of their names.
    ///   - revision: The revision to read at; 0 for the newest.
    ///   - keysOnly: Leave the values out.
    ///   - options: Time limit, endpoint and retries of the call.
    public func get(
        prefix: some EtcdBytes, limit: Int64 = 0, sort: GetRequest.Sort? = nil, revision: Int64 = 0,
        keysOnly: Bool = false, options: CallOptions = .default
    ) async throws(EtcdError) -> GetResponse {
        var request = GetRequest(.prefix(prefix.etcdBytes))
        request.limit = limit
        request.sort = sort
        request.revision = revision
        request.keysOnly = keysOnly
        return try await get(request, options: options)
    }

    /// Writes a key.
    ///
    /// - Parameters:
    ///   - key: The key to write.
    ///   - value: Its new value.
    ///   - lease: The lease that the key ends with; 0 for none.
    ///   - returnsPrevious: Whether the response contains the key as it was before.
    ///   - options: Time limit, endpoint and retries of the call.
    @discardableResult
    public func put(
        _ key: some EtcdBytes, _ value: some EtcdBytes, lease: Int64 = 0, returnsPrevious: Bool = false,
        options: CallOptions = .default
    ) async throws(EtcdError) -> PutResponse {
        var request = PutRequest(key: key.etcdBytes, value: value.etcdBytes, lease: lease)
        request.returnsPrevious = returnsPrevious
        return try await put(request, options: options)
    }

    /// Deletes one key. It is no error if the key does not exist: ``DeleteResponse/deleted`` is 0.
    ///
    /// - Parameters:
    ///   - key: The key to delete.
    ///   - returnsPrevious: Whether the response contains the deleted key with its value.
    ///   - options: Time limit, endpoint and retries of the call.
    @discardableResult
    public func delete(
        _ key: some EtcdBytes, returnsPrevious: Bool = false, options: CallOptions = .default
    ) async throws(EtcdError) -> DeleteResponse {
        try await delete(DeleteRequest(.key(key.etcdBytes), returnsPrevious: returnsPrevious), options: options)
    }

    /// Deletes the keys that begin with `prefix`.
    ///
    /// - Parameters:
    ///   - prefix: The beginning of the keys. It must not be empty, so that a missing value never deletes every key;
    ///     for that use ``DeleteRequest`` with ``KeyRange/all``.
    ///   - returnsPrevious: Whether the response contains the deleted keys with their values.
    ///   - options: Time limit, endpoint and retries of the call.
    /// - Throws: `emptyKey` if `prefix` is empty.
    @discardableResult
    public func delete(
        prefix: some EtcdBytes, returnsPrevious: Bool = false, options: CallOptions = .default
    ) async throws(EtcdError) -> DeleteResponse {
        let prefix = prefix.etcdBytes
        guard !prefix.isEmpty else {
            throw EtcdError(.emptyKey, emptyPrefix, outcome: .notSent, method: "delete")
        }
        return try await delete(DeleteRequest(.prefix(prefix), returnsPrevious: returnsPrevious), options: options)
    }
}

// The same calls with a condition.
extension EtcdClient {
    /// Writes a key if it does not exist.
    @discardableResult
    public func putIfAbsent(
        _ key: some EtcdBytes, _ value: some EtcdBytes, lease: Int64 = 0, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await putIfAbsent(
            PutRequest(key: key.etcdBytes, value: value.etcdBytes, lease: lease), options: options)
    }

    /// Writes a key if it exists.
    @discardableResult
    public func putIfPresent(
        _ key: some EtcdBytes, _ value: some EtcdBytes, lease: Int64 = 0, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await putIfPresent(
            PutRequest(key: key.etcdBytes, value: value.etcdBytes, lease: lease), options: options)
    }

    /// Writes a key if `revision` was the last to write it; 0 if it must not exist.
    @discardableResult
    public func put(
        _ key: some EtcdBytes, _ value: some EtcdBytes, ifModRevision revision: Int64, lease: Int64 = 0,
        options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        let request = PutRequest(key: key.etcdBytes, value: value.etcdBytes, lease: lease)
        return try await put(request, ifModRevision: revision, options: options)
    }

    /// Writes a key if its value is `current`.
    @discardableResult
    public func put(
        _ key: some EtcdBytes, _ value: some EtcdBytes, ifValue current: some EtcdBytes, lease: Int64 = 0,
        options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        let request = PutRequest(key: key.etcdBytes, value: value.etcdBytes, lease: lease)
        return try await put(request, ifValue: current.etcdBytes, options: options)
    }

    /// Writes a key if its value is `current`, a text.
    @discardableResult
    public func put(
        _ request: PutRequest, ifValue current: String, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalPutResponse {
        try await put(request, ifValue: current.etcdBytes, options: options)
    }

    /// Deletes a key if `revision` was the last to write it.
    @discardableResult
    public func delete(
        _ key: some EtcdBytes, ifModRevision revision: Int64, options: CallOptions = .default
    ) async throws(EtcdError) -> ConditionalDeleteResponse {
        try await delete(key.etcdBytes, ifModRevision: revision, options: options)
    }
}

private let emptyPrefix = "the prefix is empty; to delete every key, use DeleteRequest(.all)"
