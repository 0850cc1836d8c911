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

    /// - Parameter namesMoment: whether the operator has passed `--at` or `--revision`.
    init(
        _ folder: BackupFolder, _ source: BackupSource, for cluster: ConnectedCluster, namesMoment: Bool
    ) async throws(StepFailure) {
        self.source = source
        self.cluster = cluster
        store = folder.followed
        let doubt: Doubt?
        do throws(BackupProblem) {
            lineages = try await folder.followed?.lineages(source.reader) ?? []
            if namesMoment, folder.followed != nil {
                identities = try await cluster.snapshots(in: folder, beside: lineages, source.reader)
            } else {
                identities = try await source.reader.stores.identities(of: folder.backups)
            }
            own = try await OwnBackups(of: cluster, among: BackupIdentity.series(identities), lineages, source.reader)
            doubt = own == nil ? try await cluster.doubtWithoutMembers(identities, lineages, source) : nil
        } catch { throw StepFailure(error) }
        if let doubt {
            throw StepFailure(.refused, doubt.text, help: StepFailure.advice(toChooseAmong: doubt.candidates))
        }
    }

    /// Names the newest backup that is skipped, if it is newer than this cluster's or the cluster has no snapshot.
    var notice: String? {
        guard let own else { return nil }
        if let newer = own.others.first(where: own.isNewer) { return "\(newer.skipped); \(OwnBackups.advice)" }
        let skipped = own.foreignSeries.map(OwnBackups.Period.init).filter { !own.mayPrecede($0) }
        guard own.snapshots.isEmpty, let newest = skipped.max(by: { $0.ended < $1.ended }) else { return nil }
        return Self.ignoring(newest.path)
    }

    /// Says that a backup of a cluster that has run beside this one is not used.
    static func ignoring(_ path: String) -> String {
        "\(path) is ignored: it appears to be from another cluster; \(OwnBackups.advice)"
    }

    /// Refuses the cluster's backups if they are probably stale.
    func expectCurrent(since: Since?) throws(StepFailure) {
        guard let own, let doubt = own.doubt(about: own.last.path, revision: own.last.revision) else { return }
        // The cluster's own history has no times.
        let flags = if case .time? = since { "--from and --since" } else { "--from" }
        throw StepFailure(
            .refused, doubt.text,
            help: "first look in the cluster's own history, which has the latest values: replace \(flags) with "
                + "--dry-run. If it does not have all the keys, \(StepFailure.advice(toChooseAmong: doubt.candidates))")
    }

    /// The snapshots of one cluster, the newest first.
    func snapshots() throws(StepFailure) -> [LossSource.State] {
        var usable = identities
        if let own {
            let others = own.foreignSeries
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

    /// Refuses a moment that the history of a neighbour has.
    func expectOwn(_ moment: Moment) throws(StepFailure) {
        func flag(_ path: String) -> String { "--from \(CommandWords.quoted(CommandWords.path(path)))" }
        guard let found = own?.foreign(moment, in: lineages) else { return }
        throw StepFailure(
            .refused, found.text,
            help: found.ownHistory.map { "this cluster's history has that point too; to use it, specify \(flag($0))" }
                ?? "to use that point anyway, name that history: \(flag(found.history))")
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
