import EtcdSnapshot
package import PlaybookRecord
import SystemTools

/// What retention knows of one backup.
package struct StoredBackup: Sendable {
    package var address: BackupAddress
    /// The time in its name.
    package var time: Timestamp
    package var revision: Int64
    /// How many of its keys have no lease; nil if that is unknown.
    package var keys: Int64?
    /// Whether `keys` is unknown only because no decision was worth reading the whole file.
    package var isUnread = false
    /// When its run asked for the snapshot; nil if that was not recorded.
    package var requested: Timestamp?
    package var bytes: Int64 = 0
    /// What deleting it frees: nothing if it is locked or versioned, or if it has another hard link.
    package var freedBytes: Int64 = 0
    /// Whether the store does not let it be deleted yet.
    package var isLocked = false
    /// The kinds of its markers.
    package var markers: Set<BackupLoss.Kind> = []
    /// Whether it has a ``LossRecord``, and whether that says that the loss was told.
    var hasLossRecord = false
    var isLossTold = false
    /// Why it cannot get a marker; nil as long as nothing speaks against that.
    var markerProblem: String?

    package init(_ address: BackupAddress, time: Timestamp, revision: Int64, keys: Int64?) {
        self.address = address
        self.time = time
        self.revision = revision
        self.keys = keys
    }
}

/// All that retention reads before it decides.
package struct BackupInventory: Sendable {
    /// The earlier backups of this cluster, the oldest first. Those of other clusters and programs are not among them,
    /// and neither are those with a later name than the new one. If none can go, only the newest ones are here.
    package var backups: [StoredBackup] = []
    /// The backup that is being taken, with the cluster's revision and keys.
    package var new: StoredBackup
    /// The hidden files that are no longer needed.
    package var leftovers: [BackupAddress] = []
    /// The times of the marked backups that have gone. Their losses were told.
    var formerLosses: [Timestamp] = []
    /// The backups of other clusters, and those that fit several, as far as they were read, the oldest first.
    package var foreign: [StoredBackup] = []
    /// The one of them with which the first backup of a cluster is compared.
    var lastOfSeries: StoredBackup?
    /// The clusters of the series, this one first; empty if there is no other.
    var clusters: [StoredCluster] = []
    /// Whether the store's policy keeps the run from seeing an adoption.
    var hidesAdoptions = false
    /// What the run records about its retention; nil if the record has that already.
    package var record: RetentionRecord?
    /// The records of retention of other clusters that have no backup left here.
    package var orphanedRecords: [BackupAddress] = []
    /// False if hidden files cannot be listed, so that a marker would not be found again.
    var showsMarkers = true
    /// Whether the store keeps the data of deleted files.
    package var isVersioned = false
    /// What a report says about the files that were left out.
    package var notes: [Message] = []

    package init(new: StoredBackup) { self.new = new }
}

extension EarlierBackups {
    /// Reads what retention needs, and decides. Changes nothing.
    ///
    /// - Parameter isShort: whether the disk may lack room, so that any backup may have to go.
    package mutating func policy(keeping settings: RetentionSettings, isShort: Bool = false)
        async throws(BackupProblem) -> RetentionPolicy
    {
        if let problem = hidden.problem { throw problem }
        let mayShrink = mayShrink(under: settings.retention(after: sorting.records.numbers))
        if mayShrink || isShort { try await readAll() } else { try await findClusters() }
        let sorting = sorting
        let recorded = sorting.records.numbers
        let retention = settings.retention(after: recorded)
        var inventory = await uncountedInventory(sorting)
        addMarkers(to: &inventory)
        addLossRecords(to: &inventory)
        let numbers = recorded.merging(settings.chosen) { $1 }
        if numbers != recorded {
            inventory.record = RetentionRecord(numbers, of: cluster.owner, in: series, after: sorting.records)
        }
        inventory.orphanedRecords = orphanedRecords(sorting, recorded: recorded)
        inventory.notes =
            Message.raisedNumbers(settings.raised(by: recorded))
            + Message.laterFiles(laterFiles.compactMap { series.time(in: $0.name) }.filter { $0 > inventory.new.time })
        if mayShrink { inventory.notes += Message.unreadFiles(found.count { !$0.identity.owner.isKnown }) }
        if retention.detectsMassDeletions { await inventory.countKeys(keeping: retention, ofAll: isShort, stores) }
        return RetentionPolicy(retention, inventory)
    }

    /// What the files that were read show about the cluster, for a run that deletes nothing. It needs no request.
    package func inventoryOfNewest() async -> BackupInventory {
        var inventory = await uncountedInventory(sorting)
        await inventory.countKeys(keeping: Retention(newest: .max), ofAll: false, stores)
        return inventory
    }

    /// The backups of other clusters among those that were read, the oldest first.
    package var foreign: [StoredBackup] { sorting.foreign.map(backup) }

