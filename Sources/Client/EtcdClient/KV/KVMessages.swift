/// A key with its value at some revision.
public struct KeyValue: Sendable, Hashable {
    /// The key.
    public var key: [UInt8]
    /// The value; empty if only keys were requested.
    public var value: [UInt8]
    /// The revision at which the key was created.
    public var createRevision: Int64
    /// The revision at which the key was last written.
    public var modRevision: Int64
    /// The number of writes since the key was created, starting with 1.
    public var version: Int64
    /// The lease of the key; 0 for none.
    public var lease: Int64

    /// A key and value with these revisions.
    public init(
        key: [UInt8], value: [UInt8], createRevision: Int64 = 0, modRevision: Int64 = 0, version: Int64 = 0,
        lease: Int64 = 0
    ) {
        self.key = key
        self.value = value
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.version = version
        self.lease = lease
    }

    /// The key as text; invalid UTF-8 is replaced.
    public var keyText: String { String(decoding: key, as: UTF8.self) }
    /// The value as text; invalid UTF-8 is replaced.
    public var valueText: String { String(decoding: value, as: UTF8.self) }
}

/// A request to read a key or a range.
public struct GetRequest: Sendable, Hashable {
    /// The keys to read.
    public var range: KeyRange
    /// The maximum number of pairs; 0 for no limit.
    public var limit: Int64 = 0
    /// The revision to read at; 0 for the latest.
    public var revision: Int64 = 0
    /// The order of the pairs; nil for key order.
    public var sort: Sort?
    /// Whether the member may respond from its own data without asking the others: faster, but possibly outdated.
    public var serializable = false
    /// Omit the values. etcd 3.7 then also omits the leases.
    public var keysOnly = false
    /// Omit the pairs, and return only their number.
    public var countOnly = false
    /// Only pairs that were last written at this revision or later; 0 for no limit.
    public var minModRevision: Int64 = 0
    /// Only pairs that were last written at this revision or earlier; 0 for no limit.
    public var maxModRevision: Int64 = 0
    /// Only pairs that were created at this revision or later; 0 for no limit.
    public var minCreateRevision: Int64 = 0
    /// Only pairs that were created at this revision or earlier; 0 for no limit.
    public var maxCreateRevision: Int64 = 0

    /// Reads a range, with etcd's defaults for everything else.
    public init(_ range: KeyRange) { self.range = range }

    /// Reads one key.
    public init(key: String) { self.init(.key(key)) }

    /// Reads the first pair below `prefix`, ordered by `target`.
    public static func first(of prefix: KeyRange, by target: Sort.Target) -> GetRequest {
        var request = GetRequest(prefix)
        request.sort = Sort(target, .ascending)
        request.limit = 1
        return request
    }

    /// Reads the last pair below `prefix`, ordered by `target`.
    public static func last(of prefix: KeyRange, by target: Sort.Target) -> GetRequest {
        var request = GetRequest(prefix)
        request.sort = Sort(target, .descending)
        request.limit = 1
        return request
    }
}

extension GetRequest {
    /// The sort order of pairs.
    public struct Sort: Sendable, Hashable {
        /// The property to sort by.
        public var target: Target
        /// The sort direction.
        public var order: Order

        /// Sorts by `target`.
        public init(_ target: Target, _ order: Order) {
            self.target = target
            self.order = order
        }

        /// The properties that pairs can be sorted by.
        public enum Target: Sendable, Hashable, CaseIterable {
            /// The key, in byte order.
            case key
            /// The number of writes since the key was created.
            case version
            /// The revision at which the key was created.
            case createRevision
            /// The revision at which the key was last written.
            case modRevision
            /// The value, in byte order.
            case value
        }

        /// The sort directions.
        public enum Order: Sendable, Hashable, CaseIterable {
            /// The smallest first.
            case ascending
            /// The largest first.
            case descending
        }
    }
}

/// The pairs of a range.
public struct GetResponse: Sendable, Hashable {
    /// The response header.
    public var header: ResponseHeader
    /// The pairs, in the requested order.
    public var keyValues: [KeyValue]
    /// Whether there are more pairs than the limit allows.
    public var more: Bool
    /// The number of keys in the range, regardless of the limit.
    public var count: Int64

    /// A response with these values.
    public init(header: ResponseHeader, keyValues: [KeyValue], more: Bool, count: Int64) {
        self.header = header
        self.keyValues = keyValues
        self.more = more
        self.count = count
    }
}

extension GetResponse: Sequence {
    /// Iterates over the pairs, in the requested order.
    public func makeIterator() -> IndexingIterator<[KeyValue]> { keyValues.makeIterator() }
}

/// Writes one key.
public struct PutRequest: Sendable, Hashable {
    /// The key to write.
    public var key: [UInt8]
    /// The value to write; empty with `ignoreValue`.
    public var value: [UInt8]
    /// The lease of the key; 0 for none.
    public var lease: Int64
    /// Return the pair before the write.
    public var returnsPrevious = false
    /// Keep the current value; the key must exist.
    public var ignoreValue = false
    /// Keep the current lease; the key must exist.
    public var ignoreLease = false

    /// Writes `value` under `key`.
    public init(key: [UInt8], value: [UInt8], lease: Int64 = 0) {
        self.key = key
        self.value = value
        self.lease = lease
    }

    /// Writes `value` under `key`.
    public init(key: String, value: String, lease: Int64 = 0) {
        self.init(key: [UInt8](key.utf8), value: [UInt8](value.utf8), lease: lease)
    }
}

/// The response to a put.
public struct PutResponse: Sendable, Hashable {
    /// The response header, with the revision of the write.
    public var header: ResponseHeader
    /// The pair before the write, if there was one and it was requested.
    public var previous: KeyValue?

    /// A response with these values.
    public init(header: ResponseHeader, previous: KeyValue? = nil) {
        self.header = header
        self.previous = previous
    }
}

/// Deletes a key or a range.
public struct DeleteRequest: Sendable, Hashable {
    /// The keys to delete.
    public var range: KeyRange
    /// Return the pairs that are deleted.
    public var returnsPrevious: Bool

    /// Deletes a range.
    public init(_ range: KeyRange, returnsPrevious: Bool = false) {
        self.range = range
        self.returnsPrevious = returnsPrevious
    }

    /// Deletes one key.
    public init(key: String) { self.init(.key(key)) }
}

/// The response to a delete.
public struct DeleteResponse: Sendable, Hashable {
    /// The response header.
    public var header: ResponseHeader
    /// How many keys were deleted.
    public var deleted: Int64
    /// The deleted pairs, if they were requested.
    public var previous: [KeyValue]

    /// A response with these values.
    public init(header: ResponseHeader, deleted: Int64, previous: [KeyValue] = []) {
        self.header = header
        self.deleted = deleted
        self.previous = previous
    }
}

/// Discards old revisions.
public struct CompactRequest: Sendable, Hashable {
    /// Revisions older than this one are discarded.
    public var revision: Int64
    /// Wait until the responding member has removed the old revisions from its database.
    public var physical: Bool

    /// Compacts to `revision`.
    public init(revision: Int64, physical: Bool = false) {
        self.revision = revision
        self.physical = physical
    }
}
