import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// How many backups of a series remain: the newest ones, and the last of each day, week, month and year.
package struct Retention: Sendable, Equatable {
    /// The newest ones, including the new one.
    package var newest: Int
    package var daily: Int
    package var weekly: Int
    package var monthly: Int
    package var yearly: Int

    package init(newest: Int, daily: Int = 0, weekly: Int = 0, monthly: Int = 0, yearly: Int = 0) {
        (self.newest, self.daily, self.weekly) = (newest, daily, weekly)
        (self.monthly, self.yearly) = (monthly, yearly)
    }

    /// Those that remain, of the times when backups were taken.
    ///
    /// - Parameter times: from the newest to the oldest.
    /// - Returns: their places in `times`.
    func kept(_ times: [Timestamp]) -> Set<Int> {
        var kept = Set(times.indices.prefix(newest))
        for (count, period) in [(daily, Self.day), (weekly, Self.week), (monthly, Self.month), (yearly, Self.year)] {
            var seen: Set<Int64> = []
            for (index, time) in times.enumerated() where seen.count < count {
                if seen.insert(period(time)).inserted { kept.insert(index) }
            }
        }
        return kept
    }

    private static let day: @Sendable (Timestamp) -> Int64 = { $0.milliseconds / 86_400_000 }
    /// 1970-01-05 was a Monday.
    private static let week: @Sendable (Timestamp) -> Int64 = { (day($0) + 3) / 7 }
    private static let month: @Sendable (Timestamp) -> Int64 = { $0.yearAndMonth.year * 12 + $0.yearAndMonth.month }
    private static let year: @Sendable (Timestamp) -> Int64 = { $0.yearAndMonth.year }
}

