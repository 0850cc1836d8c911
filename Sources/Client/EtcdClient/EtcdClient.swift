/// A client of one etcd cluster.
///
/// Get one from ``withEtcdClient(_:_:)``, or create one and ``close()`` it. All methods can be called from several
/// tasks at the same time. Cancelling a task ends its call immediately; the connection stays open.
public final class EtcdClient: Sendable {
    let core: ClientCore
    /// The only endpoint of this view; nil to use all endpoints of the client.
    let pin: EtcdEndpoint?
    /// The prefix that this view adds to every key.
    let namespace: Namespace
    /// The condition for all transactions of this view that write; nil for none.
    let fence: WriteFence?
    /// Whether cancelling the task also cancels the call instead of waiting for its response. `nil`: always.
    let cancelsCalls: (@Sendable () -> Bool)?

    init(
        core: ClientCore, pin: EtcdEndpoint?, namespace: Namespace = Namespace(), fence: WriteFence? = nil,
        cancelsCalls: (@Sendable () -> Bool)? = nil
    ) {
        self.core = core
        self.pin = pin
        self.namespace = namespace
        self.fence = fence
        self.cancelsCalls = cancelsCalls
    }

    /// Creates a client with this configuration. It connects with the first call. If DNS provides the endpoints, look
    /// them up first with ``EtcdConfiguration/discovered()``.
    public convenience init(_ configuration: EtcdConfiguration) throws(EtcdError) {
        try self.init(configuration, transport: configuration.wireFormat.connect)
    }

    /// Creates a client for the servers at these URLs, such as `http://127.0.0.1:2379`. It connects with the first
    /// call.
    public convenience init(url: String, _ more: String...) throws(EtcdError) {
        try self.init(EtcdConfiguration(endpoints: [url] + more))
    }

    /// Creates a client that uses a custom transport for the configuration's endpoints.
    ///
    /// The transport is responsible for the connection settings in the configuration (TLS, dial and keep-alive times).
    public convenience init(
        _ configuration: EtcdConfiguration, over transport: some EtcdTransport
    ) throws(EtcdError) {
        try self.init(configuration) { _ in CustomTransport(transport) }
    }

    /// Creates a client with the transport that `connect` returns.
    package convenience init(
        _ configuration: EtcdConfiguration,
        transport connect: (ClientSettings) throws(EtcdError) -> any ClientTransport
    ) throws(EtcdError) {
        try configuration.validated()
        let settings = ClientSettings(configuration)
        let endpoints = try configuration.parsedEndpoints()
        var transport = try connect(settings)
        let health = (transport as? GRPCTransport).flatMap {
            configuration.checksHealth ? HealthWatches($0, settings) : nil
        }
        if !configuration.interceptors.isEmpty {
            transport = InterceptedTransport(transport, configuration.interceptors)
        }
        let core = ClientCore(endpoints, settings, transport, configuration.effectiveCredentials, health: health)
        self.init(core: core, pin: nil)
    }

    /// Loads OpenSSL, which the first call with TLS would otherwise load.
    ///
    /// It takes some milliseconds, in which a program can do other work before it connects. It never fails: if the
    /// library is missing, calls report it. Do not exit the process while this runs.
    public static func prepare() { GRPCTransport.prepare() }

    /// The endpoints for calls.
    public var endpoints: [EtcdEndpoint] { pin.map { [$0] } ?? core.endpoints }

    /// The state of each endpoint, in order.
    public var endpointStates: [EndpointState] { core.endpointStates }

    /// The same client with its connections and tokens, but all calls use only `endpoint`.
    ///
    /// If the endpoint cannot be connected to, calls fail immediately unless ``CallOptions/waitsForReady`` is set.
    public func pinned(to endpoint: EtcdEndpoint) -> EtcdClient {
        EtcdClient(core: core, pin: endpoint, namespace: namespace, fence: fence, cancelsCalls: cancelsCalls)
    }

    /// The same client with its connections and tokens, but with `prefix` added to every key.
    ///
    /// Reads, writes, transactions, watches and the keys of leases are limited to keys with this prefix; a range
    /// without an end ends with the prefix. Namespaces can be nested. Calls that do not use keys are unchanged, and
    /// permissions contain complete keys.
    public func namespaced(_ prefix: some EtcdBytes) -> EtcdClient {
        EtcdClient(
            core: core, pin: pin, namespace: Namespace(prefix: namespace.prefix + prefix.etcdBytes), fence: fence,
            cancelsCalls: cancelsCalls)
    }

