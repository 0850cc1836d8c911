import BackupStorage
package import ClusterObservation
package import ClusterReading
package import EtcdClient
package import EtcdSnapshot
import PlaybookRecord

/// What a `follow` process asks of its cluster.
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
    /// Compares the members; nil if they cannot be observed.
    func compareMembers() async -> MemberComparison?
    /// The same cluster, read only through these members.
    ///
    /// - Throws: if none of them serves.
    func restricted(to members: [MemberView]) async throws(EtcdError) -> any FollowedCluster
}

/// The answer of a cluster to a read.
package struct ClusterLook: Sendable {
    package var cluster: UInt64
    package var revision: Int64
    /// How many keys it has; nil if they were not counted.
    package var keys: Int64?
    /// The member that has answered.
    package var member: UInt64 = 0

    package init(cluster: UInt64, revision: Int64, keys: Int64?) {
        self.cluster = cluster
        self.revision = revision
        self.keys = keys
    }
}

/// A snapshot that can be taken.
package struct SnapshotOffer: Sendable {
    /// The revision that it has at least.
    package var revision: Int64
    package var owner = BackupOwner()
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
    ) {
        self.revision = revision
        self.send = send
    }
}

/// A cluster behind a client.
package struct LiveCluster: FollowedCluster {
    private let whole: EtcdClient
    /// The client for keys and leases, which may be tied to one member.
    private var client: EtcdClient
    /// The members that may send a snapshot; nil for all.
    private var allowed: Set<UInt64>?

    /// - Throws: if no member answers, or the login is refused.
    package init(_ client: EtcdClient) async throws(StepFailure) {
        _ = try await ClusterObserver(client).observe()
        whole = client
        self.client = client
    }

    package func compareMembers() async -> MemberComparison? {
        // Changes wait for the result, so a member that hangs must not take long.
        let observer = ClusterObserver(whole, timeout: .seconds(2))
        guard let view = try? await observer.observe(tryingReads: false) else { return nil }
        return MemberComparison(view, await observer.revisionDifference(in: view, isThorough: false))
    }

    package func restricted(to members: [MemberView]) async throws(EtcdError) -> any FollowedCluster {
        var side = self
        side.allowed = Set(members.map(\.id))
        for endpoint in members.filter({ $0.isServing && !$0.isLearner }).compactMap(\.endpoint) {
            side.client = whole.pinned(to: endpoint)
            if (try? await side.look(countingKeys: false)) != nil { return side }
        }
        throw .noMemberOfSide
    }

    package func look(countingKeys: Bool) async throws(EtcdError) -> ClusterLook {
        var request = GetRequest(countingKeys ? .all : .key([0]))
        request.countOnly = true
        let answer = try await client.get(request, options: .timeout(.seconds(5)))
        var look = ClusterLook(
            cluster: answer.header.clusterID, revision: answer.header.revision, keys: countingKeys ? answer.count : nil)
        look.member = answer.header.memberID
        return look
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
        do { view = try await ClusterObserver(whole).observe(tryingReads: false) } catch {
            // The `follow` process connects again by itself, so the advice for an outage does not apply.
            throw error.kind == .unreachable ? StepFailure(.unreachable, error.message) : error
        }
        let others = Set(view.members.map(\.id).filter { allowed?.contains($0) == false })
        let sources = try SnapshotSources.ranked(view, avoiding: others).filter { $0.status?.revision ?? 0 >= start }
        guard let revision = sources.compactMap({ $0.status?.revision }).min() else {
            throw StepFailure(.failed, "the members are still behind revision \(start)")
        }
        var offer = SnapshotOffer(revision: revision) { [whole] download, note async throws(StepFailure) in
            try await SnapshotSources.askingEach(sources, note) { source, endpoint in
                try await download.run(DirectReader(whole), endpoint, source: "\(source.reference)") { _ in }
            }.bytes
        }
        offer.owner = BackupOwner(cluster: view.id, members: Set(view.members.map(\.id)))
        offer.release = view.version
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
