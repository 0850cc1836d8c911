import BackupStorage
import EtcdSnapshot
import PlaybookLanguage
import PlaybookRecord

/// The ordinary backups of a folder, from which the newest is chosen.
///
/// The choice is checked against the backup before it. Metadata says what a file is without reading it. If another
/// program has written or copied these two, they are fetched for that.
struct BackupCandidates {
    private let source: BackupSource
    private let display: any WorkDisplay
    private var own: [BackupIdentity]
    /// What is used only if it is named, with the time at which it was written.
    private var aside: [(path: String, taken: Int64, reason: String)]
    private var examined: Set<String> = []
    /// The file that was fetched to examine it, and that is tried next.
    private var fetched: (path: String, file: Result<LocalBackup, BackupProblem>)?
    /// What could not be checked.
    private(set) var gaps: [String] = []

    /// So many files are fetched at most to find the backup before the newest one.
    private static let maxFetches = 4

    /// - Parameter all: what the backups of the folder are.
    init(_ folder: BackupFolder, _ all: [BackupIdentity], _ source: BackupSource, _ display: any WorkDisplay)
        async throws(BackupProblem)
    {
        self.source = source
        self.display = display
        // Folders further down in a bucket can be those of other clusters.
        let depth = "\(source.address.appending(""))".count
        let direct = Set(all.filter { !$0.path.dropFirst(depth).contains("/") })
        let related = direct.union(BackupIdentity.series(all).filter { !direct.isDisjoint(with: $0) }.joined())
        let takesAll = direct.isEmpty && folder.followed == nil
        own = all.filter { takesAll || related.contains($0) }
        let times = try await source.reader.stores.times(of: folder.aside.map(\.address))
        aside =
            zip(folder.aside, times).map { ("\($0.address)", $1, $0.reason) }
            + all.filter { !takesAll && !related.contains($0) }.map { ($0.path, $0.taken, BackupFolder.furtherDown) }
    }

    var count: Int { NewestBackups(own).backups.count }

    /// The newest one that is not left out; nil if there is none after `time`, in milliseconds.
    mutating func next(after time: Int64, without left: Set<String>) async -> OpenedBackup.Choice? {
        var budget = Self.maxFetches
        while true {
            let found = NewestBackups(own)
            guard let index = found.backups.firstIndex(where: { !left.contains($0.path) && $0.taken > time }) else {
                return nil
            }
            let first = found.backups[index]
            let earlier = Array(found.backups[(index + 1)...])
            // If the first one cannot be read, opening it says why.
            let needed = first.members.isEmpty ? [first] : earlier.prefix(while: \.members.isEmpty)
            if let unknown = needed.first(where: { !examined.contains($0.path) }) {
                if unknown == first || budget > 0 {
                    budget -= unknown == first ? 0 : 1
                    await examine(unknown, isFirst: unknown == first)
                    continue
                }
                gaps.append(
                    """
                    \(first.path) is not compared with an earlier backup: the \(Self.maxFetches) files before it belong \
                    to other clusters, or cannot be read; give each cluster its own directory
                    """)
            }
            if let loss = await earlierLoss(before: first, in: earlier) { gaps.append(loss) }
            let hasOthers = earlier.allSatisfy(\.members.isEmpty) && !(found.rivals + found.predecessors).isEmpty
            return OpenedBackup.Choice(
                path: first.path, time: Timestamp(milliseconds: first.taken),
                revision: first.members.isEmpty ? nil : first.revision, doubts: found.doubts(about: index),
                earlier: earlier.filter { !$0.members.isEmpty }.map(\.path),
                earlierTimes: hasOthers ? [] : earlier.map(\.taken),
                predecessors: found.predecessors.map { Self.entry(for: $0, before: first) })
        }
    }

