import EtcdClient

/// Long work of a member on its database.
package struct DatabaseWork: Sendable {
    /// Whether it sends a snapshot to a client.
    package let sendsSnapshot: Bool
    /// The number of the compaction that it works on, since its start; nil if there is none.
    package let compaction: Int?

    fileprivate init(_ metrics: ServerMetrics) {
        func snapshots(_ name: String) -> Double {
            metrics.samples(name).filter { $0.labels["grpc_method"] == "Snapshot" }.reduce(0) { $0 + $1.value }
        }
        sendsSnapshot = snapshots("grpc_server_started_total") > snapshots("grpc_server_handled_total")
        // A compaction goes through the index first, and then through the database.
        let begun = metrics.value("etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds_count") ?? 0
        let ended = metrics.value("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count") ?? begun
        compaction = begun > ended ? Int(exactly: begun) : nil
    }
}

extension ClusterObserver {
    /// What a member is doing with its database; nil if its metrics cannot be read.
    package func work(of member: MemberView) async -> DatabaseWork? {
        await metrics(of: member).map(DatabaseWork.init)
    }
}
