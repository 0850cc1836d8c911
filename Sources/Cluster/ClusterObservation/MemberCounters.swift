package import EtcdClient

/// What a member has counted since its process was started, and its gauges. A missing metric is nil, never 0.
package struct MemberCounters: Sendable, Equatable {
    package var started: Double?
    package var hasLeader: Bool?
    package var isLeader: Bool?
    package var logSyncs: Histogram?
    package var commits: Histogram?
    /// The calls that clients have begun, by the names of the methods.
    package var calls: [String: Double] = [:]
    private var values: [Metric: Double] = [:]

    /// The metrics that are single numbers.
    package enum Metric: Sendable, CaseIterable {
        case sentBytes, watchers, slowWatchers, events, puts, deletes, putBytes, grants, elections, failedProposals
        case isDefragmenting, defragmentations, compactedKeys, snapshotChunks, dbSize, quota
        case lateHeartbeats, slowApplies

        /// Its names, in the newest release first.
        fileprivate var names: [String] {
            switch self {
            case .sentBytes: ["etcd_network_client_grpc_sent_bytes_total"]
            case .watchers: ["etcd_debugging_mvcc_watcher_total"]
            case .slowWatchers: ["etcd_debugging_mvcc_slow_watcher_total"]
            case .events: ["etcd_debugging_mvcc_events_total"]
            case .puts: ["etcd_mvcc_put_total"]
            case .deletes: ["etcd_mvcc_delete_total"]
            case .putBytes: ["etcd_mvcc_total_put_size_in_bytes", "etcd_debugging_mvcc_total_put_size_in_bytes"]
            case .grants: ["etcd_debugging_lease_granted_total"]
            case .elections: ["etcd_server_leader_changes_seen_total"]
            case .failedProposals: ["etcd_server_proposals_failed_total"]
            case .isDefragmenting: ["etcd_disk_defrag_inflight"]
            case .defragmentations: ["etcd_disk_backend_defrag_duration_seconds_count"]
            case .compactedKeys: ["etcd_debugging_mvcc_db_compaction_keys_total"]
            case .dbSize: ["etcd_mvcc_db_total_size_in_bytes"]
            case .quota: ["etcd_server_quota_backend_bytes"]
            case .lateHeartbeats: ["etcd_server_heartbeat_send_failures_total"]
            case .slowApplies: ["etcd_server_slow_apply_total"]
            case .snapshotChunks: []
            }
        }
    }

    package init() {}

    package init(_ page: ServerMetrics) {
        func number(_ name: String) -> Double? { page.value(name).flatMap { abs($0) < 1e18 ? $0 : nil } }
        started = number("process_start_time_seconds")
        hasLeader = number("etcd_server_has_leader").map { $0 == 1 }
        isLeader = number("etcd_server_is_leader").map { $0 == 1 }
        logSyncs = Histogram(page, Histogram.logSyncs)
        commits = Histogram(page, "etcd_disk_backend_commit_duration_seconds")
        for metric in Metric.allCases { values[metric] = metric.names.lazy.compactMap(number).first }
        for sample in page.samples("grpc_server_started_total") where abs(sample.value) < 1e18 {
            calls[sample.labels["grpc_method"] ?? "", default: 0] += sample.value
        }
        let sent = page.samples("grpc_server_msg_sent_total").first { $0.labels["grpc_method"] == "Snapshot" }
        values[.snapshotChunks] = sent.flatMap { abs($0.value) < 1e18 ? $0.value : nil }
    }

    package subscript(metric: Metric) -> Double? {
        get { values[metric] }
        set { values[metric] = newValue }
    }

    /// What was counted since an earlier reading; nil if the process was restarted in between.
    package func since(_ earlier: MemberCounters) -> MemberCounters? {
        guard abs((started ?? 0) - (earlier.started ?? 0)) <= 2 else { return nil }
        var change = self
        change.logSyncs = logSyncs.flatMap { now in earlier.logSyncs.map(now.since) }
        change.commits = commits.flatMap { now in earlier.commits.map(now.since) }
        change.calls = calls.merging(earlier.calls) { $0 - $1 }
        for metric in Metric.allCases { change[metric] = self[metric].map { $0 - (earlier[metric] ?? 0) } }
        return change
    }
}

/// How long something took, each time. etcd's bounds double from 1 ms to 8 s.
package struct Histogram: Sendable, Equatable {
    package var count: Double
    package var seconds: Double
    /// How often it took at most so many milliseconds.
    package var within: [Int: Double]

    static let logSyncs = "etcd_disk_wal_fsync_duration_seconds"

    package init(count: Double, seconds: Double, within: [Int: Double]) {
        self.count = count
        self.seconds = seconds
        self.within = within
    }

    init?(_ page: ServerMetrics, _ name: String) {
        guard let count = page.value(name + "_count"), let seconds = page.value(name + "_sum"),
            (0..<1e15).contains(count),
            (0..<1e12).contains(seconds)
        else { return nil }
        self.init(count: count, seconds: seconds, within: [:])
        for sample in page.samples(name + "_bucket") where (0...count).contains(sample.value) {
            let bound = sample.labels["le"].flatMap { Double($0) }.flatMap { Int(exactly: ($0 * 1000).rounded()) }
            if let bound { within[bound] = sample.value }
        }
    }

    /// How often it took longer than one of the bounds.
    package func over(milliseconds: Int) -> Double { count - within[milliseconds, default: 0] }

    /// In seconds; nil if it never happened.
    package var mean: Double? { count > 0 ? seconds / count : nil }

    func since(_ earlier: Histogram) -> Histogram {
        Histogram(
            count: count - earlier.count, seconds: seconds - earlier.seconds,
            within: within.merging(earlier.within) { $0 - $1 })
    }

    /// The speed of a disk with these log syncs; nil if there was none.
    var speed: DiskSpeed? {
        guard let mean, (0..<3_600).contains(mean), let syncs = Int(exactly: count),
            let slow = Int(exactly: over(milliseconds: 16)), (0...syncs).contains(slow)
        else { return nil }
        return DiskSpeed(syncs: syncs, slow: slow, mean: .seconds(mean))
    }
}