    /// Replaces the endpoints, for this client and all its views that are not pinned. Watches and keep-alives move to
    /// the new endpoints if necessary, without missing anything.
    public func setEndpoints(_ endpoints: [EtcdEndpoint]) { core.replaceEndpoints(endpoints) }

    /// Turns later calls away from these endpoints, if there is another one.
    package func avoid(_ avoided: [EtcdEndpoint]) {
        guard endpoints.contains(where: { !avoided.contains($0) }) else { return }
        for _ in avoided { avoided.forEach(core.leave) }
    }

    /// Makes the next call log in again, because another cluster serves at the endpoints now.
    package func dropToken() { core.tokens.replaceProvider(core.tokens.currentProvider) }

    /// Sets the credentials for later calls. `nil` makes them anonymous.
    public func setCredentials(_ provider: EtcdConfiguration.CredentialsProvider?) {
        core.tokens.replaceProvider(provider)
    }

    /// The user name of the credentials; nil if there are none, if they are a token, or if they cannot be read.
    package func username() async -> String? { await core.tokens.user() }

    /// Whether the client has a valid token from a login.
    package var hasToken: Bool { core.tokens.present != nil }

    /// Whether ``close()`` has been called.
    package var isClosed: Bool { core.isClosed }

    /// Closes the client: calls in progress and all later ones fail with `clientClosed`. It is safe to call it again.
    public func close() { core.close() }
}

/// Runs `body` with a client, and closes it afterwards.
///
/// The client connects with its first call; endpoints from DNS are looked up before.
///
/// Throws `configuration` if the configuration is invalid, `oldCluster` if it rejects old servers and there is one, and
/// the errors of `body`.
@discardableResult
public func withEtcdClient<Result: Sendable>(
    _ configuration: EtcdConfiguration, _ body: (EtcdClient) async throws -> Result
) async throws -> Result {
    try configuration.validated()
    return try await use(try EtcdClient(await configuration.discovered()), configuration, body)
}

/// Runs `body` with a client that uses a custom transport, and closes both afterwards.
@discardableResult
public func withEtcdClient<Result: Sendable>(
    _ configuration: EtcdConfiguration, over transport: some EtcdTransport,
    _ body: (EtcdClient) async throws -> Result
) async throws -> Result {
    try configuration.validated()
    return try await use(try EtcdClient(await configuration.discovered(), over: transport), configuration, body)
}

private func use<Result: Sendable>(
    _ client: EtcdClient, _ configuration: EtcdConfiguration, _ body: (EtcdClient) async throws -> Result
) async throws -> Result {
    defer { client.close() }
    if configuration.rejectOldCluster { try await client.refuseOldServers() }
    let isFirst = client.core.background.begin()
    return try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { await client.work(isFirst: isFirst) }
        defer {
            client.close()
            group.cancelAll()
        }
        return try await body(client)
    }
}

extension EtcdClient {
    /// Runs the shared work of a client until the task is cancelled: the streams of watches and keep-alives, and the
    /// sync of endpoints.
    ///
    /// ``withEtcdClient(_:_:)`` calls it automatically. A client that you create in another way also works without it,
    /// but then each watch and keep-alive has a separate stream, and endpoints are not synced. Watches and keep-alives
    /// that share a stream end with `clientClosed` when this returns.
    ///
    /// With the product `EtcdClientLifecycle`, it also returns when a graceful shutdown begins.
    public func run() async {
        let isFirst = core.background.begin()
        try? await cancellingAtShutdown { await self.work(isFirst: isFirst) }
    }

    /// Whether ``run()`` is active.
    package var isRunning: Bool { core.background.isRunning }

    /// The number of shared streams.
    package var sharedStreams: (watch: Int, keepAlive: Int) { (core.watches.count, core.keepAlives.count) }

    /// The number of jobs that ``run()`` is executing for them.
    package var jobsUnderWay: Int { core.background.count }

    /// - Parameter isFirst: whether no other task is running them already.
    func work(isFirst: Bool) async {
        guard isFirst else { return await Signal().wait() }
        await withTaskGroup(of: Void.self) { group in
            if let interval = core.settings.autoSyncInterval {
                group.addTask { await self.syncRepeatedly(every: interval) }
            }
            await core.background.run()
        }
    }
}

extension EtcdClient {
    /// A client with the same settings, endpoints and connections, but with other credentials.
    ///
    /// Closing this client also ends the calls of the other one, which does not need to be closed.
    package func acting(as provider: @escaping EtcdConfiguration.CredentialsProvider) -> EtcdClient {
        EtcdClient(
            core: ClientCore(core.endpoints, core.settings, core.transport, provider), pin: pin,
            namespace: namespace)
    }
}
