import EtcdSnapshot
import PlaybookRecord

/// The losses of data that the backups of one cluster show, and the backups that are kept for them.
struct SeriesLosses {
    /// The losses whose last earlier backup remains, the oldest first.
    let all: [BackupLoss]
    /// The losses that keep a file which would be deleted otherwise, and a mass deletion since the last backup.
    let reported: [BackupLoss]
    /// The paths of the unwanted backups that no loss keeps.
    let surplus: Set<String>
    /// The paths of the backups that have a marker.
    private let marked: Set<String>
    /// The paths of the backups after which a loss needs no further confirmation.
    private let trusted: Set<String>
    /// The paths of the backups whose mass deletion had a marker long before the backup that now follows them.
    private let seenEarlier: Set<String>
    /// The oldest first.
    private let backups: [BackupIdentity]
    private let new: BackupIdentity

    /// - Parameters:
    ///   - backups: the earlier backups, the oldest first.
    ///   - unwanted: the paths of those that are deleted unless a loss keeps them. Only their keys are counted.
    ///   - keep: so many of the newest backups have no gaps between them.
    ///   - markers: the losses that have a marker, each with that file.
    init(
        among backups: [BackupIdentity], and new: BackupIdentity, unwanted: Set<String>, keep: Int,
        detectsMassDeletions: Bool, markers: [(loss: BackupLoss, marker: BackupAddress)], _ places: Places
    ) async {
        let marked = markers.map(\.loss)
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
        let markedPaths = Set(marked.map(\.before))
        // The newest backups have followed each other, so a loss between them is real, even if no run has marked it: it
        // could not count the keys, was of an earlier release, or had no retention.
        let trusted = markedPaths.union(backups.suffix(keep).dropLast().map(\.path))
        let candidates = deletions.filter { !unneeded.isDisjoint(with: $0.paths) }
        var keeping = Array(candidates.suffix(MassDeletion.mostKept))
        // Unconfirmed losses do not push the newest confirmed one out.
        if let confirmed = deletions.last(where: { $0.isConfirmed(by: trusted, or: new) }) {
            keeping = candidates.dropLast(keeping.count).filter { $0.before == confirmed.before } + keeping
        }
        let surplus = unneeded.subtracting(keeping.flatMap(\.paths))
        self.surplus = surplus
        self.marked = markedPaths
        self.trusted = trusted
        seenEarlier = await Self.seenEarlier(deletions, markers, among: backups, places)
        self.backups = backups
        self.new = new
        all = (drops + latestDrop + deletions).filter { !surplus.contains($0.before) }
            .sorted { position[$0.before, default: 0] < position[$1.before, default: 0] }
        reported =
            drops.filter { !unwanted.isDisjoint(with: $0.paths) }
            + keeping.reversed().filter { $0.after?.path != new.path }
            + deletions.filter { $0.after?.path == new.path }
    }

    /// Finds the mass deletions that only seem to border on the next one, because retention has deleted the backups
    /// between them. A marker that cannot be read, or that was copied later, proves nothing.
    private static func seenEarlier(
        _ deletions: [BackupLoss], _ markers: [(loss: BackupLoss, marker: BackupAddress)],
        among backups: [BackupIdentity], _ places: Places
    ) async -> Set<String> {
        var found: Set<String> = []
        for (loss, next) in zip(deletions, deletions.dropFirst()) where loss.after?.path == next.before {
            guard let marker = markers.first(where: { $0.loss.before == loss.before })?.marker,
                let marked = try? await places.facts(of: marker)?.modified,
                let written = try? await places.facts(of: BackupAddress(next.before))?.modified
            else { continue }
            // The file's date is too late after a copy, and the time in its name if the host's clock was ahead.
            let named = backups.first { $0.path == next.before }?.named ?? .max
            if marked.milliseconds + longestRun < min(written.milliseconds, named) { found.insert(loss.before) }
        }
        return found
    }

    /// How many milliseconds one run can take from writing a marker to the end of its own backup.
    private static let longestRun: Int64 = 6 * 3_600_000

