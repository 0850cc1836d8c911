import SystemTools

/// Whose write-ahead log a folder has.
package struct LogOwner: Sendable, Equatable {
    package var member: UInt64
    package var cluster: UInt64
    /// Whether it has no entry, as after a first start that has failed.
    package var isEmpty: Bool
    /// What is damaged in its first file; nil if nothing.
    package var damage: String?

    /// The member has seen at least this raft index committed.
    package var committed: UInt64 = 0

    package init(member: UInt64, cluster: UInt64, isEmpty: Bool = false) {
        self.member = member
        self.cluster = cluster
        self.isEmpty = isEmpty
    }

    /// The cluster of a log, and the highest raft index that it shows as committed; nil if there is no log.
    package static func lastCommit(in folder: String) throws(SnapshotError) -> (cluster: UInt64, index: UInt64)? {
        // From this index, only the last file is read. If that is corrupt, the earlier files still show something.
        for start in [UInt64.max - 1, 0] where isFolder(folder) {
            guard let log = try RaftLog(folder: folder, after: start, isWanted: { _ in false }) else { return nil }
            if log.committed > 0 { return (log.cluster, log.committed) }
        }
        return nil
    }

    /// Reads the first file of the log; nil if there is none. The member may be running.
    package init?(folder: String) throws(SnapshotError) {
        guard isFolder(folder), let log = try RaftLog(folder: folder, after: .max) else { return nil }
        self.init(member: log.member, cluster: log.cluster, isEmpty: log.isEmpty && log.end == .complete)
        committed = log.committed
        if case .damaged(let file, let offset) = log.end { damage = "\(file) is corrupt at byte \(offset)" }
    }
}
