package import BackupStorage
import EtcdSnapshot
package import PlaybookRecord

extension SnapshotRecord {
    /// Reads and checks a whole database.
    ///
    /// - Returns: also its damage, if it can be read nevertheless.
    package static func checking(_ backup: OpenedBackup) async throws(BackupProblem) -> (
        record: Self, damage: BackupProblem?
    ) {
        var (record, member) = try await backup.read("Checking", damage: .checkedByWork) {
            database throws(SnapshotError) in (SnapshotRecord(database, try database.verify()), database.log)
        }
        record.chosen = backup.choice?.record
        if record.digest == .bad { return (record, BackupProblem(.badDigest(backup.name))) }
        // A copy of the database file alone is as whole as it can be.
        guard let log = EtcdDatabase.isDataFolder(backup.file.path) ? member?.loss : member?.damage else {
            return (record, nil)
        }
        record.notes = record.notes?.filter { $0 != log }
        let advice =
            """
            use the data directory of another member, or a snapshot; snapshot restore can salvage the readable part of \
            this database
            """
        let state = member?.damage == nil ? "incomplete" : "corrupt"
        return (
            record, BackupProblem(.database(.damaged), "\(backup.name) is \(state). \(log.dropLast())", advice: advice)
        )
    }

    private init(_ database: EtcdDatabase, _ found: EtcdDatabase.Verification) {
        let summary = found.summary
        let written = Timestamp(milliseconds: database.modified)
        self.init(
            digest: Digest(found.digest), sha256: found.digest.text, written: written,
            age: (Timestamp.now().milliseconds - written.milliseconds) / 1000, revision: summary.revision,
            compactRevision: summary.compactRevision, keys: summary.keys, items: summary.items, hash: summary.hash,
            size: summary.size, free: summary.free, sizeAfterRewrite: summary.sizeAfterRewrite,
            consistentIndex: summary.consistentIndex, isAuthEnabled: summary.isAuthEnabled, users: summary.users,
            roles: summary.roles, leases: summary.leases)
        clusterVersion = summary.clusterVersion
        storageVersion = summary.storageVersion
        downgradeTarget = summary.downgradeTarget
        term = summary.term
        members = summary.members.map { member in
            Member(
                id: String(member.id, radix: 16), name: member.name, peerURLs: member.peerURLs,
                clientURLs: member.clientURLs, isLearner: member.isLearner)
        }
        alarms = summary.alarms.map { alarm in summary.words(alarm) }
        if let log = database.log {
            logEntries = log.requests
            notes = log.notes.isEmpty ? nil : log.notes
            if summary.revision <= 1 {
                notes = log.notes + ["No key was ever written here: this member was started empty."]
            }
        }
    }
}

extension SnapshotRecord.Digest {
    fileprivate init(_ digest: SnapshotDigest) {
        self =
            switch digest {
            case .good: .good
            case .bad: .bad
            case .absent: .absent
            }
    }
}

extension SnapshotDigest {
    fileprivate var text: String? { if case .good(let text) = self { text } else { nil } }
}
