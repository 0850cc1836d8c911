public import EtcdClient
public import ServiceLifecycle

/// Lets a `ServiceGroup` run a client.
///
/// The client's `run()` returns when a graceful shutdown begins. Watches and keep-alives that share a stream then end with
/// `clientClosed`. Other calls still work, so services that stop later can use the client.
///
/// In a service, a `for` loop over a watch, a keep-alive, the leaders of an election or the addresses of a service ends
/// when the service must stop.
extension EtcdClient: Service {}

extension EtcdClient: GracefulShutdownObserver {
    package var hasGracefulShutdownBegun: Bool { Task.isShuttingDownGracefully }

    package func untilGracefulShutdown<Result: Sendable>(
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await cancelWhenGracefulShutdown { try await body() }
    }

    package func onGracefulShutdown<Result>(
        _ handler: @escaping @Sendable () -> Void, while body: () async throws -> Result
    ) async throws -> Result {
        try await withGracefulShutdownHandler(operation: body, onGracefulShutdown: handler)
    }
}
