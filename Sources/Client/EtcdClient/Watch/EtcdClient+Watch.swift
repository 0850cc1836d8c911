extension EtcdClient {
    /// Watches keys while `body` runs. `body` starts when the server has created the watch, so all later changes are
    /// reported.
    ///
    /// Every change from the start revision onwards is reported exactly once and in order, one complete revision at a
    /// time. If a connection is lost, the watch continues on another one, with another endpoint if there is one. It
    /// ends with an error: `compacted` (its `underlying` is a ``WatchCompaction``) if the required revision has been
    /// compacted; `noLeader` if the options require a leader and there is none; or the server's reason for cancelling
    /// it.
    ///
    /// All watches of a client with the same endpoint and headers share one stream while ``run()`` is active, as within
    /// ``withEtcdClient(_:_:)``. A slow reader does not block the others: up to 1,024 updates or 4 MiB of keys and
    /// values are buffered for it, plus the rest of the last response. Then the server stops sending to this watch
    /// until half of the buffer has been read. The watch then continues where it was, or fails with `compacted` if that
    /// revision has been compacted in the meantime.
    ///
    /// A watch that catches up gets up to 1,000 revisions in one response, which is in memory completely: a gigabyte for
    /// values of 1 MB, and more while it is decoded. ``EtcdConfiguration/maxCallRecvMsgSize`` limits
    /// this. After a larger response, the watches of the stream continue with responses in parts, and lose nothing. If
    /// a part is too large as well, they end with `responseTooLarge`. During a response in parts, the stream waits for
    /// the reader if this is its only watch; otherwise the rest of the response is buffered.
    ///
    /// The configuration's request timeout limits the wait until the watch is created; a timeout or deadline in the
    /// options ends the watch.
    public func watch<Result>(
        _ request: WatchRequest, options: CallOptions = .default, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        try await watch(request, options, isLoop: false, body)
    }

    /// - Parameter isLoop: whether a graceful shutdown starts `body` before the watch is created, so that its loop ends.
    ///   The request must then have `createdNotify`.
    func watch<Result>(
        _ request: WatchRequest, _ options: CallOptions, isLoop: Bool, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        let buffer = StreamBuffer<WatchUpdate>(.all(limit: WatchUpdate.sizeLimit), label: "watch")
        let outlet = StreamOutlet<[WatchUpdate]>(
            deliver: { [namespace] updates in buffer.add(namespace.outer(updates), size: \.size) },
            end: { buffer.end($0) })
        let tellsOfCreation = request.createdNotify
        var request = request
        request.createdNotify = true
        request.range = try namespace.inner(request.range, "watch")
        let subscription = WatchSubscription(
            request, createBy: core.settings.requestTimeout.map { .now + $0 },
            endBy: options.end)
        return try await subscribe(core.watches, .watch, subscription, outlet, options) { stream, number in
            try await endingLoops(over: buffer) {
                do { try await buffer.waitForFirst(isLoop: isLoop) } catch {
                    guard let denial = error as any Error as? EtcdError else { throw error }
                    throw core.addingCaller(to: denial, hasToken: hasToken)
                }
                if !tellsOfCreation { _ = try await buffer.next {} }
                let watch = WatchStream(
                    buffer: buffer, release: { stream.release(number) }, askProgress: { stream.requestProgress() },
                    contact: { stream.contact })
                return try await body(watch)
            }
        }
    }

    /// Requests a progress notification for all watches with the same headers as these options. Does nothing if there
    /// are none.
    ///
    /// Releases before 3.4.25 and 3.5.8 may send it before earlier changes, so its revision is reliable only for a
    /// watch without changes.
    public func requestWatchProgress(options: CallOptions = .default) {
        core.watches.stream(StreamKey(pin, options, core.settings))?.requestProgress()
    }
}

extension WatchUpdate {
    /// The buffer limit for a slow reader.
    fileprivate static let sizeLimit = 4 << 20

    /// The size of an update for the limit: its bytes, but at least a 1,024th of the limit.
    fileprivate var size: Int {
        let bytes = events.reduce(0) { sum, event in
            let previous = event.previous.map { $0.key.count + $0.value.count } ?? 0
            return sum + event.keyValue.key.count + event.keyValue.value.count + previous
        }
        return max(bytes, Self.sizeLimit / 1024)
    }
}

/// The updates of a watch, in order; the sequence ends with an error.
public struct WatchStream: AsyncSequence, Sendable {
    let buffer: StreamBuffer<WatchUpdate>
    let release: @Sendable () -> Void
    let askProgress: @Sendable () -> Void
    let contact: @Sendable () -> StreamContact

