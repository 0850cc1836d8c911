import PlaybookLanguage
package import PlaybookRecord

/// The entries of attention that follow from a comparison of backups with each other, or with the cluster.
extension RetentionPolicy {
    /// The entry for a loss between the previous backup and the cluster. Once the new backup exists, it is history.
    package var newLoss: Message? { beforeNewLoss.map(entry(forLossAfter:)) }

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

    func entry(forLossAfter index: Int) -> Message {
        let backup = verdicts[index].backup
        let later = witness(ofLossAfter: index)
        let isNew = later.address == inventory.new.address
        let when = isNew ? "since the last backup" : "between two earlier backups"
        let name = isNew ? "the cluster" : "\(later.address)"
        let loss = record(ofLossAfter: index)
        let cause =
            if loss.kind == .massDeletion {
                "most keys were deleted \(when): \(Self.keys(of: backup)), and \(name) has \(loss.after)"
            } else {
                "the revision fell \(when), as after a loss of data or a restore: \(backup.address) has "
                    + "revision \(loss.before), and \(name) has \(loss.after)"
            }
        return Message(
            Attention(loss.code, cause, remedy: loss.remedy(naming: isNew ? "that file" : "the first file")))
    }

    func record(ofLossAfter index: Int) -> LossRecord {
        record(
            of: verdicts[index].loss?.kind ?? .revisionDrop, from: verdicts[index].backup,
            to: witness(ofLossAfter: index))
    }

    private func record(of kind: BackupLoss.Kind, from earlier: StoredBackup, to later: StoredBackup) -> LossRecord {
        func figure(_ backup: StoredBackup) -> Int64 { kind == .massDeletion ? backup.keys ?? 0 : backup.revision }
        return LossRecord(
            backup: earlier.address, kind: kind, before: figure(earlier), after: figure(later),
            isAmongClusters: !inventory.foreign.isEmpty)
    }

    /// The loss that the cluster shows now, with its entry. The first backup of a cluster is compared with the newest
    /// backup of its series.
    package var currentLoss: (record: LossRecord, entry: Message)? {
        if let index = beforeNewLoss { return (record(ofLossAfter: index), entry(forLossAfter: index)) }
        guard retention.detectsMassDeletions, let last = inventory.lastOfSeries, let before = last.keys,
            let now = inventory.new.keys, MassDeletion.isOne(from: before, to: now)
        else { return nil }
        let loss = record(of: .massDeletion, from: last, to: inventory.new)
        let cause =
            "this is the first backup of this cluster here, and most keys of the newest backup are missing: "
            + "\(Self.keys(of: last)), and the cluster has \(now)"
        return (loss, Message(Attention(loss.code, cause, remedy: loss.remedy(naming: "that file"))))
    }

    /// The entry if the series has the backups of several clusters.
    package var severalClusters: Message? {
        guard let own = inventory.clusters.first else { return nil }
        let others = inventory.clusters.dropFirst()
        let folder = inventory.new.address.folder
        let cause =
            "\(folder.operand) has the backups of several clusters, so a restore cannot choose, and keep deletes only "
            + "this cluster's files. The newest backup of this cluster is \(own.words). The other "
            + "\(others.count == 1 ? "cluster has" : "clusters have") \(HumanValue.list(others.map(\.words)))"
        let permission = inventory.hidesAdoptions ? "let the job list the hidden files \(Adoption.prefix)*, and " : ""
        let separation =
            "give each cluster its own directory, such as backups/{context}, move its backups there with the hidden "
            + "files that have their names, and copy the other hidden files to each directory"
        let adoption =
            ["snapshot", "adopt", folder.operand]
            + inventory.clusters.map { CommandWords.path(BackupAddress($0.newest).lastName) }
        if let sign = inventory.clusters.signOfNeighbours {
            let remedy = Remedy(
                help: "these may be separate clusters, because \(sign). If so, \(separation). If all are this cluster, "
                    + "\(permission)adopt them:\n\(Remedy.line(adoption))\nFirst compare their backups",
                command: ["snapshot", "list", folder.operand])
            return Message(Attention(.otherClusterBackups, cause, remedy: remedy))
        }
        let remedy = Remedy(
            help: "if another cluster writes there, \(separation). If all are this cluster, as after a restore, "
                + "\(permission)adopt them",
            command: adoption)
        return Message(Attention(.otherClusterBackups, cause, remedy: remedy))
    }

    /// The entry if a mass deletion since the last backup would go unnoticed.
    package var missingComparison: Message? {
        guard retention.detectsMassDeletions, let last = inventory.backups.last else { return nil }
        let cause =
            "the cluster is not compared with its last backup, \(last.address), so a mass deletion may be missed"
        if inventory.new.keys == nil {
            let remedy = Remedy(
                help:
                    "the count needs a cluster without a CORRUPT alarm, and gets a tenth of the step's timeout, but at "
                    + "most a minute. Check the number of keys", command: ["usage"])
            return Message(Attention(.backupNotCompared, "\(cause): its keys could not be counted", remedy: remedy))
        }
        guard inventory.backups.allSatisfy({ $0.keys == nil }) else { return nil }
        let remedy = Remedy(
            help: "the new backup records it for the next run. Check the number of keys", command: ["usage"])
        return Message(
            Attention(.backupNotCompared, "\(cause): that backup does not record its number of keys", remedy: remedy))
    }

    private static func keys(of backup: StoredBackup) -> String {
        "\(backup.address) has \(HumanValue.count(Int(backup.keys ?? 0), "key")) without a lease"
    }
}
