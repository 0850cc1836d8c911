import BackupPlaces
import EtcdSnapshot
import PlaybookRecord

/// The cluster into which keys are restored. Other clusters can have backups in the same folder.
package struct ConnectedCluster: Sendable {
    private let id: UInt64
    private let members: Set<UInt64>

    package init(id: UInt64, members: Set<UInt64>) {
        self.id = id
        self.members = members
    }

    /// Opens the newest backup of this cluster in a folder; if it has none, that of the only cluster there.
    ///
    /// - Parameter newest: opens the newest backup of a part of the folder.
    /// - Throws: `refused` if the folder has only backups of several other clusters.
    func open(
        _ folder: BackupFolder, _ source: BackupSource,
        newest: (BackupFolder) async throws(BackupProblem) -> OpenedBackup
    ) async throws(BackupProblem) -> OpenedBackup {
        let identities = try await source.reader.places.identities(of: folder.backups)
        let series = BackupIdentity.series(identities)
        let lineages = try await folder.followed?.lineages(source.reader) ?? []
        let own = series.filter { $0.contains(where: isOwn) }.joined()
        guard !own.isEmpty || lineages.contains(where: { $0.cluster == id }) else {
            let followed = Dictionary(lineages.compactMap { lineage in lineage.cluster.map { ($0, lineage) } }) { $1 }
            guard series.count > 1 || followed.count > 1 else { return try await newest(folder) }
            let paths =
                series.map { $0[0].path } + followed.values.compactMap { $0.newest.map { "\($0.history.address)" } }
            throw .severalClusters(in: source.name, paths.sorted())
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

extension BackupProblem {
    fileprivate static func severalClusters(in folder: String, _ newest: [String]) -> BackupProblem {
        BackupProblem(
            .database(.refused), "\(folder) has backups from several clusters, and none from the connected cluster",
            advice: "set from to the backup that you mean. The newest backups of these clusters are "
                + HumanValue.list(newest))
    }
}
