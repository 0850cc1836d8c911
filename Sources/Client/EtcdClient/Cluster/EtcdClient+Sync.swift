extension EtcdClient {
    /// Replaces the endpoints by the client URLs of the cluster's voters.
    ///
    /// Learners and members that have not started are ignored. So are URLs with another scheme than the current
    /// endpoints, and unknown Unix sockets, which may be on another host. If no URL is left, nothing changes.
    ///
    /// - Returns: The current endpoints.
    @discardableResult
    public func sync(options: CallOptions = .default) async throws(EtcdError) -> [EtcdEndpoint] {
        let present = core.endpoints
        let usesTLS = present.contains(where: \.usesTLS)
        let members = try await memberList(options: options).members
        let urls = members.filter { $0.isStarted && !$0.isLearner }.flatMap(\.clientURLs)
        var found: [EtcdEndpoint] = []
        for case let endpoint? in urls.map({ try? EtcdEndpoint($0, usesTLSWithoutScheme: usesTLS) })
        where endpoint.usesTLS == usesTLS && !found.contains(endpoint) {
            if endpoint.socketPath != nil && !present.contains(endpoint) { continue }
            found.append(endpoint)
        }
        if !found.isEmpty { core.replaceEndpoints(found, isSync: true) }
        return core.endpoints
    }

    /// Repeats the sync until the task is cancelled.
    func syncRepeatedly(every interval: Duration) async {
        while true {
            do {
                try await Task.sleep(for: interval)
            } catch {
                return
            }
            // If the cluster does not respond, the endpoints remain unchanged.
            for client in [self] + core.reserves.map(pinned) {
                if (try? await client.sync(options: .timeout(syncTimeout))) != nil { break }
            }
        }
    }

    /// Throws `oldCluster` if a server is older than 3.6, or the error if a server's status cannot be read.
    ///
    /// ``withEtcdClient(_:_:)`` calls it if the configuration has `reject-old-cluster`. If you create a client in
    /// another way, call it yourself.
    public func refuseOldServers() async throws(EtcdError) {
        for endpoint in endpoints {
            let version = try await release(of: endpoint)
            guard Self.isTooOld(version) else { continue }
            throw EtcdError(
                .oldCluster, serverTooOld(version), outcome: .notSent, endpoint: endpoint, endpoints: [endpoint])
        }
    }

    // Newer servers show their status only to users with the role root, but their `/version` page to everyone.
    private func release(of endpoint: EtcdEndpoint) async throws(EtcdError) -> String {
        do { return try await status(of: endpoint).version } catch {
            guard error.code == .permissionDenied, let versions = try? await serverVersions(of: endpoint) else {
                throw error
            }
            return versions.server
        }
    }

    /// Whether a server with this release is more than one minor version older than the API of this library.
    package static func isTooOld(_ version: String) -> Bool {
        let numbers = versionNumbers(version)
        return numbers.count >= 2 && numbers.lexicographicallyPrecedes(oldestSupported)
    }
}

/// The numbers that a server's version begins with: `[3, 5, 16]` for `3.5.16`, and `[3, 6]` for `3.6.0-rc.1`.
func versionNumbers(_ version: String) -> [Int] {
    version.split(separator: ".").map { Int($0) }.prefix { $0 != nil }.compactMap(\.self)
}

private let syncTimeout = Duration.seconds(5)
/// The minor release before the API of this library.
private let oldestSupported = [3, 6]

private func serverTooOld(_ version: String) -> String {
    "the server is etcd \(version), older than \(oldestSupported[0]).\(oldestSupported[1]), and reject-old-cluster is on"
}
