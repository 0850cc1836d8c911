/// The progress of a watch, which remains valid after a lost connection.
package struct WatchState: Sendable {
    /// The first revision that has not been reported yet; 0 until the server has returned its current revision.
    package private(set) var next: Int64
    /// The events of a revision that may continue in the next part of a response.
    private var parts: [WatchEvent] = []
    /// Whether to report that the watch was created.
    private var tellsOfCreation: Bool
    /// Whether the server must still have the last known revision; see ``WatchRequest/checksContinuity``.
    private let checksContinuity: Bool
    /// The last reported events. If the watch checks them, the next stream begins with the same.
    private var last: [WatchEvent] = []
    private var isResumed = false
    /// The server has confirmed that all events up to this revision were reported.
    private var confirmed: Int64 = 0

    package init(startRevision: Int64?, createdNotify: Bool = false, checksContinuity: Bool = false) {
        next = max(0, startRevision ?? 0)
        tellsOfCreation = createdNotify
        self.checksContinuity = checksContinuity
    }

    /// The revision from which to request changes; 0 for all from now on.
    package var start: Int64 { checksContinuity ? max(next - 1, min(next, 1)) : next }

    /// Whether more parts of the response follow.
    package var isAmidAnswer: Bool { !parts.isEmpty }

    /// Starts a stream; incomplete data of an earlier one is sent again.
    package mutating func open() {
        parts = []
        isResumed = true
    }

    /// Takes a progress notification that cannot have overtaken an event.
    mutating func confirm(upTo revision: Int64) {
        confirmed = max(confirmed, revision)
        // Otherwise, the next stream repeats the last events as long as they are kept, because they reveal a restore.
        if !checksContinuity { next = max(next, revision.successor) }
    }

    /// Continues behind a compaction, if it has removed nothing that the watch still needs.
    mutating func pass(compaction revision: Int64) -> Bool {
        guard revision > start, revision <= confirmed else { return false }
        next = confirmed.successor
        return true
    }

    /// Handles a response.
    ///
    /// - Parameter last: what the watch before this one on the stream has received.
    /// - Returns: the complete updates, one per revision.
    /// - Throws: why the watch has ended.
    package mutating func take(
        _ message: WatchStreamResponse, _ last: inout LastUpdates
    ) throws(EtcdError) -> [WatchUpdate] {
        if message.isCancelled || message.compactRevision > 0 { throw message.end }
        if message.isCreated {
            if next == 0 { next = message.header.revision.successor }
            guard tellsOfCreation else { return [] }
            tellsOfCreation = false
            return [WatchUpdate(created: message)]
        }
        guard !message.events.isEmpty || message.isFragment || !parts.isEmpty else { return progress(message) }
        guard message.isFragment || !parts.isEmpty else {
            return try updates(message.events, message.header, &last)
        }
        let events = parts + message.events
        // The server splits a response with many revisions by size, so the last revision may continue in the next part.
        let open = message.isFragment ? events.last?.keyValue.modRevision : nil
        let complete = events.prefix { $0.keyValue.modRevision != open }
        parts = Array(events[complete.endIndex...])
        return try updates(Array(complete), message.header, &last)
    }

    private mutating func progress(_ message: WatchStreamResponse) -> [WatchUpdate] {
        let revision = message.header.revision
        // Everything up to this revision has been reported, so a new stream continues after it. Old releases can send it
        // before earlier changes.
        if !checksContinuity { next = max(next, revision.successor) }
        return [WatchUpdate(progress: message)]
    }

    private mutating func updates(
        _ events: [WatchEvent], _ header: ResponseHeader, _ shared: inout LastUpdates
    ) throws(EtcdError) -> [WatchUpdate] {
        if checksContinuity, !events.isEmpty {
            if isResumed { try compare(events) }
            isResumed = false
            let revision = events.last?.keyValue.modRevision
            last = events.filter { $0.keyValue.modRevision == revision }
        }
        if let updates = shared.updates(events, header, from: next) {
            next = updates.last?.revision.successor ?? next
            return updates
        }
        let updates = newUpdates(events, header)
        shared.keep(updates, of: events, header)
        return updates
    }

    /// Compares the first events of a new stream with the last reported ones.
    private func compare(_ events: [WatchEvent]) throws(EtcdError) {
        guard let revision = last.first?.keyValue.modRevision, revision == next - 1 else { return }
        let known = Set(last.lazy.map(\.change))
        let again = Set(events.lazy.filter { $0.keyValue.modRevision == revision }.map(\.change))
        // Old releases remove deletions of the compacted revision.
        guard again.isSubset(of: known), known.allSatisfy({ $0.kind == .delete || again.contains($0) }) else {
            throw .otherHistory(at: revision)
        }
    }

    private mutating func newUpdates(_ events: [WatchEvent], _ header: ResponseHeader) -> [WatchUpdate] {
        if let revision = events.first?.keyValue.modRevision, revision >= next,
            events.allSatisfy({ $0.keyValue.modRevision == revision })
        {
            next = revision.successor
            return [WatchUpdate(revision: revision, events: events, header: header)]
        }
        var updates: [WatchUpdate] = []
        for event in events where event.keyValue.modRevision >= next {
            let revision = event.keyValue.modRevision
            if let last = updates.indices.last, updates[last].revision == revision {
                updates[last].events.append(event)
            } else {
                updates.append(WatchUpdate(revision: revision, events: [event], header: header))
            }
        }
        if let last = updates.last { next = last.revision.successor }
        return updates
    }
}

