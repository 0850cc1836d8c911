/// Tells the client of the graceful shutdown of the service that calls it.
///
/// The client conforms in `EtcdClientLifecycle`, so that only users of that product build swift-service-lifecycle.
package protocol GracefulShutdownObserver: Sendable {
    /// Whether the graceful shutdown of the calling task has begun.
    var hasGracefulShutdownBegun: Bool { get }
    /// Runs `body`, and cancels it when a graceful shutdown begins.
    func untilGracefulShutdown<Result: Sendable>(
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result
    /// Runs `body`, and calls `handler` if a graceful shutdown begins in the meantime, or has begun.
    func onGracefulShutdown<Result>(
        _ handler: @escaping @Sendable () -> Void, while body: () async throws -> Result
    ) async throws -> Result
}

extension EtcdClient {
    /// Whether the client conforms is known only at run time.
    private var shutdownObserver: (any GracefulShutdownObserver)? {
        let client: any Sendable = self
        return client as? any GracefulShutdownObserver
    }

    /// Whether the calling task belongs to a service whose graceful shutdown has begun.
    package var isShuttingDown: Bool { shutdownObserver?.hasGracefulShutdownBegun ?? false }

    /// Runs `body`, and cancels it when a graceful shutdown begins.
    package func cancellingAtShutdown<Result: Sendable>(
        if isWanted: Bool = true, _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        guard isWanted, let shutdownObserver else { return try await body() }
        return try await shutdownObserver.untilGracefulShutdown(body)
    }

    /// Runs `body`, and calls `handler` if a graceful shutdown begins in the meantime, or has begun.
    package func atShutdown<Result>(
        _ handler: @escaping @Sendable () -> Void, while body: () async throws -> Result
    ) async throws -> Result {
        guard let shutdownObserver else { return try await body() }
        return try await shutdownObserver.onGracefulShutdown(handler, while: body)
    }

    /// Runs `body`. On graceful shutdown, loops over the buffer's values end, so that a service can end.
    func endingLoops<Element, Result>(
        over buffer: StreamBuffer<Element>, while body: () async throws -> Result
    ) async throws -> Result {
        try await atShutdown({ buffer.endLoops() }, while: body)
    }

    /// Completes work although the caller may be cancelled, as `completing` does.
    ///
    /// During a graceful shutdown, the end of the program would cut the work off. So the caller then waits up to `limit`,
    /// unless no member accepts a connection.
    package func completingBeforeExit(within limit: Duration, _ body: @escaping @Sendable () async -> Void) async {
        let start = ContinuousClock.now
        let work = Task { await body() }
        while await completing({ await work.value }) == nil {
            guard isShuttingDown, start.duration(to: .now) < limit else { return }
            if core.hasMissedConnections(to: endpoints, since: start) { return }
        }
    }
}
