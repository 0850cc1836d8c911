public import EtcdClient

/// Copies keys: first all pairs at one revision, then every change.
public struct MirrorSource: Sendable {
    private let client: EtcdClient
    /// What is copied.
    public let range: KeyRange

    /// The keys of a range.
    public init(_ client: EtcdClient, _ range: KeyRange) {
        self.client = client
        self.range = range
    }

    /// All pairs in pages, at the same revision.
    ///
    /// - Parameters:
    ///   - start: The position at which an earlier copy stopped; nil to start with the current revision. If the
    ///     revision has been compacted in the meantime, it fails with `compacted`, and the copy must start again.
    ///   - size: The maximum number of pairs in a page.
    public func base(from start: MirrorPosition? = nil, size: Int64 = 1000) -> MirrorPages {
        MirrorPages(client: client, range: range, size: max(1, size), position: start)
    }

    /// Watches the changes after a revision while `body` runs.
    ///
    /// - Parameter revision: The last copied revision: that of the base or of the last update.
    public func updates<Result>(
        after revision: Int64, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        let start = revision == .max ? revision : revision + 1
        var request = WatchRequest(range, startRevision: start)
        request.checksContinuity = true
        return try await client.watch(request, body)
    }
}

/// The progress of copying a base.
public struct MirrorPosition: Sendable, Hashable, Codable {
    /// The revision of all pairs.
    public var revision: Int64
    /// The first key that is not copied yet; empty for none.
    public var next: [UInt8]

    /// A position with these values.
    public init(revision: Int64, next: [UInt8]) {
        self.revision = revision
        self.next = next
    }
}

/// One page of a base.
public struct MirrorPage: Sendable, Hashable {
    /// The pairs in the order of their keys.
    public var keyValues: [KeyValue]
    /// The position for continuing after this page.
    public var position: MirrorPosition
    /// Whether there are more pages.
    public var more: Bool
}

/// The pages of a base. There is at least one, which contains the revision.
public struct MirrorPages: AsyncSequence, Sendable {
    fileprivate let client: EtcdClient
    fileprivate let range: KeyRange
    fileprivate let size: Int64
    fileprivate let position: MirrorPosition?

    /// Begins with the first page.
    public func makeAsyncIterator() -> Iterator { Iterator(pages: self, position: position) }

    /// Reads page after page.
    public struct Iterator: AsyncIteratorProtocol {
        private var pages: KeyPages.Iterator?

        fileprivate init(pages: MirrorPages, position: MirrorPosition?) {
            var range = pages.range
            if let position {
                // The first key of a range with one key is the only one.
                if position.next.isEmpty || range.isSingleKey { return }
                range = KeyRange(key: position.next, rangeEnd: range.rangeEnd)
            }
            let size = Int(clamping: pages.size)
            self.pages =
                KeyPages(pages.client, range, revision: position?.revision ?? 0, size: size).makeAsyncIterator()
        }

        /// The next page; nil after the last.
        public mutating func next() async throws(EtcdError) -> MirrorPage? {
            guard let page = try await pages?.next() else { return nil }
            let next: [UInt8] = if page.more, let last = page.keyValues.last { last.key + [0] } else { [] }
            let position = MirrorPosition(revision: page.header.revision, next: next)
            return MirrorPage(keyValues: page.keyValues, position: position, more: page.more)
        }

        /// The next page; nil after the last.
        public mutating func next(isolation: isolated (any Actor)?) async throws(EtcdError) -> MirrorPage? {
            try await next()
        }
    }
}

/// Writes copied keys, with their own names or with another prefix.
///
/// Leases are not copied; when keys end with their lease at the source, an update deletes them here.
public struct MirrorDestination: Sendable {
    private let client: EtcdClient
    private let oldPrefix: [UInt8]
    private let newPrefix: [UInt8]

    /// Writes with `client`; keys that start with `oldPrefix` start with `newPrefix` instead.
    public init(_ client: EtcdClient, replacing oldPrefix: [UInt8] = [], with newPrefix: [UInt8] = []) {
        self.client = client
        self.oldPrefix = oldPrefix
        self.newPrefix = newPrefix
    }

    /// Writes through `client`. Keys that begin with `oldPrefix` begin with `newPrefix` instead.
    public init(_ client: EtcdClient, replacing oldPrefix: some EtcdBytes, with newPrefix: some EtcdBytes) {
        self.init(client, replacing: oldPrefix.etcdBytes, with: newPrefix.etcdBytes)
    }

    /// Writes the pairs of a page. It is safe to repeat.
    public func write(_ page: MirrorPage) async throws(EtcdError) {
        try await write(
            page.keyValues.map { .put(PutRequest(key: renamed($0.key), value: $0.value)) })
    }

    /// Applies an update, in one transaction if it has at most 128 changes.
    public func write(_ update: WatchUpdate) async throws(EtcdError) {
        try await write(
            update.events.map { event in
                let key = renamed(event.keyValue.key)
                return event.kind == .delete
                    ? .delete(DeleteRequest(.key(key))) : .put(PutRequest(key: key, value: event.keyValue.value))
            })
    }

    private func write(_ operations: [Txn.Operation]) async throws(EtcdError) {
        var rest = operations[...]
        while !rest.isEmpty {
            var size = 0
            let batch = rest.prefix(Self.maxOperations).prefix { operation in
                size += Self.size(of: operation)
                return size <= Self.maxBytes
            }
            // A pair that is too large for a batch is written alone.
            let count = max(1, batch.count)
            try await client.txn(Txn(then: Array(rest.prefix(count))))
            rest = rest.dropFirst(count)
        }
    }

    private func renamed(_ key: [UInt8]) -> [UInt8] {
        key.starts(with: oldPrefix) ? newPrefix + key.dropFirst(oldPrefix.count) : key
    }

    private static func size(of operation: Txn.Operation) -> Int {
        guard case .put(let put) = operation else { return 0 }
        return put.key.count + put.value.count
    }

    /// The default limit of a server for the operations in a transaction.
    private static let maxOperations = 128
    /// Less than the server's limit of 1.5 MiB per request.
    private static let maxBytes = 1 << 20
}