    /// The next update.
    public func next() async throws(EtcdError) -> WatchUpdate { try await buffer.next(caughtUp: release) }

    /// The next update; for a `for` loop, nil on the graceful shutdown of a service.
    package func next(isLoop: Bool) async throws(EtcdError) -> WatchUpdate? {
        isLoop ? try await buffer.nextOfLoop(caughtUp: release) : try await next()
    }

    /// Requests a progress notification for this watch and the others on its stream.
    ///
    /// There is no notification if the watch has not been created yet, if its stream is lost before the response, or,
    /// since 3.4.38, 3.5.22 and 3.6.2, if a watch of the stream starts at a future revision. So do not rely on it
    /// alone. Releases before 3.4.25 and 3.5.8 may respond before they report earlier changes. Later ones do not
    /// respond while a watch of the stream is behind, which is frequent over the JSON gateway; there, the request
    /// reopens the stream.
    public func requestProgress() { askProgress() }

    /// Continues from the current position.
    public func makeAsyncIterator() -> Iterator { Iterator(stream: self) }

    /// An iterator over the updates.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let stream: WatchStream

        /// The next update; nil only on the graceful shutdown of a service (see `EtcdClientLifecycle`).
        public mutating func next() async throws(EtcdError) -> WatchUpdate? {
            try await stream.next(isLoop: true)
        }

        /// The next update; nil only on the graceful shutdown of a service (see `EtcdClientLifecycle`).
        public mutating func next(isolation: isolated (any Actor)?) async throws(EtcdError) -> WatchUpdate? {
            try await next()
        }
    }
}

// The short forms of a watch; ``WatchRequest`` has all options.
extension EtcdClient {
    /// Watches one key while `body` runs.
    ///
    /// - Parameters:
    ///   - key: The key to watch.
    ///   - startRevision: The first revision to report; `nil` for all changes from now.
    ///   - returnsPrevious: Whether events contain the key as it was before.
    ///   - options: Time limit and endpoint of the watch.
    ///   - body: Reads the changes. The watch ends when it returns.
    public func watch<Result>(
        _ key: some EtcdBytes, startRevision: Int64? = nil, returnsPrevious: Bool = false,
        options: CallOptions = .default, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        let request = WatchRequest(
            .key(key.etcdBytes), startRevision: startRevision, returnsPrevious: returnsPrevious)
        return try await watch(request, options: options, body)
    }

    /// Watches the keys that begin with `prefix` while `body` runs.
    ///
    /// ```swift
    /// try await client.watch(prefix: "config/") { watch in
    ///     for try await update in watch { print(update.events.map(\.keyValue.keyText)) }
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - prefix: The beginning of the keys; empty for all keys.
    ///   - startRevision: The first revision to report; `nil` for all changes from now.
    ///   - returnsPrevious: Whether events contain the key as it was before.
    ///   - options: Time limit and endpoint of the watch.
    ///   - body: Reads the changes. The watch ends when it returns.
    public func watch<Result>(
        prefix: some EtcdBytes, startRevision: Int64? = nil, returnsPrevious: Bool = false,
        options: CallOptions = .default, _ body: (WatchStream) async throws -> Result
    ) async throws -> Result {
        let request = WatchRequest(
            .prefix(prefix.etcdBytes), startRevision: startRevision, returnsPrevious: returnsPrevious)
        return try await watch(request, options: options, body)
    }
}

// Programs in other languages get a watch as a value. The compiler then says what to write here.
extension EtcdClient {
    /// A watch lives as long as its closure.
    @available(*, unavailable, message: "write watch(…) { watch in for try await update in watch { … } }")
    public func watch(
        _ key: some EtcdBytes, startRevision: Int64? = nil, returnsPrevious: Bool = false,
        options: CallOptions = .default
    ) async throws -> WatchStream { fatalError() }

    /// A watch lives as long as its closure.
    @available(*, unavailable, message: "write watch(prefix: …) { watch in for try await update in watch { … } }")
    public func watch(
        prefix: some EtcdBytes, startRevision: Int64? = nil, returnsPrevious: Bool = false,
        options: CallOptions = .default
    ) async throws -> WatchStream { fatalError() }

    /// A watch lives as long as its closure.
    @available(*, unavailable, message: "write watch(…) { watch in for try await update in watch { … } }")
    public func watch(_ request: WatchRequest, options: CallOptions = .default) async throws -> WatchStream {
        fatalError()
    }
}
