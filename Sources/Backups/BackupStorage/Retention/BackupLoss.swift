import PlaybookRecord

/// A loss of data after a backup.
package struct BackupLoss: Sendable {
    /// The raw value is the ending of a loss's marker: an empty, hidden file beside the backup. Without it, a loss would
    /// be forgotten as soon as the next file has gone and the cluster has filled up again. The notes of a later backup
    /// cannot serve for that, because a plain file often has none, and the later backup may fail.
    package enum Kind: String, CaseIterable, Sendable {
        case revisionDrop = "before-revision-drop"
        case massDeletion = "before-mass-deletion"

        /// The marker of a backup.
        package func marker(of backup: BackupAddress) -> BackupAddress {
            backup.naming(RcloneStore.hidden(backup.name, rawValue))
        }

        /// The name of the backup that a hidden file marks; nil if the file is no marker.
        static func backup(markedBy name: String) -> (name: String, kind: Kind)? {
            guard let kind = allCases.first(where: { name.hasSuffix(".\($0.rawValue)") }) else { return nil }
            return (String(name.dropFirst().dropLast(kind.rawValue.count + 1)), kind)
        }
    }

    var kind: Kind
    /// The place of the later backup that shows the loss; nil if only the marker does.
    var shownBy: Int?

    /// The loss after one of these backups, of which the last is the new one; nil if there is none.
    static func after(_ index: Int, in all: [StoredBackup], detectsMassDeletions: Bool) -> BackupLoss? {
        let backup = all[index]
        let next = all[index + 1]
        // A run that began earlier can have taken its snapshot after this run has read the revision.
        let overlaps = index + 2 == all.count && backup.requested.map { $0 >= next.time } == true
        if next.revision < backup.revision, !overlaps { return BackupLoss(kind: .revisionDrop, shownBy: index + 1) }
        if backup.markers.contains(.revisionDrop) { return BackupLoss(kind: .revisionDrop) }
        guard detectsMassDeletions else { return nil }
        // A backup whose keys cannot be counted must not hide a loss.
        if let before = backup.keys,
            let later = all[(index + 1)...].firstIndex(where: { $0.keys != nil || $0.isUnread }),
            let after = all[later].keys, all[later].revision >= backup.revision,
            MassDeletion.isOne(from: before, to: after)
        {
            return BackupLoss(kind: .massDeletion, shownBy: later)
        }
        return backup.markers.contains(.massDeletion) ? BackupLoss(kind: .massDeletion) : nil
    }
}