/// The backups of earlier runs with the same name pattern, which differ only in the run's time stamp.
package struct BackupSeries: Sendable {
    /// A backup that is no longer needed.
    package struct Surplus: Sendable, Equatable {
        package var address: BackupAddress
        package var bytes: Int64
        /// Whether the store does not let it be deleted yet.
        package var isLocked: Bool
        /// Whether it is not needed even without the new backup, as after `keep` was lowered.
        package var isSpare: Bool
    }

    /// A folder, or the beginning of the names in a bucket, with its last slash.
    private let folder: String
    /// The backup that the series was found with.
    private let newest: BackupAddress
    private let prefix: String
    private let suffix: String
    private let ownName: String

    /// Nil if the name has no time stamp such as `20261121T030405Z`.
    package init?(_ address: BackupAddress) {
        let path = address.name
        newest = address
        let slash = path.lastIndex(of: "/")
        let name = slash.map { String(path[path.index(after: $0)...]) } ?? path
        guard let stamp = Timestamp.stamp(in: name)?.range else { return nil }
        folder = slash.map { String(path[...$0]) } ?? ""
        prefix = String(name[..<stamp.lowerBound])
        suffix = String(name[stamp.upperBound...])
        ownName = name
    }

    /// The surplus backups once the new one exists, oldest first.
    ///
    /// Backups whose names have a later time than the new one neither count nor are deleted: the clock was wrong then, or is
    /// wrong now.
    ///
    /// - Parameter new: what the new backup says about itself. Only backups of its cluster count, even if others have
    ///   similar names.
    /// - Returns: also what remains although retention does not ask for it, and why.
    package func surplus(
        keeping retention: Retention, beside new: BackupNotes, _ places: Places
    ) async throws(BackupProblem) -> (files: [Surplus], notes: [String]) {
        let all = try await files(places).filter { isOne($0.name) }
        let alike = all.filter { $0.name < ownName }
        var others = [
            (
                all.count { $0.name > ownName },
                "with a later timestamp in the file name than the new backup; unless another run has overtaken this one, check the clock"
            )
        ]
        let mayDelete = alike.count >= retention.newest
        guard mayDelete || new.permanentKeys != nil else { return ([], Self.notes(others)) }
        let compared = alike.map(\.name).sorted().suffix(mayDelete ? .max : 1)
        let found = try await places.notedIdentities(of: compared.map(address))
        let fitting = found.filter {
            $0.marks.isEmpty || new.marks.isEmpty || !$0.marks.isDisjoint(with: new.marks) || $0.members.count > 1
        }
        let own =
            BackupIdentity.series(fitting).first { $0.contains { !$0.members.isDisjoint(with: new.members) } } ?? []
        let inOrder = Array(Self.newestFirst(own).reversed())
        var counts = KeyCounts(places)
        let withNew = inOrder + [identity(new)]
        let warnings = await counts.massDeletions(in: withNew, touching: ["\(newest)"]).map(Self.warning)
        guard mayDelete else { return ([], Self.notes(others) + warnings) }
        let asked = Set(own.map(\.path)).subtracting(kept(own, retention))
        // A member that was wiped has its old id. What it has lost is kept as if no backup had been taken since.
        let ahead = own.filter { $0.revision > new.revision }.sorted { $0.path > $1.path }
        let notAhead = asked.subtracting(retention.kept(ahead.map { Self.time(in: $0.path) }).map { ahead[$0].path })
        // One backup with a lower revision stays too: once the revision has caught up, nothing else shows the loss.
        let losses = inOrder.enumerated().compactMap { index, last in
            inOrder[(index + 1)...].prefix { $0.revision < last.revision }.last.map { (last, $0) }
        }
        let unneeded = notAhead.subtracting(losses.flatMap { [$0.path, $1.path] })
        let deletions = await counts.massDeletions(in: withNew, touching: unneeded).prefix(MassDeletion.mostKept)
        let surplus = unneeded.subtracting(deletions.flatMap { [$0.before, $0.after] })
        let spared = losses.filter { notAhead.contains($0.path) || notAhead.contains($1.path) }.map { last, next in
            "retention keeps \(last.path) and \(next.path), because the revision fell from \(last.revision) to "
                + "\(next.revision) between them, as after a loss of data or a restore; if you do not need the first file, "
                + "delete it yourself"
        }
        let needed = kept(own, retention, countingNew: false)
        let unread = found.count(where: \.members.isEmpty)
        others += [
            (
                asked.count - notAhead.count,
                "with a higher revision than the cluster's current revision: the cluster was restored, or has lost data"
            ),
            (found.count - own.count - unread, "from another cluster, or from this cluster before a restore"),
            (
                unread,
                """
                that another program wrote, or that cannot be read, for example because TMPDIR has no space to \
                decompress it
                """
            ),
        ]
        var result: [Surplus] = []
        for file in alike.sorted(by: { $0.name < $1.name }) where surplus.contains("\(address(of: file.name))") {
            let address = address(of: file.name)
            let isLocked = try await places.facts(of: address)?.isLocked ?? false
            result.append(
                Surplus(
                    address: address, bytes: file.bytes, isLocked: isLocked, isSpare: !needed.contains("\(address)")))
        }
        let earlier = deletions.filter { $0.after != "\(newest)" }.map(Self.note)
        return (result, Self.notes(others) + spared + earlier + warnings)
    }

    private func identity(_ new: BackupNotes) -> BackupIdentity {
        var identity = BackupIdentity(
            path: "\(newest)", members: new.members, revision: new.revision, name: ownName, modified: 0, now: 0)
        identity.permanentKeys = new.permanentKeys
        return identity
    }

    private static func newestFirst(_ backups: [BackupIdentity]) -> [BackupIdentity] {
        BackupIdentity.untanglingOverlaps(backups.sorted { $0.path > $1.path })
    }

    private static func warning(about deletion: MassDeletion) -> String {
        "\(StepNote.warning)most keys were deleted since the last backup: \(deletion.words). Retention keeps both "
            + "files. \(repair(of: deletion))"
    }

    private static func note(about deletion: MassDeletion) -> String {
        "retention keeps two files because of a mass deletion: \(deletion.words). \(repair(of: deletion)). "
            + "Otherwise, you can delete the first file"
    }

    private static func repair(of deletion: MassDeletion) -> String {
        "If that was a mistake, restore the keys with undelete --prefix PREFIX --from \(CommandWords.quoted(deletion.before))"
    }

    private static func notes(_ others: [(count: Int, reason: String)]) -> [String] {
        others.filter { $0.count > 0 }.map {
            "retention does not delete \(HumanValue.count($0.count, "file")) \($0.reason)"
        }
    }

    private static func time(in path: String) -> Timestamp {
        Timestamp.stamp(in: String(path.split(separator: "/").last ?? ""))?.time ?? Timestamp(milliseconds: 0)
    }

    /// Backups are ordered by the times in their names, and by their revisions. A clock that was behind once, or a restore,
    /// makes these differ; both orders then keep their newest ones.
    private func kept(_ backups: [BackupIdentity], _ retention: Retention, countingNew: Bool = true) -> Set<String> {
        let byName = Self.newestFirst(backups)
        let byRevision = backups.sorted { ($0.revision, $0.path) > ($1.revision, $1.path) }
        // The new backup is the newest of all, and of its day, week, month and year.
        let new = countingNew ? [ownName] : []
        let places = retention.kept((new + byName.map(\.path)).map(Self.time))
        return Set(places.filter { $0 >= new.count }.map { byName[$0 - new.count].path })
            .union(byRevision.prefix(retention.newest - new.count).map(\.path))
    }

    /// Deletes the temporary files of such backups that dead processes have left.
    package func sweep(_ places: Places) async {
        guard let path = places.path(of: newest) else { return }
        await FileThread.shared.run { StaleTemporaryFile.sweep(parentFolder(of: path), where: isOne) }
    }

    private func isOne(_ name: String) -> Bool {
        name.hasPrefix(prefix) && name.hasSuffix(suffix)
            && Timestamp(stamp: name.dropFirst(prefix.count).dropLast(suffix.count)) != nil
    }

    private func address(of name: String) -> BackupAddress { newest.naming(folder + name) }

    private func files(_ places: Places) async throws(BackupProblem) -> [StoredFile] {
        try await places.of(newest).list(folder + prefix) { _ in false }.files
            .map { StoredFile(name: String($0.name.dropFirst(folder.count)), bytes: $0.bytes) }
    }
}
