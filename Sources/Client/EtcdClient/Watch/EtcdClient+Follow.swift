extension EtcdClient {
    /// Reports the keys that begin with `prefix`, and then every change of them, until the task is cancelled.
    ///
    /// ```swift
    /// var services: [String: String] = [:]
    /// try await client.follow(prefix: "services/") { events in
    ///     for event in events {
    ///         services[event.keyValue.keyText] = event.kind == .put ? event.keyValue.valueText : nil
    ///     }
    /// }
    /// ```
    ///
    /// The first events are all existing pairs; there may be none. After that, the events of each revision come together.
    /// If a watch cannot continue, because its next revision was compacted or the cluster was restored, the keys are read
    /// again and compared: `body` gets the differences, deletions included.
    ///
    /// With `EtcdClientLifecycle`, it returns at a graceful shutdown, also before its first read.
    ///
    /// In an actor, `body` can use the actor's state.
    ///
    /// - Parameters:
    ///   - prefix: The beginning of the keys; empty for all keys.
    ///   - options: The endpoint, and whether a leader is required. A time limit ends everything.
    ///   - body: Takes the events. The next ones wait until it returns.
    /// - Throws: why the keys cannot be read or watched any more, and the errors of `body`.
    public func follow(
        prefix: some EtcdBytes, options: CallOptions = .default, _ body: ([WatchEvent]) async throws -> Void
    ) async throws {
        try await follow(.prefix(prefix.etcdBytes), options, isLoop: true, body)
    }

    /// Follows a range while `body` reads the events as updates, which have no revision.
    ///
    /// `body` starts after the first read, or at a graceful shutdown.
    package func following<Result>(
        _ range: KeyRange, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        let (buffer, taken) = (StreamBuffer<WatchUpdate>(.all(limit: 1), label: "watch"), Signal())
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                do {
                    try await self.follow(range, .default, isLoop: false) { events in
                        let update = WatchUpdate(revision: 0, events: events, header: ResponseHeader())
                        if buffer.add([update]) { await taken.wait() }
                    }
                } catch { buffer.end(error as? EtcdError ?? .cancelled("watch")) }
            }
            defer { group.cancelAll() }
            let stream = WatchStream(buffer: buffer, release: { taken.set() }, askProgress: {})
            return try await endingLoops(over: buffer) {
                try await buffer.waitForFirst(isLoop: true)
                return try await body(stream)
            }
        }
    }

    /// - Parameter isLoop: whether it returns on the graceful shutdown of a service.
    private func follow(
        _ range: KeyRange, _ options: CallOptions, isLoop: Bool, _ body: ([WatchEvent]) async throws -> Void
    ) async throws {
        var options = options
        (options.deadline, options.timeout) = (options.end, nil)
        var known = FollowedKeys()
        var isFirst = true
        while true {
            let reading: FollowedKeys.Reading
            do {
                reading = try await read(KeyPages(self, range, size: 1000, options: options), known, isLoop: isLoop)
            } catch let error as EtcdError where error.endsHistory {
                continue
            } catch let error as EtcdError where error.code == .cancelled && isLoop && isShuttingDown {
                return
            }
            known = reading.keys
            if isFirst || !reading.events.isEmpty { try await body(reading.events) }
            isFirst = false
            var request = WatchRequest(range, startRevision: reading.revision + 1, createdNotify: true)
            request.checksContinuity = true
            // An error of `body` may look like one of the watch.
            var failure: (any Error)?
            do {
                return try await watch(request, options, isLoop: isLoop) { watch in
                    while let update = try await watch.next(isLoop: isLoop) {
                        if update.events.isEmpty { continue }
                        known.take(update.events)
                        do { try await body(update.events) } catch {
                            failure = error
                            throw error
                        }
                    }
                }
            } catch let error as EtcdError where failure == nil && error.endsHistory {
                if error.code == .otherCluster { known.doubtAll() }
            }
        }
    }

    private func read(_ pages: KeyPages, _ known: FollowedKeys, isLoop: Bool) async throws -> FollowedKeys.Reading {
        guard isLoop else { return try await known.read(pages) }
        return try await cancellingAtShutdown { try await known.read(pages) }
    }
}

/// The keys that a follower has been told of.
private struct FollowedKeys {
    /// The revision at which each was written; 0 if it must be reported again.
    var revisions: [[UInt8]: Int64] = [:]

    /// All keys at one revision.
    struct Reading {
        let keys: FollowedKeys
        /// What is different from the keys that were known.
        let events: [WatchEvent]
        let revision: Int64
    }

    func read(_ pages: KeyPages) async throws(EtcdError) -> Reading {
        var events: [WatchEvent] = []
        var found: [[UInt8]: Int64] = [:]
        var revision: Int64 = 0
        var iterator = pages.makeAsyncIterator()
        while let page = try await iterator.next() {
            revision = page.header.revision
            for pair in page {
                found[pair.key] = pair.modRevision
                if revisions[pair.key] != pair.modRevision { events.append(WatchEvent(kind: .put, keyValue: pair)) }
            }
        }
        let gone = revisions.keys.filter { found[$0] == nil }.sorted { $0.lexicographicallyPrecedes($1) }
        let deletions = gone.map { WatchEvent(deleted: $0, at: revision) }
        return Reading(keys: FollowedKeys(revisions: found), events: deletions + events, revision: revision)
    }

    mutating func take(_ events: [WatchEvent]) {
        for event in events {
            revisions[event.keyValue.key] = event.kind == .delete ? nil : event.keyValue.modRevision
        }
    }

    /// Another cluster can have other values at the same revisions.
    mutating func doubtAll() { revisions = revisions.mapValues { _ in 0 } }
}

extension WatchEvent {
    fileprivate init(deleted key: [UInt8], at revision: Int64) {
        self.init(
            kind: .delete,
            keyValue: KeyValue(key: key, value: [], createRevision: 0, modRevision: revision, version: 0, lease: 0))
    }
}

extension EtcdError {
    /// Whether a watch has ended because the revisions that it needs no longer exist.
    package var endsHistory: Bool { code == .compacted || code == .otherCluster }
}
