import BackupStorage
package import ClusterObservation
import EtcdSnapshot
import PlaybookLanguage
import PlaybookRecord

/// The cluster that a backup is restored into. Other clusters can have backups in the same folder.
package struct ConnectedCluster: Sendable {
    /// Zero if it is unknown.
    let id: UInt64
    let revision: Int64
    let members: Set<UInt64>
    /// False if the member list could not be read. A snapshot without a known member may then still be this cluster's.
    private let hasAllMembers: Bool

    init(id: UInt64, revision: Int64, members: [UInt64], hasAllMembers: Bool) {
        self.id = id
        self.revision = revision
        self.members = Set(members)
        self.hasAllMembers = hasAllMembers
    }

    /// - Parameter view: nil for a cluster that does not say who it is, and so has no backups of its own.
    package init(_ view: ClusterView?) {
        self.init(
            id: view?.id ?? 0, revision: view?.revision ?? 0, members: view?.members.map(\.id) ?? [],
            hasAllMembers: view?.members.allSatisfy { $0.withheld?.hidesMembers != true } ?? false)
    }

    /// Whether a lineage is known to have another cluster ID.
    func isForeign(_ lineage: Lineage) -> Bool { lineage.cluster ?? id != id }

    /// The folder's snapshots, which show whether a lineage with another ID can be this cluster before a restore.
    /// If there is no such lineage, they are not read.
    func snapshots(
        in folder: BackupFolder, beside lineages: [Lineage], _ reader: BackupReader
    ) async throws(BackupProblem) -> [BackupIdentity] {
        lineages.contains(where: isForeign) ? try await reader.stores.identities(of: folder.backups) : []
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
        guard let own = try await OwnBackups(of: self, among: series, lineages, source.reader) else {
            let backup = try await newest(folder, identities)
            let doubt =
                try await doubtWithoutMembers(identities, lineages, source)
                ?? Self.doubtAmongOthers(series, lineages, in: source.name)
            guard let doubt, var choice = backup.choice else { return backup }
            choice.doubts.insert(doubt, at: 0)
            return OpenedBackup(backup.file, name: backup.name, choice: choice)
        }
        var unknown = identities.filter(\.members.isEmpty)
        var part = folder
        part.followed = folder.followed?.keeping(lineages.filter { !isForeign($0) }.flatMap(\.histories))
        while true {
            let paths = Set((own.snapshots + unknown).map(\.path))
            part.backups = folder.backups.filter { paths.contains("\($0)") }
            let backup = try await newest(part, identities.filter { paths.contains($0.path) })
            guard var choice = backup.choice else { return backup }
            // What another program has uploaded shows its cluster only after the download.
            if let index = unknown.firstIndex(where: { $0.path == choice.path }) {
                unknown.remove(at: index)
                if own.isForeign(try await backup.identity()) { continue }
            }
            if let doubt = own.doubt(about: choice.path, revision: choice.revision ?? 0) {
                choice.doubts.insert(doubt, at: 0)
            } else if let later = own.others.first(where: { $0.began > own.last.ended }) {
                choice.successor = Attention(.otherClusterBackups, later.skipped, help: OwnBackups.advice)
            } else if let newer = own.others.first, newer.ended > choice.time.milliseconds {
                choice.gaps.append("\(newer.skipped); \(OwnBackups.advice)")
            }
            return OpenedBackup(backup.file, name: backup.name, choice: choice)
        }
    }

    /// For a folder with no backup that is known to be this cluster's: the doubt if only the member list could tell.
    func doubtWithoutMembers(
        _ identities: [BackupIdentity], _ lineages: [Lineage], _ source: BackupSource
    ) async throws(BackupProblem) -> Doubt? {
        let series = BackupIdentity.series(identities)
        // The cluster's ID alone identifies its histories.
        guard !hasAllMembers, !series.isEmpty else { return nil }
        // Only the members of a history's snapshots relate it to other snapshots.
        let stored = lineages.flatMap(\.histories).flatMap(\.snapshots).map(\.address)
        let all = identities + (try await source.reader.stores.identities(of: stored))
        guard Self.hasSeveralClusters(BackupIdentity.series(all), lineages) else { return nil }
        return Doubt(
            "\(source.name) appears to have backups from several clusters, and the member list that identifies this "
                + "cluster could not be read",
            candidates: Self.newestOfEach(series, lineages))
    }

    /// For a folder with no backup of this cluster: the doubt if it has several other clusters.
    private static func doubtAmongOthers(
        _ series: [[BackupIdentity]], _ lineages: [Lineage], in folder: String
    ) -> Doubt? {
        guard hasSeveralClusters(series, lineages) else { return nil }
        let paths = newestOfEach(series, lineages)
        return Doubt(
            "\(folder) has backups from several clusters, and none from the connected cluster. The newest "
                + "backups of these clusters are \(HumanValue.list(paths))",
            candidates: paths)
    }

    private static func hasSeveralClusters(_ series: [[BackupIdentity]], _ lineages: [Lineage]) -> Bool {
        series.count > 1 || Set(lineages.compactMap(\.cluster)).count > 1
    }

    /// The paths of the newest snapshot and the newest history of each cluster ID.
    private static func newestOfEach(_ series: [[BackupIdentity]], _ lineages: [Lineage]) -> [String] {
        let followed = Dictionary(lineages.compactMap { lineage in lineage.cluster.map { ($0, lineage) } }) { $1 }
        let histories = followed.values.compactMap { $0.newest.map { "\($0.history.address)" } }
        return (series.map { $0[0].path } + histories).sorted()
    }
}
