/// A request to watch keys.
public struct WatchRequest: Sendable, Hashable {
    /// The keys.
    public var range: KeyRange
    /// The first revision to report; nil for changes from now on.
    public var startRevision: Int64?
    /// Kinds of events to omit.
    public var leavesOut: Set<WatchEvent.Kind>
    /// Whether events contain the previous pair.
    public var returnsPrevious: Bool
    /// Whether the server periodically reports its revision if nothing changes.
    public var progressNotify: Bool
    /// Whether to report once that the server has created the watch; all later changes are reported.
    public var createdNotify: Bool
    /// Whether the watch proves that it misses no change, also where its connection is lost.
    ///
    /// It then starts again at the last revision that it knows, and compares. It ends with `compacted` if the server no
    /// longer has this revision, and with `otherCluster` if its changes are others. Without this, it starts at the next
    /// revision. If that is the compacted one, releases before 3.4.36 and 3.5.18 can omit deletions.
    public var checksContinuity = false
    /// Whether the watch also reports the notifications that the client requests for itself.
    package var reportsPosition = false

    /// Watches a range; see the properties for the options.
    public init(
        _ range: KeyRange, startRevision: Int64? = nil, leavesOut: Set<WatchEvent.Kind> = [],
        returnsPrevious: Bool = false, progressNotify: Bool = false, createdNotify: Bool = false
    ) {
        self.range = range
        self.startRevision = startRevision
        self.leavesOut = leavesOut
        self.returnsPrevious = returnsPrevious
        self.progressNotify = progressNotify
        self.createdNotify = createdNotify
    }
}

/// All changes of the watched keys at one revision, a progress notification, or the report that the watch was created.
public struct WatchUpdate: Sendable, Hashable {
    /// The revision of the events. In a progress notification, the revision up to which everything has been reported;
    /// when the watch is created, the current revision.
    public var revision: Int64
    /// The changes in order; empty for a progress notification, and when the watch is created.
    public var events: [WatchEvent]
    /// The header of the response.
    public var header: ResponseHeader
    /// Whether this reports that the watch was created.
    public var isCreated: Bool
    /// Whether it is a progress notification that no reader has asked for.
    package var isOnlyPosition = false
    /// Whether it is a progress notification that cannot have overtaken an event; only if the watch reports its position.
    var provesPosition = false

    /// An update with these values.
    public init(revision: Int64, events: [WatchEvent], header: ResponseHeader, isCreated: Bool = false) {
        self.revision = revision
        self.events = events
        self.header = header
        self.isCreated = isCreated
    }

    /// Whether this is a progress notification.
    public var isProgress: Bool { events.isEmpty && !isCreated }
}

/// One change of one key.
public struct WatchEvent: Sendable, Hashable {
    /// The kinds of changes.
    public enum Kind: Sendable, Hashable {
        /// The key was written.
        case put
        /// The key was deleted, or its lease ended.
        case delete
        /// An unknown kind from a newer server.
        case unknown(Int)
    }

    /// The kind of the change.
    public var kind: Kind
    /// The current pair; after a deletion, only the key and the revision.
    public var keyValue: KeyValue
    /// The previous pair; nil if it was not requested, did not exist, or has been compacted.
    public var previous: KeyValue?

    /// An event with these values.
    public init(kind: Kind, keyValue: KeyValue, previous: KeyValue? = nil) {
        self.kind = kind
        self.keyValue = keyValue
        self.previous = previous
    }

    /// Whether the change created the key.
    public var isCreate: Bool { kind == .put && keyValue.createRevision == keyValue.modRevision }

    /// Whether the change wrote an existing key.
    public var isModify: Bool { kind == .put && keyValue.createRevision != keyValue.modRevision }
}

/// Why a watch cannot continue: the next revision has been compacted. This is the `underlying` error of `compacted`.
public struct WatchCompaction: Error, Sendable, Hashable {
    /// The oldest revision that can still be watched.
    public var compactRevision: Int64
}
