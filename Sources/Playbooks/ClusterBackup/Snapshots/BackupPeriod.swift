import BackupStorage
import EtcdSnapshot
import PlaybookRecord

/// The time in which one cluster ID has had backups in a folder.
struct BackupPeriod {
    /// Its newest backup.
    let path: String
    /// In milliseconds since 1970.
    let began: Int64
    let ended: Int64

    /// A nightly backup can be this old anyway.
    private static let day: Int64 = 86_400_000

    /// - Parameter series: the backups of one cluster, the newest first.
    init(_ series: [BackupIdentity]) {
        path = series[0].path
        began = series.map(\.taken).min() ?? series[0].taken
        ended = series[0].taken
    }

    /// Nil if the lineage has no snapshot, and so nothing that can be restored.
    init?(_ lineage: Lineage) {
        guard let newest = lineage.newest else { return nil }
        path = "\(newest.history.address)"
        began = lineage.began.milliseconds
        ended = lineage.ended.milliseconds
    }

    /// Says that an older backup is used instead of this one.
    var skipped: String { "a newer backup is skipped: \(path) has another cluster ID" }
    static let advice = "to use it, specify its path"

    /// Refuses to choose if the newest backup with the connected cluster's ID is probably stale.
    ///
    /// A restore can give a cluster a new ID, and its flags can later give it the first ID again. The backups from the
    /// time between look like a neighbour's. Each of the three signs is usual in a shared folder, so it takes two.
    ///
    /// - Parameters:
    ///   - own: the backup, and when the backups of its ID end.
    ///   - clusterIsBehind: whether the cluster has a lower revision than that backup.
    static func doubt(
        about own: (path: String, ended: Int64), among others: [BackupPeriod], clusterIsBehind: Bool
    ) -> Doubt? {
        let likely = others.filter { other in
            let signs = [other.began >= own.ended, other.ended > own.ended + day, clusterIsBehind]
            return other.ended > own.ended && signs.count(where: \.self) >= 2
        }
        let newer = likely.sorted { $0.ended > $1.ended }.map(\.path)
        guard !newer.isEmpty else { return nil }
        return Doubt(
            "the newest backup with this cluster's ID, \(own.path), may be stale. There are newer backups from another "
                + "cluster, or from this cluster after a restore: \(HumanValue.list(newer))",
            candidates: [own.path] + newer)
    }
}
