package import EtcdClient
import PlaybookRecord
import SystemTools

extension ClusterObserver {
    /// The metrics of each member; nil for those that do not show them.
    func metrics(of members: [MemberView]) async -> [ServerMetrics?] {
        await concurrently(members) { await metrics(of: $0) }
    }

    func metrics(of member: MemberView) async -> ServerMetrics? {
        guard let endpoint = member.endpoint else { return nil }
        return await readMetrics(of: member.id, at: endpoint, foundAt: member.givenEndpoint).found
    }

    /// The metrics of a member. With `--listen-client-http-urls`, as in k3s and rke2, its client URL does not serve them.
    /// Those distributions, like kubeadm, have them on port 2381. A page elsewhere counts only if it has the member's id.
    ///
    /// - Parameter given: another address of the member.
    func readMetrics(
        of id: UInt64, at endpoint: EtcdEndpoint, foundAt given: EtcdEndpoint? = nil
    ) async -> Readout<ServerMetrics> {
        func page(at other: EtcdEndpoint, _ limit: Duration) async -> ServerMetrics? {
            let page = try? await client.serverMetrics(of: other, options: .page(within: limit))
            return page?.memberID == id ? page : nil
        }
        let known = metricsEndpoints.filter { $0.host == endpoint.host }
        for other in known.isEmpty ? metricsEndpoints : known {
            if let page = await page(at: other, timeout) { return .value(page) }
        }
        let start = ContinuousClock.now
        let own = await metrics(of: id, atClientURL: endpoint)
        // A member that was silent would be so at its other port, too.
        guard own.found == nil, start.duration(to: .now) < timeout else { return own }
        for url in [given, endpoint].compactMap(\.self) where url.port == 2379 {
            let other = EtcdEndpoint(usesTLS: false, host: url.host, port: 2381)
            if let page = await page(at: other, .seconds(1)) { return .value(page) }
        }
        return own
    }

    /// Behind a load balancer, another member may serve the page. It is then read again, over a new connection.
    private func metrics(of id: UInt64, atClientURL endpoint: EtcdEndpoint) async -> Readout<ServerMetrics> {
        for draw in 0..<2 * Self.drawsOfBalancer {
            do throws(EtcdError) {
                let page = try await client.serverMetrics(
                    of: endpoint, options: .page(within: timeout, closing: draw > 0))
                if page.memberID ?? id == id { return .value(page) }
            } catch { return .unreadable(error.message) }
        }
        return .unreadable("a different member serves the metrics at \(endpoint)")
    }

    /// Adds what only the members' metrics show: which members have a vote, and what they have done with their raft logs.
    ///
    /// - Parameter metrics: those of each member of the view.
    static func add(_ metrics: [ServerMetrics?], to view: inout ClusterView) {
        for index in view.members.indices {
            // The member list can be wrong after a change of peer URLs; the metric comes from raft itself.
            if metrics[index]?.value("etcd_server_is_learner") == 1, !view.members[index].isLearner {
                view.members[index].isLearner = true
                view.members[index].isMislisted = true
            }
            view.members[index].announcesDefragmentation = metrics[index]?.samples("etcd_server_feature_enabled")
                .first { $0.labels["name"] == "StopGRPCServiceOnDefrag" }.map { $0.value == 1 }
            view.members[index].diskSinceStart = metrics[index].flatMap { Histogram($0, Histogram.logSyncs)?.speed }
            view.members[index].raftLog = metrics[index].flatMap { RaftLogCounts($0) }
        }
    }

    /// What the members have done with their raft logs by now, by their ids.
    package func raftLogs(of view: ClusterView) async -> [UInt64: RaftLogCounts] {
        let counts = zip(view.members, await metrics(of: view.members)).compactMap { member, metrics in
            metrics.flatMap { RaftLogCounts($0) }.map { (member.id, $0) }
        }
        return Dictionary(counts, uniquingKeysWith: { first, _ in first })
    }
}