    private func uncountedInventory(_ sorting: Sorting) async -> BackupInventory {
        let new = StoredBackup(
            series.new, time: series.time(of: series.new), revision: cluster.revision, keys: cluster.permanentKeys)
        var inventory = BackupInventory(new: new)
        // Once versioning is on, it also keeps the objects from before, which have no version.
        inventory.isVersioned = found.last?.facts?.isVersioned == true
        for noted in sorting.own {
            guard let facts = noted.facts else { continue }
            var backup = backup(noted)
            backup.freedBytes = facts.isLocked || facts.isVersioned || inventory.isVersioned ? 0 : facts.bytes
            if let path = stores.path(of: backup.address) {
                backup.freedBytes = await FileThread.shared.run(ifStuck: 0) { FileFacts(path)?.ownSpace ?? 0 }
                backup.isUnread = backup.keys == nil
            }
            inventory.backups.append(backup)
        }
        inventory.foreign = sorting.foreign.map(backup)
        inventory.hidesAdoptions = hidden.hidesAdoptions
        if !sorting.others.isEmpty {
            let own = [NotedBackup(series.new, nil, cluster)] + sorting.own.reversed()
            inventory.clusters = ([own] + sorting.others).map { backups in
                let first = Timestamp(milliseconds: backups[backups.count - 1].identity.taken)
                return StoredCluster(backups[0].identity, first: first, backups: backups.count)
            }
        }
        // A cluster that was restored, or that has started empty, can have a new ID.
        if inventory.backups.isEmpty,
            let last = sorting.foreign.last(where: { !$0.identity.owner.hasOtherContext(than: cluster.owner) })
        {
            var counts = KeyCounts(stores)
            inventory.lastOfSeries = backup(last)
            inventory.lastOfSeries?.keys = await counts.count(in: last.identity)
        }
        return inventory
    }

    private func backup(_ noted: NotedBackup) -> StoredBackup {
        let identity = noted.identity
        let address = BackupAddress(identity.path)
        var backup = StoredBackup(
            address, time: series.time(of: address), revision: identity.revision, keys: identity.permanentKeys)
        backup.requested = identity.requested.map(Timestamp.init(milliseconds:))
        backup.bytes = noted.facts?.bytes ?? 0
        backup.isLocked = noted.facts?.isLocked ?? false
        return backup
    }

    /// Any file that is not known to be this cluster's may be one that another record keeps. A record from after the last
    /// backup may be for a neighbour's first one, which was saved after the listing. One that keeps more than this
    /// cluster's records is needed if its backups come back and are adopted.
    private func orphanedRecords(_ sorting: Sorting, recorded: [RetentionSettings.Number: Int]) -> [BackupAddress] {
        guard laterFiles.isEmpty, sorting.own.count == files.count, let last = sorting.own.last else { return [] }
        let own = Set(sorting.records.map(\.file) + [RetentionRecord.file(of: cluster.owner, in: series)])
        return hidden.records.filter { record in
            !own.contains(record.file) && record.time < last.identity.taken
                && record.numbers.allSatisfy { $0.value <= recorded[$0.key] ?? 0 }
        }.map(\.file)
    }

    private func addLossRecords(to inventory: inout BackupInventory) {
        for file in hidden.names {
            guard let name = LossRecord.backup(of: file), let time = series.time(in: name), time < inventory.new.time
            else { continue }
            if !files.contains(where: { $0.name == name }) { inventory.leftovers.append(series.address(of: file)) }
            guard let index = inventory.backups.firstIndex(where: { $0.time == time }) else { continue }
            inventory.backups[index].hasLossRecord = true
            inventory.backups[index].isLossTold = hidden.emptyNames.contains(file)
        }
    }

    private func addMarkers(to inventory: inout BackupInventory) {
        if let denial = hidden.denial {
            inventory.showsMarkers = false
            for index in inventory.backups.indices { inventory.backups[index].markerProblem = denial.message }
        }
        let existing = Set(files.map(\.name))
        for file in hidden.names {
            guard let (name, kind) = BackupLoss.Kind.backup(markedBy: file), let time = series.time(in: name),
                time < inventory.new.time
            else { continue }
            if !existing.contains(name) {
                inventory.leftovers.append(series.address(of: file))
                inventory.formerLosses.append(time)
            }
            if let index = inventory.backups.firstIndex(where: { $0.time == time }) {
                inventory.backups[index].markers.insert(kind)
            }
        }
    }
}

extension BackupInventory {
    /// Reads the local files whose keys were not recorded, as far as a decision depends on them: the last backup, the
    /// marked ones, and those that go, with their neighbours.
    fileprivate mutating func countKeys(keeping retention: Retention, ofAll: Bool, _ stores: BackupStores) async {
        guard backups.contains(where: \.isUnread) else { return }
        let verdicts = RetentionPolicy(retention, self).verdicts
        for index in backups.indices where backups[index].isUnread && !Task.isCancelled {
            let bordersOnSurplus = verdicts[max(index - 1, 0)..<min(index + 2, verdicts.count)].contains { !$0.stays }
            let isLast = index == backups.count - 1 && new.keys != nil
            guard ofAll || bordersOnSurplus || isLast || verdicts[index].loss != nil,
                let path = stores.path(of: backups[index].address)
            else { continue }
            backups[index].keys = await BlockingThread.run { try? EtcdDatabase(path: path).permanentKeys() }
            backups[index].isUnread = false
        }
    }
}
