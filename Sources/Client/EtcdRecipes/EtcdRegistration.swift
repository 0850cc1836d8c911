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
    private let board = StatusBoard()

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
    ///   - report: Called with the reason whenever the address must be registered again, and once for each outage of
    ///     etcd; nil for a line on standard error.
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

    /// Whether the address is registered, and otherwise since when and why not. It sends no request.
    public var status: EtcdServiceStatus { board.status }

    /// Reports the ``status``, and then its changes. A slow caller gets only the latest status.
    ///
    /// It returns when ``run()`` has ended, the task is cancelled, or a graceful shutdown begins.
    public func followStatus(_ body: (EtcdServiceStatus) async throws -> Void) async throws {
        try await board.follow(client, body)
    }

    /// Registers the address, and does so again whenever its lease is lost or its key is deleted.
    ///
    /// If etcd still has the lease after an outage, the registration continues with it, so the address is never absent.
    /// When the task is cancelled or a graceful shutdown begins, it removes the address and returns.
    ///
    /// - Throws: `EtcdError` if the client is closed, or if etcd denies access from the start.
    public func run() async throws {
        let loop = ServiceLoop(client, board: board, report: report)
        try await loop.run {
            try await loop.withContinuedSession(ttl: ttl) { session in
                // The lease is renewed meanwhile, so that a failed call does not cost the address.
                try await loop.retrying { try await register(with: session.lease, loop) }
            }
            let gone = EtcdError(.keyNotFound, "the key is gone, so the address is registered again", outcome: .refused)
            board.enter(.disturbed, gone)
            try await loop.revokeLease()
            throw gone
        }
    }

    /// Writes the key, and returns when the key or its lease is gone.
    private func register(with lease: Int64, _ loop: ServiceLoop) async throws {
        do throws(EtcdError) { try await manager.update([.add(name: name, endpoint, lease: lease)]) } catch {
            guard error.code == .leaseNotFound else { throw error }
            return
        }
        loop.noteAccess()
        board.assume(.active)
        try await loop.waitUntilAbsent(manager.key(name))
    }
}
