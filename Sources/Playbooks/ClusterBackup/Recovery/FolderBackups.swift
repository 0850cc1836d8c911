import BackupStorage
import ClusterReading
import EtcdSnapshot
import PlaybookRecord

/// The backups in a folder, and which of them a search for lost keys may use.
///
/// Of other cluster IDs, it uses only those that can be this cluster before a restore. If no backup has the cluster's
/// ID, as right after a restore, it uses the newest ones.
struct FolderBackups {
    let source: BackupSource
    let cluster: ConnectedCluster
    let store: ContinuousBackupStore?
    let lineages: [Lineage]
    let own: OwnBackups?
    private let identities: [BackupIdentity]

    init(_ folder: BackupFolder, _ source: BackupSource, for cluster: ConnectedCluster) async throws(StepFailure) {
        self.source = source
        self.cluster = cluster
        store = folder.followed
        do throws(BackupProblem) {
            identities = try await source.reader.stores.identities(of: folder.backups)
            lineages = try await folder.followed?.lineages(source.reader) ?? []
        } catch { throw StepFailure(error) }
        own = OwnBackups(of: cluster, among: BackupIdentity.series(identities), lineages)
    }

    /// Why none of them is used; nil unless the cluster's backups are probably stale.
    var refusal: StepFailure? {
        guard let own, let doubt = own.doubt(about: own.last.path, revision: own.last.revision) else { return nil }
        return StepFailure(.refused, doubt.text, help: StepFailure.advice(toChooseAmong: doubt.candidates))
    }

    /// Whether a lineage has another ID, and cannot be this cluster before a restore.
    func isNeighbour(_ lineage: Lineage) -> Bool {
        cluster.isForeign(lineage) && own?.mayPrecede(.init(lineage)) == false
    }

    /// Whether a lineage has another ID, and goes on after this cluster's last backup.
    func isNewer(_ lineage: Lineage) -> Bool { cluster.isForeign(lineage) && own?.isNewer(.init(lineage)) == true }

    /// The snapshots of one cluster, the newest first.
    func snapshots() throws(StepFailure) -> [LossSource.State] {
        var usable = identities
        if let own {
            let others = BackupIdentity.series(identities).filter { !$0.contains(where: cluster.owns) }
            usable = own.snapshots.isEmpty ? others.filter { own.mayPrecede(.init($0)) }.flatMap(\.self) : own.snapshots
            // A file that does not say whose it is counts as one of the cluster with the newest snapshot.
            if !others.contains(where: { own.isNewer(.init($0)) }) { usable += identities.filter(\.members.isEmpty) }
        }
        let newest = NewestBackups(usable)
        if own?.snapshots.isEmpty != false, let rival = newest.rivals.last, let chosen = newest.backups.first {
            throw .severalClusters(in: source.name, chosen.path, rival.path)
        }
        return newest.backups.map { backup in
            LossSource.State(
                origin: .init(backup: backup.path, isState: true), time: Timestamp(milliseconds: backup.taken),
                revision: backup.members.isEmpty ? nil : backup.revision)
        }
    }

    /// Refuses a moment that a newer history of another ID has.
    func expectOwn(_ moment: Moment) throws(StepFailure) {
        func history(of lineages: [Lineage], isOpen: Bool) -> History? {
            lineages.flatMap(\.histories).last { history in
                switch moment {
                case .revision(let revision): history.spans.contains { $0.revisions.contains(revision) }
                case .time(let time): history.began <= time && (isOpen || time <= history.ended)
                case .newest: isOpen
                }
            }
        }
        guard let newer = history(of: lineages.filter(isNewer), isOpen: true) else { return }
        let ours = history(of: lineages.filter { $0.cluster == cluster.id }, isOpen: false)
        let flag = "--from \(CommandWords.quoted(CommandWords.path("\((ours ?? newer).address)")))"
        throw StepFailure(
            .refused,
            "that point is in \(newer.address), which is from another cluster, or from this cluster after a restore",
            help: ours == nil
                ? "choose an earlier point, or name that history: \(flag)"
                : "this cluster's history has that point too; to use it, specify \(flag)")
    }
}

extension StepFailure {
    /// The refusal to guess among the backups of clusters of which none is the connected one.
    static func severalClusters(in folder: String, _ one: String, _ other: String) -> StepFailure {
        StepFailure(
            .refused,
            "\(folder) has backups from several clusters, or from before and after a restore, and none from the "
                + "connected cluster",
            help: advice(toChooseAmong: [one, other]))
    }

    fileprivate static func advice(toChooseAmong backups: [String]) -> String {
        let flags = backups.map { "--from \(CommandWords.quoted(CommandWords.path($0)))" }
        return "name the backup that you mean: \(flags.joined(separator: ", or "))"
    }
}
