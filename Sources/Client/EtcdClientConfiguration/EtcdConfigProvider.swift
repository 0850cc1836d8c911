#if ConfigurationSupport
    public import Configuration
    public import EtcdClient
    // It makes the cache end at a graceful shutdown.
    import EtcdClientLifecycle
    import EtcdConcurrency
    import EtcdRecipes
    public import ServiceLifecycle

    /// Provides the keys of a prefix to swift-configuration, with live updates.
    ///
    /// With the prefix `config/`, the setting `http.timeout` is the key `config/http/timeout`. The provider answers from an
    /// `EtcdCache`, which is filled while ``run()`` is active.
    public struct EtcdConfigProvider: ConfigProvider, Service {
        private let client: EtcdClient
        private let cache: EtcdCache<Setting>
        private let lookup: SettingLookup

        /// A provider for the keys that begin with `prefix`.
        ///
        /// - Parameters:
        ///   - client: The client to call through.
        ///   - prefix: The beginning of the keys, usually with a slash at its end.
        ///   - secretsSpecifier: Which further values are secrets, by their keys without the prefix. A value whose key
        ///     contains `password`, `token` or `secret` is always one.
        ///   - report: Called with each `UndecodableValue`, and with each error after which the keys are read again; nil
        ///     for a line on standard error.
        public init(
            _ client: EtcdClient, prefix: String, secretsSpecifier: SecretsSpecifier<String, String> = .none,
            report: (@Sendable (any Error) -> Void)? = nil
        ) {
            let report = report ?? ServiceLoop.defaultReport(of: "EtcdConfigProvider \"\(prefix)\"")
            self.client = client
            cache = EtcdCache<Setting>(client, prefix, report) { Setting($0, previous: $1) }
            lookup = SettingLookup(prefix: prefix, secrets: secretsSpecifier, report: report)
        }

        /// Keeps the values up to date, until the task is cancelled or a graceful shutdown begins.
        public func run() async throws { try await cache.run() }

        /// Waits until the keys have been read. It throws like the same method of `EtcdCache`.
        public func waitUntilReady() async throws { try await cache.waitUntilReady() }

        /// Whether the values are current, and otherwise since when and why not. It sends no request.
        public var status: EtcdServiceStatus { cache.status }

        /// The name for access reports.
        public var providerName: String { lookup.providerName }

        /// The current value, without a request. It throws until the provider is ready.
        public func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
            try snapshot().value(forKey: key, type: type)
        }

        /// Reads the value from etcd. This also works before the provider runs.
        public func fetchValue(forKey key: AbsoluteConfigKey, type: ConfigType) async throws -> LookupResult {
            let name = SettingLookup.name(of: key)
            let pair = try await client.get(lookup.prefix + name)
            return try lookup.result(pair.map { Setting($0.value, previous: cache[name]) }, name: name, type: type)
        }

        /// All values at one revision.
        public func snapshot() -> any ConfigSnapshot { Snapshot(state: cache.snapshot, lookup: lookup) }

        /// Reports the value once the provider is ready, and then its changes.
        ///
        /// If the provider is not ready after five seconds, the watch first gets the error that a lookup would throw.
        public func watchValue<Return: ~Copyable>(
            forKey key: AbsoluteConfigKey, type: ConfigType,
            updatesHandler: (ConfigUpdatesAsyncSequence<Result<LookupResult, any Error>, Never>) async throws -> Return
        ) async throws -> Return {
            try await following(SettingLookup.name(of: key)) { snapshots in
                let values = snapshots.map { snapshot in Result { try snapshot.value(forKey: key, type: type) } }
                return try await updatesHandler(ConfigUpdatesAsyncSequence(values))
            }
        }

        /// Reports a snapshot once the provider is ready, and then after each change.
        ///
        /// If the provider is not ready after five seconds, the watch first gets a snapshot whose lookups throw.
        public func watchSnapshot<Return: ~Copyable>(
            updatesHandler: (ConfigUpdatesAsyncSequence<any ConfigSnapshot, Never>) async throws -> Return
        ) async throws -> Return {
            try await following(nil) { try await updatesHandler(ConfigUpdatesAsyncSequence($0)) }
        }

        /// Feeds a stream of snapshots while `body` runs. A task group cannot return a value that is not copyable.
        private func following<Return: ~Copyable>(
            _ name: String?, _ body: (AsyncStream<any ConfigSnapshot>) async throws -> Return
        ) async throws -> Return {
            let (snapshots, sink) = AsyncStream<any ConfigSnapshot>.makeStream(bufferingPolicy: .bufferingNewest(1))
            let feeding = Task { await feed(sink, name: name) }
            defer { feeding.cancel() }
            return try await body(snapshots)
        }

        /// - Parameter name: the only setting whose changes matter; nil for all.
        private func feed(_ sink: AsyncStream<any ConfigSnapshot>.Continuation, name: String?) async {
            defer { sink.finish() }
            if await isSlowToStart() { sink.yield(snapshot()) }
            var isFirst = true
            // The error that ends the cache is thrown by `run()`.
            try? await cache.follow { changes in
                let matters = name.map { changes.updated[$0] != nil || changes.removed.contains($0) } ?? true
                if isFirst || matters { sink.yield(snapshot()) }
                isFirst = false
            }
        }

        /// A reader yields nothing until each of its providers has, so a service could not start without etcd.
        private func isSlowToStart() async -> Bool {
            await withTaskGroup(of: Bool.self) { group in
                group.addTask {
                    try? await cache.waitUntilReady()
                    return false
                }
                group.addTask { (try? await Task.sleep(for: .seconds(5))) != nil }
                defer { group.cancelAll() }
                return await group.next() ?? false
            }
        }
    }

    private struct Snapshot: ConfigSnapshot {
        let state: EtcdCache<Setting>.Snapshot
        let lookup: SettingLookup

        var providerName: String { lookup.providerName }

        func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
            // "No value" would claim that the key does not exist.
            guard state.revision > 0 else {
                throw EtcdError.configuration(
                    "\(providerName) has not read its keys yet; run it, and call waitUntilReady() first")
            }
            let name = SettingLookup.name(of: key)
            return try lookup.result(state.values[name], name: name, type: type)
        }
    }
#endif
