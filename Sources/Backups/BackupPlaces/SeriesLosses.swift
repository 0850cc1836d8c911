import EtcdSnapshot

/// The losses of data that the backups of one cluster show, and the backups that are kept for them.
struct SeriesLosses {
    /// The losses whose last earlier backup remains, the oldest first.
    let all: [BackupLoss]
    /// The losses that keep a file which would be deleted otherwise, and a mass deletion since the last backup.
    let reported: [BackupLoss]
    /// The paths of the unwanted backups that no loss keeps.
    let surplus: Set<String>
    /// The oldest first.
    private let backups: [BackupIdentity]
    private let new: BackupIdentity

    /// - Parameters:
    ///   - backups: the earlier backups, the oldest first.
    ///   - unwanted: the paths of those that are deleted unless a loss keeps them. Only their keys are counted.
    ///   - marked: the losses that have a marker.
    init(
        among backups: [BackupIdentity], and new: BackupIdentity, unwanted: Set<String>, detectsMassDeletions: Bool,
        marked: [BackupLoss], _ places: Places
    ) async {
        let position = Dictionary(backups.enumerated().map { ($1.path, $0) }) { first, _ in first }
        var seen: Set<String> = []
        /// Gives each backup one loss, and sorts the losses from the oldest to the newest.
        func distinct(_ losses: [BackupLoss]) -> [BackupLoss] {
            losses.filter { position[$0.before] != nil && seen.insert($0.before).inserted }
                .sorted { position[$0.before, default: 0] < position[$1.before, default: 0] }
        }
        let drops = distinct(BackupLoss.revisionDrops(in: backups) + marked.filter { $0.kind == .revisionDrop })
        let latestDrop = distinct(Self.drop(from: backups.last, to: new))
        let unneeded = unwanted.subtracting(drops.flatMap(\.paths))
        var deletions: [BackupLoss] = []
        if detectsMassDeletions {
            var counts = KeyCounts(places)
            let found = await counts.massDeletions(in: backups + [new], touching: unneeded.union([new.path]))
            deletions = distinct(found.map(BackupLoss.init) + marked.filter { $0.kind == .massDeletion })
        }
        let keeping = deletions.filter { !unneeded.isDisjoint(with: $0.paths) }.suffix(MassDeletion.mostKept)
        let surplus = unneeded.subtracting(keeping.flatMap(\.paths))
        self.surplus = surplus
        self.backups = backups
        self.new = new
        all = (drops + latestDrop + deletions).filter { !surplus.contains($0.before) }
            .sorted { position[$0.before, default: 0] < position[$1.before, default: 0] }
        reported =
            drops.filter { !unwanted.isDisjoint(with: $0.paths) }
            + keeping.reversed().filter { $0.after?.path != new.path }
            + deletions.filter { $0.after?.path == new.path }
    }

    /// A fall of the revision since the last backup, unless that backup's run has overlapped with this one.
    private static func drop(from last: BackupIdentity?, to new: BackupIdentity) -> [BackupLoss] {
        guard let last, last.revision > new.revision else { return [] }
        if let requested = last.requested, let start = new.named, requested >= start { return [] }
        return [BackupLoss(dropFrom: last, to: new)]
    }

    /// The backups that give way if room is short, in the order in which they do.
    ///
    /// - Parameters:
    ///   - ordinary: the backups that exist before the new one if no data was ever lost.
    ///   - expiring: those of them that the new backup replaces. Only one of these goes early, so a series of failed
    ///     backups cannot use up the ordinary ones.
    func reserves(
        beside ordinary: Set<String>, expiring: Set<String>
    ) -> [(path: String, reason: RetentionPlan.Reserve.Reason)] {
        let extra = backups.map(\.path).filter { !ordinary.contains($0) }
        var reserves = extra.filter(surplus.contains).map { ($0, RetentionPlan.Reserve.Reason.surplus) }
        guard let newest = all.last else { return reserves }
        let kept = Set(extra).subtracting(surplus).subtracting([newest.before])
        reserves += byLoss().filter(kept.contains).map { ($0, .loss) }
        let oldest = backups.first { expiring.contains($0.path) && $0.revision <= new.revision }
        if let oldest, !ordinary.contains(newest.before) { reserves.append((oldest.path, .displaced)) }
        return reserves
    }

    /// The backups, grouped by the loss that keeps them, the oldest loss first. The backup from before a loss is the
    /// most valuable of its group, and comes last.
    private func byLoss() -> [String] {
        var ranks: [(loss: Int, isBefore: Int, index: Int)] = []
        // A backup that belongs to no loss itself is kept for its high revision, because of the next loss.
        var next = 0
        for (index, backup) in backups.enumerated() {
            if next < all.count, all[next].before == backup.path {
                ranks.append((next, 1, index))
                next += 1
            } else {
                ranks.append((all.lastIndex { $0.after?.path == backup.path } ?? next, 0, index))
            }
        }
        return ranks.sorted { $0 < $1 }.map { backups[$0.index].path }
    }
}
