import PlaybookLanguage
package import PlaybookRecord

/// The entries of attention that follow from a comparison of backups with each other, or with the cluster.
extension RetentionPolicy {
    /// The entry for a loss between the previous backup and the cluster. Once the new backup exists, it is history.
    package var newLoss: StepNote? { beforeNewLoss.map(entry(forLossAfter:)) }

    /// The index of the backup that `newLoss` names.
    var beforeNewLoss: Int? {
        guard let index = verdicts.lastIndex(where: { $0.loss?.shownBy == verdicts.count }) else { return nil }
        // The backups after it have no count. If it has a marker, one of their runs has told the loss.
        return index == verdicts.count - 1 || verdicts[index].backup.markers.isEmpty ? index : nil
    }

    /// The backup that shows the loss after another one; the new backup if no file does.
    func witness(ofLossAfter index: Int) -> StoredBackup {
        let later = verdicts[index].loss?.shownBy ?? verdicts.count
        return later < verdicts.count ? verdicts[later].backup : inventory.new
    }

    func entry(forLossAfter index: Int) -> StepNote {
        let backup = verdicts[index].backup
        let later = witness(ofLossAfter: index)
        let isNew = later.address == inventory.new.address
        let when = isNew ? "since the last backup" : "between two earlier backups"
        let name = isNew ? "the cluster" : "\(later.address)"
        guard verdicts[index].loss?.kind == .massDeletion else {
            let cause =
                "the revision fell \(when), as after a loss of data or a restore: \(backup.address) has "
                + "revision \(backup.revision), and \(name) has \(later.revision)"
            let file = isNew ? "that file" : "the first file"
            let help = "if that was not intended, recover the cluster from \(file). Otherwise, you can delete it"
            return StepNote(Attention(.revisionFell, cause, remedy: amongClusters ?? Remedy(help: help)))
        }
        let cause = "most keys were deleted \(when): \(Self.keys(of: backup)), and \(name) has \(later.keys ?? 0)"
        let remedy = Remedy(
            help: "\(Self.adviceForQueue); if the deletion was a mistake, list the keys that you can restore",
            command: ["undelete", "--from", CommandWords.path("\(backup.address)")])
        return StepNote(Attention(.massDeletion, cause, remedy: amongClusters ?? remedy))
    }

    /// The advice after a loss if the right backup can be another cluster's; nil if the series has only one.
    private var amongClusters: Remedy? {
        guard !inventory.foreign.isEmpty else { return nil }
        return Remedy(
            help: "if that was not intended, find this cluster's last good backup before you recover it: the directory "
                + "has backups of several clusters, or from before and after a restore",
            command: ["snapshot", "list", inventory.new.address.folder.operand])
    }

    /// The entry if the first backup of a cluster lacks most keys of the newest backup in its series.
    package var lossBeforeFirstBackup: StepNote? {
        guard retention.detectsMassDeletions, let last = inventory.lastOfSeries, let before = last.keys,
            let now = inventory.new.keys, MassDeletion.isOne(from: before, to: now), let remedy = amongClusters
        else { return nil }
        let cause =
            "this is the first backup of this cluster here, and most keys of the newest backup are missing: "
            + "\(Self.keys(of: last)), and the cluster has \(now)"
        return StepNote(Attention(.massDeletion, cause, remedy: remedy))
    }

    /// The entry if the series has the backups of several clusters.
    package var severalClusters: StepNote? {
        guard let own = inventory.clusters.first else { return nil }
        let others = inventory.clusters.dropFirst()
        let folder = inventory.new.address.folder
        let cause =
            "\(folder.operand) has the backups of several clusters, so a restore cannot choose, and keep deletes only "
            + "this cluster's files. The newest backup of this cluster is \(own.words). The other "
            + "\(others.count == 1 ? "cluster has" : "clusters have") \(HumanValue.list(others.map(\.words)))"
        let permission = inventory.hidesAdoptions ? "let the job list the hidden files \(Adoption.prefix)*, and " : ""
        let remedy = Remedy(
            help: "if another cluster writes there, give each cluster its own directory, such as backups/{context}, "
                + "and move its files. If all are this cluster, as after a restore, \(permission)adopt them",
            command: ["snapshot", "adopt", folder.operand]
                + inventory.clusters.map { CommandWords.path(BackupAddress($0.newest).lastName) })
        return StepNote(Attention(.otherClusterBackups, cause, remedy: remedy))
    }

    /// The entry if a mass deletion since the last backup would go unnoticed.
    package var missingComparison: StepNote? {
        guard retention.detectsMassDeletions, let last = inventory.backups.last else { return nil }
        let cause =
            "the cluster is not compared with its last backup, \(last.address), so a mass deletion may be missed"
        if inventory.new.keys == nil {
            let help =
                "check the number of keys with etcd-playbook usage. The count needs a cluster without a CORRUPT "
                + "alarm, and gets a tenth of the step's timeout, but at most a minute"
            return StepNote(Attention(.backupNotCompared, "\(cause): its keys could not be counted", help: help))
        }
        guard inventory.backups.allSatisfy({ $0.keys == nil }) else { return nil }
        let help = "check the number of keys with etcd-playbook usage; the new backup records it for the next run"
        return StepNote(
            Attention(.backupNotCompared, "\(cause): that backup does not record its number of keys", help: help))
    }

    private static func keys(of backup: StoredBackup) -> String {
        "\(backup.address) has \(HumanValue.count(Int(backup.keys ?? 0), "key")) without a lease"
    }
}