    /// The losses that should have a marker.
    var deservingMarkers: [BackupLoss] { all.filter(isConfirmed) }

    /// In a series without any marker, as from an earlier release, every loss counts.
    private func isConfirmed(_ loss: BackupLoss) -> Bool {
        loss.isConfirmed(by: trusted, or: new) || !all.contains { marked.contains($0.before) }
    }

    /// The backups before each stage of a loss, the oldest first. A deletion that was under way during a backup shows as
    /// two losses, and only the backup before the first one is complete. If they were separate after all, preferring
    /// that backup costs the writes of up to one and a half intervals for each stage, while the other mistake costs
    /// most of the keys.
    private func stages(of loss: BackupLoss) -> [String] {
        func time(of path: String) -> Int64? { backups.first { $0.path == path }?.named }
        guard loss.kind == .massDeletion,
            let earlier = all.last(where: { $0.kind == .massDeletion && $0.after?.path == loss.before }),
            !seenEarlier.contains(earlier.before), let start = time(of: earlier.before),
            let end = time(of: loss.before),
            (1...longestStage(endingAt: end)).contains(end - start)
        else { return [loss.before] }
        return stages(of: earlier) + [loss.before]
    }

    /// In milliseconds: one and a half intervals of the series.
    ///
    /// A backup outside the schedule makes the shortest interval too short, so a day and the interval after the stage
    /// count too. The latter counts only up to a week, because retention may have deleted backups in it.
    private func longestStage(endingAt end: Int64) -> Int64 {
        let day: Int64 = 86_400_000
        let times = (backups + [new]).compactMap(\.named).sorted()
        let shortest = zip(times.dropFirst(), times).map(-).min() ?? 0
        let following = (times.first { $0 > end } ?? end) - end
        return max(shortest, day, min(following, 7 * day)) * 3 / 2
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
    ///   - expiring: those of them that the new backup replaces, and that no period keeps now. Only one of these goes
    ///     early, so a series of failed backups cannot use up the ordinary ones.
    func reserves(
        beside ordinary: Set<String>, expiring: Set<String>
    ) -> [(path: String, reason: RetentionPlan.Reserve.Reason)] {
        let extra = backups.map(\.path).filter { !ordinary.contains($0) }
        var reserves = extra.filter(surplus.contains).map { ($0, RetentionPlan.Reserve.Reason.surplus) }
        guard let newest = all.last(where: isConfirmed).map(stages) else { return reserves }
        let kept = Set(extra).subtracting(surplus)
        reserves += byLoss().filter { kept.contains($0) && !newest.contains($0) }.map { ($0, .loss) }
        // The later stages outlast an ordinary backup, unless that is the only current one.
        let laterStages = newest.dropFirst().filter(kept.contains).map { ($0, RetentionPlan.Reserve.Reason.loss) }
        guard let oldest = backups.first(where: { expiring.contains($0.path) && $0.revision <= new.revision }),
            !ordinary.contains(newest[0])
        else { return reserves + laterStages }
        if oldest.path == backups.last?.path { return reserves + laterStages + [(oldest.path, .displacedNewest)] }
        return reserves + [(oldest.path, newest.contains(oldest.path) ? .loss : .displaced)] + laterStages
    }

    /// The backups, grouped by the loss that keeps them: the unconfirmed losses first, then the oldest. The backup from
    /// before a loss is the most valuable of its group, and comes last.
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
        let unconfirmed = Set(all.indices.filter { !isConfirmed(all[$0]) })
        let sorted = ranks.sorted { $0 < $1 }
        let order = sorted.filter { unconfirmed.contains($0.loss) } + sorted.filter { !unconfirmed.contains($0.loss) }
        return order.map { backups[$0.index].path }
    }
}

extension BackupLoss {
    /// Whether it was seen between two backups that followed each other. Retention makes distant backups neighbours,
    /// and a slow decline between those looks like a mass deletion too. A revision never declines.
    fileprivate func isConfirmed(by trusted: Set<String>, or new: BackupIdentity) -> Bool {
        kind == .revisionDrop || trusted.contains(before) || after?.path == new.path
    }
}
