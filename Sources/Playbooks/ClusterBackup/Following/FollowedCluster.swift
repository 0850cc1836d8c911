import BackupPlaces
import ClusterObservation
package import ClusterReading
package import EtcdClient
import PlaybookRecord

/// What a follower asks of its cluster.
package protocol FollowedCluster: Sendable {
    /// The newest revision, confirmed by a quorum.
    func look(countingKeys: Bool) async throws(EtcdError) -> ClusterLook
    /// How long a lease lasts, in seconds; nil if it has ended.
    func duration(ofLease id: Int64) async throws(EtcdError) -> Int64?
    /// Watches all keys. The cluster must still have the revision before the first one.
    func watch(
        from revision: Int64,
        _ body: (_ next: @escaping @Sendable () async throws(EtcdError) -> WatchUpdate) async throws -> Void
    ) async throws
    /// The snapshot that members with at least this revision can send now.
    func offerSnapshot(atLeast revision: Int64) async throws(StepFailure) -> SnapshotOffer
}

/// The answer of a cluster to a read.
package struct ClusterLook: Sendable {
    package var cluster: UInt64
    package var revision: Int64
    /// How many keys it has; nil if they were not counted.
    package var keys: Int64?

    package init(cluster: UInt64, revision: Int64, keys: Int64?) {
        (self.cluster, self.revision, self.keys) = (cluster, revision, keys)
    }
}

/// A snapshot that can be taken.
package struct SnapshotOffer: Sendable {
    /// The revision that it has at least.
    package var revision: Int64
    package var members: Set<UInt64> = []
    /// The size of the database in bytes.
    package var size: Int64 = 0
    /// The servers' release.
    package var release: String?
    /// Changes with users, roles and passwords, which only a snapshot has; nil if the servers do not tell.
    package var access: String?
    /// Stores it, and returns the size of the file.
    package var send:
        @concurrent @Sendable (SnapshotDownload, _ note: @Sendable (String) -> Void) async throws(StepFailure) -> Int64

    package init(
        revision: Int64,
        send:
            @escaping @concurrent @Sendable (SnapshotDownload, _ note: @Sendable (String) -> Void)
            async throws(StepFailure) -> Int64
    ) { (self.revision, self.send) = (revision, send) }
}

/// A cluster behind a client.
package struct LiveCluster: FollowedCluster {
    private let client: EtcdClient

    /// - Throws: if no member answers, or the login is refused.
    package init(_ client: EtcdClient) async throws(StepFailure) {
        _ = try await ClusterObserver(client).observe()
        self.client = client
    }

    package func look(countingKeys: Bool) async throws(EtcdError) -> ClusterLook {
        var request = GetRequest(countingKeys ? .all : .key([0]))
        request.countOnly = true
        let answer = try await client.get(request, options: .timeout(.seconds(5)))
        return ClusterLook(
            cluster: answer.header.clusterID, revision: answer.header.revision, keys: countingKeys ? answer.count : nil)
    }

    package func duration(ofLease id: Int64) async throws(EtcdError) -> Int64? {
        let found = try await client.leaseTimeToLive(id, options: .timeout(.seconds(5)))
        return found.grantedTTL > 0 ? found.grantedTTL : nil
    }

    package func watch(
        from revision: Int64,
        _ body: (_ next: @escaping @Sendable () async throws(EtcdError) -> WatchUpdate) async throws -> Void
    ) async throws {
        var request = WatchRequest(.all, startRevision: revision)
        request.checksContinuity = true
        var options = CallOptions.default
        // Without this, a member that loses the others goes silent.
        options.requireLeader = true
        try await client.watch(request, options: options) { changes in
            try await body { () async throws(EtcdError) in try await changes.next() }
        }
    }

    package func offerSnapshot(atLeast start: Int64) async throws(StepFailure) -> SnapshotOffer {
        let view: ClusterView
        do { view = try await ClusterObserver(client).observe(tryingReads: false) } catch {
            // The follower connects again by itself, so the advice for an outage does not apply.
            throw error.kind == .unreachable ? StepFailure(.unreachable, error.message) : error
        }
        let difference = await ClusterObserver(client).revisionDifference(in: view, isThorough: false)
        let sources = try SnapshotSources.ranked(view, given: difference).filter { $0.status?.revision ?? 0 >= start }
        guard let revision = sources.compactMap({ $0.status?.revision }).min() else {
            throw StepFailure(.failed, "the members are still behind revision \(start)")
        }
        var offer = SnapshotOffer(revision: revision) { [client] download, note async throws(StepFailure) in
            if let difference { note(difference.warning) }
            return try await SnapshotSources.askingEach(sources, note) { source, endpoint in
                try await download.run(DirectReader(client), endpoint, source: "\(source.reference)") { _ in }
            }.bytes
        }
        (offer.members, offer.release) = (Set(view.members.map(\.id)), view.version)
        offer.size = view.members.compactMap { $0.status?.dbSize }.max() ?? 0
        // This call crashes members of 3.4, also if another member gets it.
        if view.members.allSatisfy({ $0.version.map { !ServerVersion.isOlder($0, "3.5.0") } ?? false }) {
            offer.access = (try? await client.authStatus(options: .timeout(.seconds(5)))).map {
                "\($0.enabled) \($0.authRevision)"
            }
        }
        return offer
    }
}
