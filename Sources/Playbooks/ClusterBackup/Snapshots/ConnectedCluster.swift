import BackupStorage
package import ClusterObservation
import EtcdSnapshot
import PlaybookLanguage
import PlaybookRecord

/// The cluster that a backup is restored into. Other clusters can have backups in the same folder.
package struct ConnectedCluster: Sendable {
    private let id: UInt64
    private let revision: Int64
    private let members: Set<UInt64>

    /// - Parameter view: nil for a cluster that does not say who it is, and so has no backups of its own.
    package init(_ view: ClusterView?) {
        id = view?.id ?? 0
        revision = view?.revision ?? 0
        members = Set(view?.members.map(\.id) ?? [])
    }

    /// Opens the newest backup of this cluster in a folder. If it has none, it opens the newest of all.
    ///
    /// - Parameter newest: opens the newest backup of a part of the folder.
    func open(
        _ folder: BackupFolder, _ identities: [BackupIdentity], _ source: BackupSource,
        newest: (BackupFolder, [BackupIdentity]) async throws(BackupProblem) -> OpenedBackup
    ) async throws(BackupProblem) -> OpenedBackup {
        let series = BackupIdentity.series(identities)
        let lineages = try await folder.followed?.lineages(source.reader) ?? []
        let own = Array(series.filter(isOwn).joined())
        let ends = own.map(\.taken) + lineages.filter { $0.cluster == id }.map(\.ended.milliseconds)
        guard let ended = ends.max() else {
            return Self.doubting(try await newest(folder, identities), among: series, lineages, in: source.name)
        }
        var unknown = identities.filter(\.members.isEmpty)
        var part = folder
        part.followed = folder.followed?.keeping(lineages.filter { $0.cluster ?? id == id }.flatMap(\.histories))
        while true {
            let paths = Set((own + unknown).map(\.path))
            part.backups = folder.backups.filter { paths.contains("\($0)") }
            let backup = try await newest(part, identities.filter { paths.contains($0.path) })
            guard var choice = backup.choice else { return backup }
            // What another program has uploaded shows its cluster only after the download.
            if let index = unknown.firstIndex(where: { $0.path == choice.path }) {
                unknown.remove(at: index)
                let identity = try await backup.identity()
                if !identity.members.isEmpty, !isOwn([identity]) { continue }
            }
            let others =
                series.filter { !isOwn($0) }.map(BackupPeriod.init)
                + lineages.filter { $0.cluster ?? id != id }.compactMap(BackupPeriod.init)
            if let doubt = BackupPeriod.doubt(
                about: (choice.path, ended), among: others, clusterIsBehind: revision < choice.revision ?? 0)
            {
                choice.doubts.insert(doubt, at: 0)
            } else if let later = others.filter({ $0.began > ended }).max(by: { $0.ended < $1.ended }) {
                choice.successor = Attention(.otherClusterBackups, later.skipped, help: BackupPeriod.advice)
            } else if let newer = others.max(by: { $0.ended < $1.ended }), newer.ended > choice.time.milliseconds {
                choice.gaps.append("\(newer.skipped); \(BackupPeriod.advice)")
            }
            return OpenedBackup(backup.file, name: backup.name, choice: choice)
        }
    }

    /// Whether these backups of one cluster have the IDs of this cluster.
    private func isOwn(_ series: [BackupIdentity]) -> Bool { series.contains { !$0.members.isDisjoint(with: members) } }

    /// The newest backup of all, with a doubt if the folder has several clusters.
    private static func doubting(
        _ backup: OpenedBackup, among series: [[BackupIdentity]], _ lineages: [Lineage], in folder: String
    ) -> OpenedBackup {
        let followed = Dictionary(lineages.compactMap { lineage in lineage.cluster.map { ($0, lineage) } }) { $1 }
        guard series.count > 1 || followed.count > 1, var choice = backup.choice else { return backup }
        let paths = series.map { $0[0].path } + followed.values.compactMap { $0.newest.map { "\($0.history.address)" } }
        let doubt =
            "\(folder) has backups from several clusters, and none from the connected cluster. The newest "
            + "backups of these clusters are \(HumanValue.list(paths.sorted()))"
        choice.doubts.insert(Doubt(doubt, candidates: paths.sorted()), at: 0)
        return OpenedBackup(backup.file, name: backup.name, choice: choice)
    }
}
