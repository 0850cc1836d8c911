import PlaybookRecord

/// Decides which backups stay, and which go first if space is short. It reads and changes nothing.
///
/// `docs/tasks/backups.md` explains the rules.
package struct RetentionPolicy: Sendable {
    /// Why a backup stays once the new one exists.
    struct Reasons: OptionSet {
        let rawValue: Int

        /// It is among the newest that `keep` counts.
        static let recent = Reasons(rawValue: 1)
        /// It is the last of its day, week, month or year.
        static let period = Reasons(rawValue: 2)
        /// Its name is old, but its revision is high, as after a wrong clock or a restore.
        static let highRevision = Reasons(rawValue: 4)
        /// It is the only sign of a loss that has no marker.
        static let evidence = Reasons(rawValue: 8)
        /// It is from before a drop in the revision, or before one of the last mass deletions.
        static let loss = Reasons(rawValue: 16)
        /// It is the marked backup with by far the most keys.
        static let fullest = Reasons(rawValue: 32)
    }

    /// The order in which backups are deleted to free space. Within a rank, the oldest goes first.
    enum Rank: CaseIterable {
        case surplus, held, ordinary
    }

    /// What becomes of one backup.
    struct Verdict {
        var backup: StoredBackup
        /// The loss that marks it.
        var loss: BackupLoss?
        var reasons: Reasons = []
        /// Nil if it never goes for room.
        var rank: Rank?

        var stays: Bool { !reasons.isEmpty }
        var isHeld: Bool { !reasons.isDisjoint(with: [.loss, .fullest]) }

        var missingMarker: BackupLoss.Kind? {
            guard stays, let kind = loss?.kind, !backup.markers.contains(kind) else { return nil }
            return kind
        }
    }

    package let retention: Retention
    /// After each change, the policy decides again.
    package var inventory: BackupInventory { didSet { decide() } }
    /// In the order of the inventory.
    private(set) var verdicts: [Verdict] = []

    /// A purge can be routine, and must not fill the disk.
    private static let heldMassDeletions = 3

    package init(_ retention: Retention, _ inventory: BackupInventory) {
        self.retention = retention
        self.inventory = inventory
        decide()
    }

    private mutating func decide() {
        let all = inventory.backups + [inventory.new]
        verdicts = inventory.backups.indices.map {
            Verdict(backup: all[$0], loss: .after($0, in: all, detectsMassDeletions: retention.detectsMassDeletions))
        }
        keepRecent()
        keepHighRevisions()
        holdMarked()
        rank()
    }

    private mutating func keepRecent() {
        for index in verdicts.indices.suffix(retention.newest - 1) { verdicts[index].reasons.insert(.recent) }
        let times = [inventory.new.time] + inventory.backups.reversed().map(\.time)
        for position in retention.keptByPeriods(times) where position > 0 {
            verdicts[verdicts.count - position].reasons.insert(.period)
        }
    }

    private mutating func keepHighRevisions() {
        let backups = inventory.backups
        let byRevision = backups.indices.sorted { (backups[$0].revision, $0) > (backups[$1].revision, $1) }
        for index in byRevision.prefix(retention.newest - 1) { verdicts[index].reasons.insert(.highRevision) }
        // A member that was wiped has its old id. What it has lost is kept as if no backup had been taken since.
        let ahead = backups.indices.reversed().filter { backups[$0].revision > inventory.new.revision }
        for position in retention.kept(ahead.map { backups[$0].time }) {
            verdicts[ahead[position]].reasons.insert(.highRevision)
        }
    }

    private mutating func holdMarked() {
        let marked = verdicts.indices.filter { verdicts[$0].loss != nil }
        guard let newest = marked.last else { return }
        let drops = marked.filter { verdicts[$0].loss?.kind == .revisionDrop }
        let deletions = marked.filter { verdicts[$0].loss?.kind == .massDeletion }
        for index in drops + deletions.suffix(Self.heldMassDeletions) { verdicts[index].reasons.insert(.loss) }

        // Of equal ones, the newest counts. A backup whose keys are unknown does not replace the fullest.
        let keys = inventory.backups.map { $0.keys ?? 0 }
        if let fullest = marked.max(by: { (keys[$0], $0) < (keys[$1], $1) }),
            keys[fullest] - keys[newest] > keys[newest]
        {
            verdicts[fullest].reasons.insert(.fullest)
        }
        for index in marked where verdicts[index].isHeld && verdicts[index].backup.markerProblem != nil {
            guard let later = verdicts[index].loss?.shownBy, later < verdicts.count else { continue }
            verdicts[later].reasons.insert(.evidence)
        }
    }

    /// Rules 4 and 5. The newest backup is that of its period until the new one exists.
    private mutating func rank() {
        let newestMarked = verdicts.lastIndex { $0.loss != nil }
        let ofCurrentPeriod = retention.hasPeriods ? verdicts.indices.last : nil
        for (index, verdict) in verdicts.enumerated() {
            let isProtected =
                index == newestMarked || index == ofCurrentPeriod
                || !verdict.reasons.isDisjoint(with: [.fullest, .period, .evidence])
            guard !isProtected, verdict.backup.freedBytes > 0 else { continue }
            verdicts[index].rank = verdict.isHeld ? .held : verdict.stays ? .ordinary : .surplus
        }
    }

    /// The backups that go once the new one is saved, the oldest first.
    package var surplus: [StoredBackup] { verdicts.filter { !$0.stays && !$0.backup.isLocked }.map(\.backup) }

    /// Whether nothing is left to delete or to mark once the new backup is saved.
    package var isDone: Bool { surplus.isEmpty && verdicts.allSatisfy { $0.missingMarker == nil } }

    /// The size with which room is made. A compressed backup is expected to be as large as the newest one.
    ///
    /// - Parameter most: the size of the new backup if nothing compresses it.
    package func expectedBytes(most: Int64, isCompressed: Bool) -> Int64 {
        isCompressed ? min(most, inventory.backups.last?.bytes ?? most) : most
    }

    /// The backups that go so that a disk gains so many bytes; none if the rules cannot free that much.
    ///
    /// - Parameter isKnown: false if the new backup may need even more, so that the newest one must stay.
    package func givingWay(toGain missing: Int64, isKnown: Bool = true) -> [StoredBackup] {
        guard missing > 0 else { return [] }
        let chosen = Self.first(of: candidates(withNewest: isKnown), freeing: missing)
        return chosen.reduce(0) { $0 + $1.freedBytes } >= missing ? chosen : []
    }

    /// The backups that go next after a failed write, if the free space is unknown: those that would go anyway, or else
    /// others that free so many bytes.
    func givingWay(atMost bytes: Int64) -> [StoredBackup] {
        let candidates = candidates(withNewest: false)
        let surplus = candidates.filter { $0.rank == .surplus }
        return surplus.isEmpty ? Self.first(of: candidates, freeing: bytes) : surplus.map(\.backup)
    }

    /// All backups that may be deleted to free space, in their order. At least `keep` files remain, and as many as the
    /// periods have. The files of other clusters count toward these, or they would stop the backups after a restore.
    func candidates(withNewest: Bool) -> [Verdict] {
        let allowed = verdicts.dropLast(withNewest ? 0 : 1)
        let ranked = Rank.allCases.flatMap { rank in allowed.filter { $0.rank == rank } }
        return Array(ranked.prefix(max(verdicts.count + inventory.foreign.count - fewest, 0)))
    }

    /// How many files remain even if room is short.
    var fewest: Int { retention.fewest(of: inventory.backups.reversed().map(\.time)) }

    private static func first(of candidates: [Verdict], freeing bytes: Int64) -> [StoredBackup] {
        var chosen: [StoredBackup] = []
        var freed: Int64 = 0
        for candidate in candidates where freed < bytes {
            chosen.append(candidate.backup)
            freed += candidate.backup.freedBytes
        }
        return chosen
    }
}
