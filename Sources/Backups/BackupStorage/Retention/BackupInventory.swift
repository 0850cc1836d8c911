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
    /// The backups of other clusters, as far as they were read, the oldest first.
    package var foreign: [StoredBackup] = []
    /// The one of them with which the cluster is compared; nil if the cluster has a backup of its own.
    var predecessor: StoredBackup?
    /// False if hidden files cannot be listed, so that a marker would not be found again.
    var showsMarkers = true
    /// Whether the store keeps the data of deleted files.
    package var isVersioned = false
    /// What a report says about the files that were left out.
    package var notes: [StepNote] = []

    package init(new: StoredBackup) { self.new = new }
}

extension EarlierBackups {
    /// Reads what retention needs. Changes nothing.
    ///
    /// - Parameters:
    ///   - retention: nil if every backup remains.
    ///   - isShort: whether the disk may lack room, so that any backup may have to go.
    package func inventory(keeping retention: Retention?, isShort: Bool = false) async throws(BackupProblem)
        -> BackupInventory
    {
        var earlier = self
        let mayShrink = retention.map(mayShrink(under:)) ?? false
        if mayShrink || isShort { try await earlier.readAll() }
        guard let retention else { return await earlier.inventoryOfNewest() }
        var inventory = await earlier.uncountedInventory()
        try await addMarkers(to: &inventory)
        inventory.notes = StepNote.laterFiles(
            laterFiles.compactMap { series.time(in: $0.name) }.filter { $0 > inventory.new.time })
        if mayShrink, inventory.predecessor == nil {
            inventory.notes += StepNote.spared(inventory.foreign.count, RetentionPolicy.ofOtherClusters)
        }
        if mayShrink { inventory.notes += StepNote.unreadFiles(earlier.found.count(where: \.identity.members.isEmpty)) }
        if retention.detectsMassDeletions { await inventory.countKeys(keeping: retention, ofAll: isShort, stores) }
        return inventory
    }

    /// What the files that were read show about the cluster, for a run that deletes nothing. It needs no request.
    package func inventoryOfNewest() async -> BackupInventory {
        var inventory = await uncountedInventory()
        await inventory.countKeys(keeping: Retention(newest: .max), ofAll: false, stores)
        return inventory
    }

    /// The backups of other clusters among those that were read, the oldest first.
    package var foreign: [StoredBackup] {
        let own = Set(own(among: found).map(\.path))
        return found.filter { !$0.identity.members.isEmpty && !own.contains($0.identity.path) }.map {
            backup($0.identity, $0.facts)
        }
    }

    private func uncountedInventory() async -> BackupInventory {
        let new = StoredBackup(
            series.new, time: series.time(of: series.new), revision: cluster.revision, keys: cluster.permanentKeys)
        var inventory = BackupInventory(new: new)
        let facts = Dictionary(found.map { ($0.identity.path, $0.facts) }) { first, _ in first }
        // Once versioning is on, it also keeps the objects from before, which have no version.
        inventory.isVersioned = found.last?.facts?.isVersioned == true
        for identity in own(among: found) {
            guard let facts = facts[identity.path] ?? nil else { continue }
            var backup = backup(identity, facts)
            backup.freedBytes = facts.isLocked || facts.isVersioned || inventory.isVersioned ? 0 : facts.bytes
            if let path = stores.path(of: backup.address) {
                backup.freedBytes = await FileThread.shared.run { FileFacts(path)?.ownSpace ?? 0 }
                backup.isUnread = backup.keys == nil
            }
            inventory.backups.append(backup)
        }
        inventory.foreign = foreign
        if inventory.backups.isEmpty { inventory.predecessor = await predecessor() }
        return inventory
    }

    /// The last backup of the cluster that this one may replace. If several were backed up side by side, it is the
    /// backup with the most keys, so that a small neighbour hides no loss.
    private func predecessor() async -> StoredBackup? {
        let clusters = BackupIdentity.series(found.map(\.identity)).map { $0.sorted { $0.path < $1.path } }
        guard let start = clusters.max(by: { $0[$0.count - 1].path < $1[$1.count - 1].path })?.first else { return nil }
        var counts = KeyCounts(stores, reading: 4 << 30)
        var candidates: [StoredBackup] = []
        for last in clusters.compactMap(\.last) where last.path >= start.path {
            var candidate = backup(last, nil)
            candidate.keys = await counts.count(in: last)
            candidates.append(candidate)
        }
        return candidates.max { ($0.keys ?? -1, $0.time) < ($1.keys ?? -1, $1.time) }
    }

    private func backup(_ identity: BackupIdentity, _ facts: StoredFacts?) -> StoredBackup {
        let address = BackupAddress(identity.path)
        var backup = StoredBackup(
            address, time: series.time(of: address), revision: identity.revision, keys: identity.permanentKeys)
        backup.requested = identity.requested.map(Timestamp.init(milliseconds:))
        backup.bytes = facts?.bytes ?? 0
        backup.isLocked = facts?.isLocked ?? false
        return backup
    }

    private func addMarkers(to inventory: inout BackupInventory) async throws(BackupProblem) {
        let existing = Set(files.map(\.name))
        let hidden: [StoredFile]
        do throws(BackupProblem) { hidden = try await series.files(startingWith: "." + series.prefix, stores) } catch {
            // A policy can allow only the names of the backups.
            guard error.kind == .denied else { throw error }
            inventory.showsMarkers = false
            for index in inventory.backups.indices { inventory.backups[index].markerProblem = error.message }
            return
        }
        for file in hidden.map(\.name) {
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
