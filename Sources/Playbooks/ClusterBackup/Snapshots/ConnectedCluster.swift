import BackupStorage
import EtcdSnapshot
import PlaybookRecord

/// The cluster that a backup is restored into, or compared with. Other clusters can have backups in the same folder.
package struct ConnectedCluster: Sendable {
    private let id: UInt64
    private let members: Set<UInt64>
    private let acceptsOthers: Bool

    /// - Parameter acceptsOthers: whether the newest backup of all will do if this cluster has none, as after a restore
    ///   has given it a new ID. Otherwise a folder with several other clusters is ambiguous.
    package init(id: UInt64, members: Set<UInt64>, acceptsOthers: Bool = false) {
        self.id = id
        self.members = members
        self.acceptsOthers = acceptsOthers
    }

    /// Opens the newest backup of this cluster in a folder. If it has none, it opens the newest of all.
    ///
    /// - Parameter newest: opens the newest backup of a part of the folder.
    func open(
        _ folder: BackupFolder, _ source: BackupSource,
        newest: (BackupFolder) async throws(BackupProblem) -> OpenedBackup
    ) async throws(BackupProblem) -> OpenedBackup {
        // Only a choice from the whole folder names the clusters before this one.
        let newestOfAll = acceptsOthers ? try await newest(folder) : nil
        if let newestOfAll {
            guard let identity = try? await newestOfAll.identity(), !isOwn(identity) else { return newestOfAll }
        }
        let identities = try await source.reader.stores.identities(of: folder.backups)
        let series = BackupIdentity.series(identities)
        let lineages = try await folder.followed?.lineages(source.reader) ?? []
        let own = series.filter { $0.contains(where: isOwn) }.joined()
        guard !own.isEmpty || lineages.contains(where: { $0.cluster == id }) else {
            if let newestOfAll { return newestOfAll }
            let followed = Dictionary(lineages.compactMap { lineage in lineage.cluster.map { ($0, lineage) } }) { $1 }
            let backup = try await newest(folder)
            guard series.count > 1 || followed.count > 1, var choice = backup.choice else { return backup }
            let paths =
                series.map { $0[0].path } + followed.values.compactMap { $0.newest.map { "\($0.history.address)" } }
            let doubt =
                "\(source.name) has backups from several clusters, and none from the connected cluster. The newest "
                + "backups of these clusters are \(HumanValue.list(paths.sorted()))"
            choice.doubts.insert(Doubt(doubt, candidates: paths.sorted()), at: 0)
            return OpenedBackup(backup.file, name: backup.name, choice: choice)
        }
        var unknown = Set(identities.filter(\.members.isEmpty).map(\.path))
        var part = folder
        part.followed = folder.followed?.keeping(lineages.filter { $0.cluster ?? id == id }.flatMap(\.histories))
        while true {
            let paths = unknown.union(own.map(\.path))
            part.backups = folder.backups.filter { paths.contains("\($0)") }
            let backup = try await newest(part)
            // What another program has uploaded shows its cluster only after the download.
            guard let path = backup.choice?.path, unknown.remove(path) != nil else { return backup }
            let identity = try await backup.identity()
            if identity.members.isEmpty || isOwn(identity) { return backup }
        }
    }

    private func isOwn(_ backup: BackupIdentity) -> Bool { !backup.members.isDisjoint(with: members) }
}
