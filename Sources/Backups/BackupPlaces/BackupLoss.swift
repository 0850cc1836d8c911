import EtcdSnapshot
import PlaybookRecord

/// A loss of data after a backup, because of which retention keeps that backup.
struct BackupLoss: Sendable {
    /// The raw value is the ending of a loss's marker: an empty, hidden file beside the backup. Without it, a loss would
    /// be forgotten as soon as the next file has gone and the cluster has filled up again. The notes of a later backup
    /// cannot serve for that, because a plain file often has none, and the later backup may fail.
    enum Kind: String, CaseIterable, Sendable {
        case revisionDrop = "before-revision-drop"
        case massDeletion = "before-mass-deletion"

        /// The name of the marker of the backup with this name.
        func marker(of name: String) -> String { ".\(name).\(rawValue)" }

        /// The name of the backup that a file marks; nil if the file is no marker of this kind.
        func backup(markedBy name: String) -> String? {
            guard name.hasPrefix("."), name.hasSuffix(".\(rawValue)") else { return nil }
            return String(name.dropFirst().dropLast(rawValue.count + 1))
        }
    }

    /// A later backup that shows the loss.
    struct Evidence: Sendable {
        var path: String
        /// How it differs from the backup before the loss.
        var words: String
    }

    var kind: Kind
    /// The path of the last backup before the loss.
    var before: String
    /// Nil if only the marker shows the loss.
    var after: Evidence?

    /// The backups that are kept for it.
    var paths: [String] { [before] + (after.map { [$0.path] } ?? []) }
}

extension BackupLoss {
    init(_ deletion: MassDeletion) {
        self.init(
            kind: .massDeletion, before: deletion.before, after: Evidence(path: deletion.after, words: deletion.words))
    }

    init(dropFrom last: BackupIdentity, to next: BackupIdentity) {
        let words = "the revision fell from \(last.revision) to \(next.revision)"
        self.init(kind: .revisionDrop, before: last.path, after: Evidence(path: next.path, words: words))
    }

    /// The fallen revisions among the backups of one cluster, the oldest first. Each is shown by the newest backup that
    /// is still behind, which `keep` is most likely to keep anyway.
    static func revisionDrops(in backups: [BackupIdentity]) -> [BackupLoss] {
        backups.enumerated().compactMap { index, last in
            let behind = backups[(index + 1)...].prefix { $0.revision < last.revision }
            return behind.last.map { BackupLoss(dropFrom: last, to: $0) }
        }
    }

    /// What a report says about its files.
    ///
    /// - Parameter new: the path of the backup that is being taken.
    func note(beside new: String) -> StepNote {
        let repair =
            "If that was a mistake, restore the keys with undelete --prefix PREFIX --from \(CommandWords.quoted(before))"
        switch (kind, after) {
        case (.revisionDrop, let after?):
            return StepNote(
                "retention keeps \(before) and \(after.path), because \(after.words) between them, as after a loss "
                    + "of data or a restore; if you do not need the first file, delete it yourself")
        case (.revisionDrop, nil):
            return StepNote(
                "retention keeps \(before), because the revision fell after it, as after a loss of data or a "
                    + "restore; if you do not need the file, delete it yourself")
        case (.massDeletion, let after?) where after.path == new:
            return .warning(
                "most keys were deleted since the last backup: \(after.words). Retention keeps "
                    + "both files. \(repair). For a cluster that holds a queue, set detect-mass-deletion to false")
        case (.massDeletion, let after?):
            return StepNote(
                "retention keeps two files because of a mass deletion: \(after.words). \(repair). Otherwise, you "
                    + "can delete the first file")
        case (.massDeletion, nil):
            return StepNote(
                "retention keeps \(before), the last backup before a mass deletion. \(repair). Otherwise, you can "
                    + "delete the file")
        }
    }
}