    private static func entry(for predecessor: BackupIdentity, before chosen: BackupIdentity) -> Attention {
        var message =
            "the directory also has older backups from another cluster, or from this cluster before a restore; "
            + "the newest of them is \(predecessor.path)"
        if let before = predecessor.permanentKeys, let after = chosen.permanentKeys,
            let deletion = MassDeletion(from: (predecessor.path, before), to: (chosen.path, after))
        {
            message += ". Most of its keys are missing: \(deletion.words)"
        }
        return Attention(.otherClusterBackups, message, help: "to restore that backup instead, specify its path")
    }

    /// Names the newest earlier backup with data that the chosen one lacks. A purge or a restore can be intended, so
    /// this changes no choice.
    private func earlierLoss(before chosen: BackupIdentity, in earlier: [BackupIdentity]) async -> String? {
        let known = earlier.filter { !$0.members.isEmpty }
        // A fall just before the chosen backup is a doubt already.
        guard let previous = known.first, previous.revision <= chosen.revision else { return nil }
        let advice = "The newer backup is used; to use the earlier one, specify its path"
        // Whoever restores a cluster must not wait until a whole directory has been read.
        var counts = KeyCounts(source.reader.stores, reading: 4 << 30)
        let keys = await counts.count(in: chosen)
        for backup in known {
            if let keys, let before = await counts.count(in: backup),
                let deletion = MassDeletion(from: (backup.path, before), to: (chosen.path, keys))
            {
                return "the cluster has lost most of its keys: \(deletion.words). \(advice)"
            }
            if backup.revision > chosen.revision {
                return "the cluster was restored, or has lost data: \(backup.path) has revision \(backup.revision), "
                    + "and \(chosen.path) has \(chosen.revision). \(advice)"
            }
        }
        return nil
    }

    /// The file of a choice.
    mutating func fetch(_ path: String) async throws(BackupProblem) -> LocalBackup {
        if let fetched = fetched.take(), fetched.path == path { return try fetched.file.get() }
        return try await OpenedBackup.open(file: BackupAddress(path), source.reader, display).file
    }

    /// Says that a file was written after the chosen backup; nil if none was.
    func passedOver(for choice: OpenedBackup.Choice, without left: Set<String>) -> String? {
        let others = own.filter { $0.path != choice.path && !left.contains($0.path) }.map {
            (
                path: $0.path, taken: $0.taken,
                reason: "does not have a later revision of this cluster; to use it, specify its path"
            )
        }
        // A job writes several files, and a copy gives them dates that differ a little.
        let newer = (aside + others).filter { $0.taken > choice.time.milliseconds + 60_000 }
        return newer.max { $0.taken < $1.taken }.map { file in
            let more = newer.count > 1 ? " (and \(newer.count - 1) more)" : ""
            return
                """
                a newer file is skipped\(more): \(file.path), dated \(Timestamp(milliseconds: file.taken)), \
                \(file.reason)
                """
        }
    }

    private mutating func examine(_ backup: BackupIdentity, isFirst: Bool) async {
        examined.insert(backup.path)
        guard let index = own.firstIndex(of: backup) else { return }
        let address = BackupAddress(backup.path)
        if let notes = await source.reader.stores.notesInHeader(of: address) {
            own[index].members = notes.members
            own[index].revision = notes.revision
            own[index].marks = notes.marks
            own[index].complete(with: notes)
            return
        }
        do throws(BackupProblem) {
            let file = try await OpenedBackup.open(file: address, source.reader, display).file
            if isFirst { fetched = (backup.path, .success(file)) }
            let content = try await OpenedBackup(file, name: backup.path, display).identity()
            own[index].members = content.members
            own[index].revision = content.revision
            own[index].marks = content.marks
        } catch {
            if !isFirst {
                let advice = error.advice.isEmpty ? "" : "; \(error.advice)"
                gaps.append("an earlier backup cannot be compared with the newest backup: \(error.message)\(advice)")
            } else if fetched?.path != backup.path {
                fetched = (backup.path, .failure(error))
            }
        }
    }
}
