package import BackupStorage
import EtcdSnapshot
import PlaybookRecord

/// A backup as a person names it: a snapshot, a data folder, a folder of snapshots, or a followed place.
package struct BackupSource: Sendable {
    package var name: String
    /// Which state of a followed cluster; nil for the newest backup of any kind.
    package var moment: Moment?
    package var reader: BackupReader

    package init(_ name: String, at moment: Moment? = nil, _ reader: BackupReader) {
        self.name = name
        self.moment = moment
        self.reader = reader
    }

    package var address: BackupAddress { BackupAddress(name) }

    /// The backups at the address; nil if it is a single one.
    ///
    /// - Throws: if it is a folder without any, or does not have moments although one is named.
    package func folder() async throws(BackupProblem) -> BackupFolder? {
        let folder = try await reader.stores.folder(at: address)
        guard moment == nil || folder?.followed != nil else {
            throw try await withoutMoments(folder?.backups ?? [])
        }
        if let folder, folder.isEmpty, let file = folder.aside.max(by: { $0.address.name < $1.address.name }) {
            throw BackupProblem(
                .missing, "\(name) contains no snapshot that can be read directly",
                advice: "\(file.address) \(file.reason)")
        }
        guard folder?.isEmpty != true else {
            throw BackupProblem(
                .missing, "\(name) has no file whose name ends in .db, and no other snapshot",
                advice:
                    "specify a snapshot, a directory of snapshots, a member's data directory, or a continuous backup"
            )
        }
        return folder
    }

    /// Says that a moment needs a continuous backup, and which of these snapshots comes closest.
    private func withoutMoments(_ backups: [BackupAddress]) async throws(BackupProblem) -> BackupProblem {
        guard backups.count > 1 else {
            return BackupProblem(
                .configuration, "\(name) is not a continuous backup, so it contains only one point in time",
                advice: "specify the destination of etcd-playbook follow, or omit the time and the revision")
        }
        let before = try await reader.stores.identities(of: backups).filter { backup in
            switch moment {
            case .time(let time): backup.taken <= time.milliseconds
            case .revision(let revision): !backup.members.isEmpty && backup.revision <= revision
            default: true
            }
        }.max { $0.taken < $1.taken }
        let closest = before.map {
            "the last snapshot before that point is \($0.path), taken at \(Timestamp(milliseconds: $0.taken)); "
        }
        return BackupProblem(
            .configuration, "\(name) is not a continuous backup, so only its snapshots can be restored",
            advice:
                """
                specify a snapshot instead of a time or revision: \(closest ?? "")\
                \(Remedy.line(["snapshot", "list", CommandWords.path(name)])) shows all
                """
        )
    }
}

/// The ordinary backups of a folder, in the order in which they are tried.
struct NewestBackups {
    /// Those of the cluster with the newest one, the newest first. Files that say nothing about themselves are among them.
    let backups: [BackupIdentity]
    /// The newest one of each other cluster that was still backed up after this one's first backup, or that may
    /// be, because this one has only one, and another name pattern.
    let rivals: [BackupIdentity]
    /// The newest one of each remaining cluster, the newest first.
    let predecessors: [BackupIdentity]

    init(_ all: [BackupIdentity]) {
        let clusters = BackupIdentity.series(all).map { series in
            // If nothing was written between two backups, both have the newest data, and the later one counts.
            let newest = series.filter { $0.revision == series[0].revision }.max { $0.taken < $1.taken } ?? series[0]
            return [newest] + series.filter { $0 != newest }
        }.sorted { $0[0].taken < $1[0].taken }
        var backups = clusters.last ?? []
        let first = backups.map(\.taken).min() ?? 0
        let series = backups.first.flatMap { BackupSeries(BackupAddress($0.path)) }
        let others = clusters.dropLast().map { $0[0] }
        let rivals = others.filter {
            $0.taken >= first || backups.count == 1 && series?.contains(BackupAddress($0.path)) != true
        }
        self.rivals = rivals
        predecessors = others.reversed().filter { !rivals.contains($0) }
        for unknown in all where unknown.members.isEmpty {
            backups.insert(unknown, at: backups.firstIndex { $0.taken <= unknown.taken } ?? backups.count)
        }
        self.backups = backups
    }

    /// Why the backup with this index may not be the wanted one.
    func doubts(about index: Int) -> [Doubt] {
        let chosen = backups[index]
        var doubts = rivals.map {
            Doubt(
                """
                the directory also has backups from another cluster, or from this cluster before a restore; the newest \
                is \($0.path)
                """, candidates: ([chosen] + rivals.reversed() + predecessors).map(\.path))
        }
        if let before = backups[(index + 1)...].first(where: { !$0.members.isEmpty }), !chosen.members.isEmpty,
            before.revision > chosen.revision
        {
            doubts.append(
                Doubt(
                    """
                    the earlier backup \(before.path) has a higher revision, \(before.revision): since then, the \
                    cluster was restored or was started with no data. To use that backup, specify its path
                    """))
        }
        return doubts
    }
}
