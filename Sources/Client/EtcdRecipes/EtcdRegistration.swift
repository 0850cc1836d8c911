public import EtcdClient
import EtcdConcurrency

/// Keeps one address of a service in etcd while the program runs.
///
/// The key is that of ``EndpointManager``, and of clientv3's `naming/endpoints`. With `EtcdClientLifecycle`, a
/// registration is a `Service`.
public struct EtcdRegistration: Sendable {
    private let client: EtcdClient
    private let manager: EndpointManager
    private let name: String
    private let endpoint: NamingEndpoint
    private let ttl: Duration
    private let report: ServiceLoop.Report

    /// A registration that exists while ``run()`` is active.
    ///
    /// - Parameters:
    ///   - client: The client to call through.
    ///   - target: The service's name, without a slash at its end.
    ///   - name: The name of this instance. If two instances have the same name, the later one replaces the earlier
    ///     one, which registers again when the key is gone.
    ///   - address: The address, as `host:port`.
    ///   - metadata: Additional data for those who find the address.
    ///   - ttl: How long the address remains if this program dies, rounded up to full seconds.
    ///   - report: Called with the reason whenever the address must be registered again; nil for a line on standard
    ///     error.
    public init(
        _ client: EtcdClient, target: String, name: String, address: String, metadata: NamingMetadata = .null,
        ttl: Duration = .seconds(15), report: (@Sendable (any Error) -> Void)? = nil
    ) {
        self.client = client
        manager = EndpointManager(client, target: target)
        self.name = name
        endpoint = NamingEndpoint(address: address, metadata: metadata)
        self.ttl = ttl
        self.report = report ?? ServiceLoop.defaultReport(of: "EtcdRegistration \"\(target)/\(name)\"")
    }

    /// Registers the address, and does so again whenever its lease is lost or its key is deleted.
    ///
    /// When the task is cancelled or a graceful shutdown begins, it removes the address and returns.
    ///
    /// - Throws: `EtcdError` if the client is closed, or if etcd denies access from the start.
    public func run() async throws {
        let loop = ServiceLoop(client, report: report)
        try await loop.run {
            try await loop.withSession(ttl: ttl) { session in
                try await manager.update([.add(name: name, endpoint, lease: session.lease)])
                loop.noteAccess()
                try await client.waitUntilAbsent(manager.key(name))
                throw EtcdError(.keyNotFound, "the key is gone, so the address is registered again", outcome: .refused)
            }
        }
    }
}