/// The updates that one watch has received. Other watches of the same keys get the same events one after the other, and
/// then share the updates.
package struct LastUpdates: Sendable {
    private var events: [WatchEvent] = []
    private var header = ResponseHeader()
    private var updates: [WatchUpdate] = []

    package init() {}

    /// The updates of these events; nil if they are others, or if they begin before a revision.
    fileprivate func updates(_ events: [WatchEvent], _ header: ResponseHeader, from next: Int64) -> [WatchUpdate]? {
        guard let first = updates.first, first.revision >= next, events.count == self.events.count else { return nil }
        // Events that were decoded once are in the same place.
        let isSame = events.withUnsafeBufferPointer { events in
            self.events.withUnsafeBufferPointer { $0.baseAddress == events.baseAddress }
        }
        return isSame && header == self.header ? updates : nil
    }

    fileprivate mutating func keep(_ updates: [WatchUpdate], of events: [WatchEvent], _ header: ResponseHeader) {
        // Some of the events may have been left out.
        guard updates.first?.revision == events.first?.keyValue.modRevision else { return }
        self.updates = updates
        self.events = events
        self.header = header
    }
}

extension WatchUpdate {
    /// A progress notification.
    init(progress message: WatchStreamResponse) {
        self.init(revision: message.header.revision, events: [], header: message.header)
    }

    /// The report that the watch was created.
    fileprivate init(created message: WatchStreamResponse) {
        self.init(revision: message.header.revision, events: [], header: message.header, isCreated: true)
    }
}

extension Int64 {
    /// The next revision; a faulty server can send any number.
    fileprivate var successor: Int64 { self == .max ? .max : self + 1 }
}

extension WatchEvent {
    /// The event without the previous pair, which may have been compacted since.
    fileprivate var change: WatchEvent { WatchEvent(kind: kind, keyValue: keyValue) }
}

extension EtcdError {
    fileprivate static func otherHistory(at revision: Int64) -> EtcdError {
        EtcdError(
            .otherCluster,
            """
            the cluster's changes at revision \(revision) differ from the changes seen earlier, as after a restore
            """,
            outcome: .refused, method: "watch"
        ).ofRead
    }
}

extension WatchStreamResponse {
    /// The server's reason without gRPC's prefix.
    var serverReason: String {
        guard let range = reason.firstRange(of: "desc = ") else { return reason }
        return String(reason[range.upperBound...])
    }

    /// Why the server cancelled the watch.
    var end: EtcdError {
        if compactRevision > 0 {
            return EtcdError(
                .compacted, "the next revision of the watch is compacted: the oldest revision is \(compactRevision)",
                outcome: .refused, method: "watch", underlying: WatchCompaction(compactRevision: compactRevision))
        }
        let code = ServerErrorTable.row(forMessage: serverReason)?.code ?? .watchCancelled
        let message = serverReason.isEmpty ? "the server cancelled the watch" : serverReason
        return EtcdError(code, message, outcome: .refused, method: "watch")
    }
}
