import EtcdClient

/// Long work of a member on its database.
package enum DatabaseWork: Sendable {
    /// It sends a snapshot to a client.
    case snapshot
    /// It removes the revisions of a compaction.
    case compaction
}

extension ClusterObserver {
    /// What a member is doing with its database; nil if its metrics cannot be read.
    package func work(of member: MemberView) async -> Set<DatabaseWork>? {
        let hasty = ClusterObserver(client, patience: min(patience, .seconds(2)))
        guard let metrics = await hasty.metrics(of: member) else { return nil }
        func snapshots(_ name: String) -> Double {
            metrics.samples(name).filter { $0.labels["grpc_method"] == "Snapshot" }.reduce(0) { $0 + $1.value }
        }
        var work: Set<DatabaseWork> = []
        if snapshots("grpc_server_started_total") > snapshots("grpc_server_handled_total") { work.insert(.snapshot) }
        // A compaction goes through the index first, and then through the database.
        if let begun = metrics.value("etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds_count"),
            let ended = metrics.value("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"),
            begun > ended
        {
            work.insert(.compaction)
        }
        return work
    }
}
