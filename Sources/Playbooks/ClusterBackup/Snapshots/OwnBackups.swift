import BackupStorage
import EtcdSnapshot
import PlaybookRecord

/// The backups in a folder that have the connected cluster's ID, and how those of other IDs relate to them.
struct OwnBackups {
    /// The time in which one cluster ID has had snapshots in the folder, or the time of one lineage.
    struct Period {
        /// Its newest backup.
        let path: String
        let revision: Int64
        /// In milliseconds since 1970.
        let began: Int64
        let ended: Int64

        /// - Parameter series: the snapshots of one cluster, the newest first.
        init(_ series: [BackupIdentity]) {
            path = series[0].path
            revision = series[0].revision
            began = series.map(\.taken).min() ?? series[0].taken
            ended = series[0].taken
        }

        init(_ lineage: Lineage) {
            path = "\((lineage.newest?.history ?? lineage.histories[0]).address)"
            revision = lineage.lastRevision
            began = lineage.began.milliseconds
            ended = lineage.ended.milliseconds
        }

        /// Says that an older backup is used instead of this one.
        var skipped: String { "a newer backup is skipped: \(path) has another cluster ID" }
    }

    /// A moment that the history of a neighbour has.
    struct ForeignMoment {
        let history: String
        /// This cluster's history that has the moment too.
        let ownHistory: String?
        let text: String

        var doubt: Doubt { Doubt(text, candidates: ownHistory.map { [$0, history] } ?? []) }
    }

    static let advice = "to use it, specify its path"
    /// A nightly backup can be this old anyway.
    private static let day: Int64 = 86_400_000

    private let cluster: ConnectedCluster
    /// The IDs of the members that the cluster has, or is known to have had.
    private let members: Set<UInt64>
    let snapshots: [BackupIdentity]
    /// The snapshots of each other ID.
    let foreignSeries: [[BackupIdentity]]
    /// The cluster's period that ends last.
    let last: Period
    /// The periods of other IDs that can be restored, the newest first.
    let others: [Period]

    /// Nil if no backup has the cluster's ID.
    init?(
        of cluster: ConnectedCluster, among series: [[BackupIdentity]], _ lineages: [Lineage], _ reader: BackupReader
    ) async throws(BackupProblem) {
        let followed = lineages.filter { $0.cluster == cluster.id }
        var members = cluster.members
        func isOwn(_ series: [BackupIdentity]) -> Bool { series.contains { !$0.members.isDisjoint(with: members) } }
        // A snapshot has only the IDs of members, and all of them may have been replaced since.
        if !series.allSatisfy(isOwn) {
            let stored = followed.flatMap(\.histories).flatMap(\.snapshots).map(\.address)
            members.formUnion(try await reader.stores.identities(of: stored).flatMap(\.members))
        }
        let own = series.filter(isOwn)
        let periods = own.map(Period.init) + followed.map(Period.init)
        guard let last = periods.max(by: { $0.ended < $1.ended }) else { return nil }
        let foreign = series.filter { !isOwn($0) }
        self.cluster = cluster
        self.members = members
        self.last = last
        snapshots = Array(own.joined())
        foreignSeries = foreign
        let restorable = lineages.filter { cluster.isForeign($0) && $0.newest != nil }
        others = (foreign.map(Period.init) + restorable.map(Period.init)).sorted { $0.ended > $1.ended }
    }

    /// Whether a snapshot is known to have another ID.
    func isForeign(_ snapshot: BackupIdentity) -> Bool {
        !snapshot.members.isEmpty && snapshot.members.isDisjoint(with: members)
    }

    /// Whether backups go on after the last one of this cluster.
    func isNewer(_ other: Period) -> Bool { other.ended > last.ended }

    /// Whether the backups of another ID can be those of this cluster before a restore.
    func mayPrecede(_ other: Period) -> Bool {
        !isNewer(other) && other.ended <= Timestamp(milliseconds: last.began).adding(Lineage.handover).milliseconds
    }

    /// Whether a lineage has another ID, and goes on after this cluster's last backup.
    func isNewer(_ lineage: Lineage) -> Bool { cluster.isForeign(lineage) && isNewer(Period(lineage)) }

    /// Whether a lineage has another ID, and cannot be this cluster before a restore.
    func isNeighbour(_ lineage: Lineage) -> Bool { cluster.isForeign(lineage) && !mayPrecede(Period(lineage)) }

    /// Nil if no neighbour's history has this moment.
    func foreign(_ moment: Moment, in lineages: [Lineage]) -> ForeignMoment? {
        func history(where isWanted: (Lineage) -> Bool) -> String? {
            lineages.filter(isWanted).flatMap { lineage in
                lineage.histories.filter { history in
                    switch moment {
                    case .revision(let revision): history.spans.contains { $0.revisions.contains(revision) }
                    case .time(let time): history.began <= time && (isNewer(lineage) || time <= history.ended)
                    case .newest: isNewer(lineage)
                    }
                }
            }.last.map { "\($0.address)" }
        }
        guard let other = history(where: isNeighbour) else { return nil }
        let ours = history { $0.cluster == cluster.id }
        return ForeignMoment(
            history: other, ownHistory: ours,
            text: "that point is in \(other), which is from another cluster, or from this cluster after a restore"
                + (ours == nil ? ". This cluster's newest backup is \(last.path)" : ""))
    }

    /// Refuses to choose if the cluster's newest backup, which has this path and revision, is probably stale.
    ///
    /// A restore can give a cluster a new ID, and its flags can later give it the first ID again. The backups from the
    /// time between look like a neighbour's. Each of the three signs is usual in a shared folder, so it takes two.
    func doubt(about path: String, revision: Int64) -> Doubt? {
        let likely = others.filter(isNewer).filter { other in
            let signs = [other.began >= last.ended, other.ended > last.ended + Self.day, cluster.revision < revision]
            return signs.count(where: \.self) >= 2
        }.map(\.path)
        guard !likely.isEmpty else { return nil }
        return Doubt(
            "the newest backup with this cluster's ID, \(path), may be stale. There are newer backups from another "
                + "cluster, or from this cluster after a restore: \(HumanValue.list(likely))",
            candidates: [path] + likely)
    }
}