/// What a member has done with its raft log since its process was started. A member that starts reads its log from its last
/// raft snapshot onwards, and counts what it reads there, too.
package struct RaftLogCounts: Sendable, Equatable {
    /// How many raft snapshots it has written.
    package var snapshots: Int
    /// How many changes of the cluster's version it has applied.
    package var versionChanges: Int
    /// How many announcements of members it has applied. Each member announces its name and URLs whenever it starts.
    package var announcements: Int
    /// The cluster's version as this member knows it, such as `3.6`.
    package var clusterVersion: String?

    package init(snapshots: Int = 0, versionChanges: Int = 0, announcements: Int = 0) {
        self.snapshots = snapshots
        self.versionChanges = versionChanges
        self.announcements = announcements
    }

    /// Nil if the server does not count them: servers do so since 3.6.
    init?(_ metrics: ServerMetrics) {
        let applied = metrics.samples("etcd_server_apply_duration_seconds_count")
        guard let snapshots = metrics.value("etcd_snap_fsync_duration_seconds_count"), !applied.isEmpty else {
            return nil
        }
        func count(_ operation: String) -> Int {
            applied.filter { $0.labels["op"] == operation }.reduce(0) { $0 + (Int(exactly: $1.value) ?? 0) }
        }
        self.init(
            snapshots: Int(exactly: snapshots) ?? 0, versionChanges: count("ClusterVersionSet"),
            announcements: count("ClusterMemberAttrSet"))
        clusterVersion = metrics.samples("etcd_cluster_version").first { $0.value == 1 }?.labels["cluster_version"]
    }
}

/// How many old revisions a member keeps: what a compaction can free.
package struct KeptHistory: Sendable, Equatable {
    package var keys: Int64
    package var revisions: Int64
    /// Whether older revisions were discarded.
    package var isCompacted = false
    /// The revision of that compaction; nil if there was none, or if it is unknown.
    package var compacted: Int64?

    package init(keys: Int64, revisions: Int64) {
        self.keys = keys
        self.revisions = revisions
    }

    /// Whether old revisions use more of the database than current keys do, assuming values of equal size.
    package var outweighsKeys: Bool { revisions > 2 * max(keys, 1) }

    /// In words.
    package var text: String {
        "the history has \(HumanValue.count(Int(revisions), "revision")) of \(HumanValue.count(Int(keys), "key"))"
    }

    /// Reads a member's `/metrics`.
    init?(_ metrics: ServerMetrics) {
        guard let keys = metrics.value("etcd_debugging_mvcc_keys_total").flatMap({ Int64(exactly: $0) }),
            let newest = metrics.value("etcd_debugging_mvcc_current_revision").flatMap({ Int64(exactly: $0) }),
            let compacted = metrics.value("etcd_debugging_mvcc_compact_revision").flatMap({ Int64(exactly: $0) })
        else { return nil }
        // The metric is -1 before the first compaction.
        self.init(keys: keys, revisions: max(0, newest - max(compacted, 0)))
        isCompacted = compacted > 0
        self.compacted = compacted > 0 ? compacted : nil
    }
}

extension ClusterObserver {
    /// The history as one of the members reports it; nil if none does.
    package func history(in view: ClusterView) async -> KeptHistory? {
        let hasty = ClusterObserver(client, timeout: min(timeout, .seconds(2)))
        for member in view.voters {
            if let metrics = await hasty.metrics(of: member) { return KeptHistory(metrics) }
        }
        return nil
    }
}

extension CallOptions {
    /// For a page such as `/metrics`. A port that speaks only gRPC closes the connection, and would do so again until
    /// the time is up.
    package static func page(within limit: Duration, closing: Bool = false) -> CallOptions {
        var options = CallOptions.timeout(limit)
        options.maxRetries = 1
        options.closesConnection = closing
        return options
    }
}
