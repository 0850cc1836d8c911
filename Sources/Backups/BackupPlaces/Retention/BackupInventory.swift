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
    /// and neither are those with a later name than the new one.
    package var backups: [StoredBackup] = []
    /// The backup that is being taken, with the cluster's revision and keys.
    package var new: StoredBackup
    /// The hidden files that are no longer needed.
    package var leftovers: [BackupAddress] = []
    /// False if hidden files cannot be listed, so that a marker would not be found again.
    var showsMarkers = true
    /// Whether the store keeps the data of deleted files.
    package var isVersioned = false
    /// What a report says about the files that were left out.
    package var notes: [StepNote] = []

    package init(new: StoredBackup) { self.new = new }
}

extension BackupSeries {
    /// Reads the earlier backups. Changes nothing.
    ///
    /// - Parameters:
    ///   - notes: what the new backup says about itself.
    ///   - retention: nil if every backup remains. Only the last one is read then.
    ///   - isShort: whether the disk may lack room, so that any backup may have to go.
    package func inventory(
        beside notes: BackupNotes, keeping retention: Retention?, isShort: Bool = false, _ places: Places
    ) async throws(BackupProblem) -> BackupInventory {
        var inventory = BackupInventory(new: backup(at: new, revision: notes.revision, keys: notes.permanentKeys))
        let files = try await files(startingWith: prefix, places).filter { time(in: $0.name) != nil }
        let earlier = files.map { address(of: $0.name) }.filter { $0.name < new.name }
        let found = try await places.notedIdentities(of: earlier.suffix(retention == nil ? 1 : .max))
        let own = Self.backups(ofCluster: notes, among: found.map(\.identity))
        let facts = Dictionary(found.map { ($0.identity.path, $0.facts) }) { first, _ in first }
        // Once versioning is on, it also keeps the objects from before, which have no version.
        inventory.isVersioned = found.last?.facts?.isVersioned == true
        for identity in own {
            guard let facts = facts[identity.path] ?? nil else { continue }
            var backup = backup(
                at: BackupAddress(identity.path), revision: identity.revision, keys: identity.permanentKeys)
            backup.requested = identity.requested.map(Timestamp.init(milliseconds:))
            backup.bytes = facts.bytes
            backup.isLocked = facts.isLocked
            backup.freedBytes = facts.isLocked || facts.isVersioned || inventory.isVersioned ? 0 : facts.bytes
            if let path = places.path(of: backup.address) {
                backup.freedBytes = await FileThread.shared.run { FileFacts(path)?.ownSpace ?? 0 }
                backup.isUnread = backup.keys == nil
            }
            inventory.backups.append(backup)
        }
        if let retention {
            try await addMarkers(to: &inventory, existing: Set(files.map(\.name)), places)
            inventory.notes = StepNote.laterFiles(
                files.compactMap { time(in: $0.name) }.filter { $0 > inventory.new.time })
            let unread = found.count(where: \.identity.members.isEmpty)
            if earlier.count >= retention.newest {
                inventory.notes += StepNote.foreignFiles(found.count - own.count - unread, unreadable: unread)
            }
        }
        guard retention?.detectsMassDeletions != false else { return inventory }
        await inventory.countKeys(keeping: retention ?? Retention(newest: .max), ofAll: isShort, places)
        return inventory
    }

    private func backup(at address: BackupAddress, revision: Int64, keys: Int64?) -> StoredBackup {
        let time = time(in: RclonePlace.parts(address.name).name) ?? Timestamp(milliseconds: 0)
        return StoredBackup(address, time: time, revision: revision, keys: keys)
    }

    /// The oldest first.
    private static func backups(ofCluster new: BackupNotes, among found: [BackupIdentity]) -> [BackupIdentity] {
        let fitting = found.filter {
            $0.marks.isEmpty || new.marks.isEmpty || !$0.marks.isDisjoint(with: new.marks) || $0.members.count > 1
        }
        let own = BackupIdentity.series(fitting).first { $0.contains { !$0.members.isDisjoint(with: new.members) } }
        return BackupIdentity.untanglingOverlaps((own ?? []).sorted { $0.path > $1.path }).reversed()
    }

    private func addMarkers(
        to inventory: inout BackupInventory, existing: Set<String>, _ places: Places
    ) async throws(BackupProblem) {
        let hidden: [StoredFile]
        do throws(BackupProblem) { hidden = try await files(startingWith: "." + prefix, places) } catch {
            // A policy can allow only the names of the backups.
            guard error.kind == .denied else { throw error }
            inventory.showsMarkers = false
            for index in inventory.backups.indices { inventory.backups[index].markerProblem = error.message }
            return
        }
        for file in hidden.map(\.name) {
            // Release 0.8.0 tested a store's free space with this file.
            if file == ".\(prefix)room-probe" { inventory.leftovers.append(address(of: file)) }
            guard let (name, kind) = BackupLoss.Kind.backup(markedBy: file), let time = time(in: name),
                time < inventory.new.time
            else { continue }
            if !existing.contains(name) { inventory.leftovers.append(address(of: file)) }
            if let index = inventory.backups.firstIndex(where: { $0.time == time }) {
                inventory.backups[index].markers.insert(kind)
            }
        }
    }
}

extension BackupInventory {
    /// Reads the local files whose keys were not recorded, as far as a decision depends on them: the last backup, the
    /// marked ones, and those that go, with their neighbours.
    fileprivate mutating func countKeys(keeping retention: Retention, ofAll: Bool, _ places: Places) async {
        guard backups.contains(where: \.isUnread) else { return }
        let verdicts = RetentionPolicy(retention, self).verdicts
        for index in backups.indices where backups[index].isUnread {
            let bordersOnSurplus = verdicts[max(index - 1, 0)..<min(index + 2, verdicts.count)].contains { !$0.stays }
            let isLast = index == backups.count - 1 && new.keys != nil
            guard ofAll || bordersOnSurplus || isLast || verdicts[index].loss != nil,
                let path = places.path(of: backups[index].address)
            else { continue }
            backups[index].keys = await BlockingThread.run { try? EtcdDatabase(path: path).permanentKeys() }
            backups[index].isUnread = false
        }
    }
}
