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
    /// Whether a mass deletion counts as a loss of data.
    package var detectsMassDeletions = true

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
        /// Whether the store keeps its data after a deletion.
        package var isVersioned: Bool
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

    /// Decides which backups are surplus once the new one exists, and which may give way to it.
    ///
    /// Backups whose names have a later time than the new one neither count nor are deleted: the clock was wrong then, or is
    /// wrong now.
    ///
    /// - Parameter new: what the new backup says about itself. Only backups of its cluster count, even if others have
    ///   similar names.
    package func surplus(
        keeping retention: Retention, beside new: BackupNotes, _ places: Places
    ) async throws(BackupProblem) -> RetentionPlan {
        let all = try await files(places, startingWith: prefix).filter { isOne($0.name) }
        let alike = all.filter { $0.name < ownName }
        var others = [
            (
                all.count { $0.name > ownName },
                "with a later timestamp in the file name than the new backup; unless another run has overtaken this one, check the clock"
            )
        ]
        let mayDelete = alike.count >= retention.newest
        guard mayDelete || new.permanentKeys != nil else { return RetentionPlan(remarks: Self.notes(others)) }
        let compared = alike.map(\.name).sorted().suffix(mayDelete ? .max : 1)
        let found = try await places.notedIdentities(of: compared.map(address))
        let fitting = found.filter {
            $0.marks.isEmpty || new.marks.isEmpty || !$0.marks.isDisjoint(with: new.marks) || $0.members.count > 1
        }
        let own =
            BackupIdentity.series(fitting).first { $0.contains { !$0.members.isDisjoint(with: new.members) } } ?? []
        let inOrder = Array(Self.newestFirst(own).reversed())
        let asked = mayDelete ? Set(own.map(\.path)).subtracting(kept(own, retention)) : []
        // A member that was wiped has its old id. What it has lost is kept as if no backup had been taken since.
        let ahead = own.filter { $0.revision > new.revision }.sorted { $0.path > $1.path }
        let notAhead = asked.subtracting(retention.kept(ahead.map { Self.time(in: $0.path) }).map { ahead[$0].path })
        let hidden = mayDelete ? try await hiddenNames(places) : []
        let markers = markers(among: hidden)
        let marked = markers.map {
            (BackupLoss(kind: $0.kind, before: "\(address(of: $0.backup))"), address(of: $0.kind.marker(of: $0.backup)))
        }
        let losses = await SeriesLosses(
            among: inOrder, and: identity(new), unwanted: notAhead, keep: retention.newest,
            detectsMassDeletions: retention.detectsMassDeletions, markers: marked, places)

        var plan = RetentionPlan(remarks: Self.notes(others))
        plan.new = "\(newest)"
        plan.reported = losses.reported
        noteMarkers(markers, of: losses.deservingMarkers, among: alike, in: &plan)
        guard mayDelete else { return plan }
        if hidden.contains(probeName) { plan.leftovers.append(address(of: probeName)) }
        if !retention.detectsMassDeletions {
            let unused = markers.filter {
                $0.kind == .massDeletion && losses.surplus.contains("\(address(of: $0.backup))")
            }
            plan.leftovers += unused.map { address(of: $0.kind.marker(of: $0.backup)) }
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
        plan.remarks = Self.notes(others)
        let sizes = Dictionary(alike.map { ("\(address(of: $0.name))", $0) }) { first, _ in first }
        for file in losses.surplus.sorted().compactMap({ sizes[$0] }) {
            let address = address(of: file.name)
            let facts = try await places.facts(of: address)
            plan.files.append(
                Surplus(
                    address: address, bytes: file.bytes, isLocked: facts?.isLocked ?? false,
                    isVersioned: facts?.isVersioned ?? false, isSpare: !needed.contains("\(address)")))
        }
        let ordinary = keptByName(own, retention, countingNew: false)
        var periods = retention
        periods.newest = 0
        let expiring = ordinary.subtracting(keptByName(own, retention, countingNew: true))
            .subtracting(keptByName(own, periods, countingNew: false))
        plan.reserves = losses.reserves(beside: ordinary, expiring: expiring).compactMap { path, reason in
            sizes[path].map { RetentionPlan.Reserve(address: address(of: $0.name), bytes: $0.bytes, reason: reason) }
        }
        // A store may count freed space late or never, so the only current backup is not risked there.
        if places.path(of: newest) == nil { plan.reserves.removeAll { $0.reason == .displacedNewest } }
        plan.keptForLosses = inOrder.map(\.path).filter { !ordinary.contains($0) && !losses.surplus.contains($0) }
        plan.lastBytes = inOrder.last.flatMap { sizes[$0.path]?.bytes }
        return plan
    }

    /// The sign of a loss after the backup with this name.
    private struct Marker: Hashable {
        var backup: String
        var kind: BackupLoss.Kind
    }

    private func hiddenNames(_ places: Places) async throws(BackupProblem) -> [String] {
        do throws(BackupProblem) { return try await files(places, startingWith: "." + prefix).map(\.name) } catch {
            // A policy can allow only the names of the backups. Then no hidden file was written either.
            guard error.kind == .denied else { throw error }
            return []
        }
    }

    private func markers(among names: [String]) -> [Marker] {
        BackupLoss.Kind.allCases.flatMap { kind in
            names.compactMap(kind.backup).filter { isOne($0) && $0 < ownName }.map { Marker(backup: $0, kind: kind) }
        }
    }

    /// Tells the plan which markers are missing, and which have outlived their backups.
    private func noteMarkers(
        _ markers: [Marker], of losses: [BackupLoss], among files: [StoredFile], in plan: inout RetentionPlan
    ) {
        let names = Dictionary(files.map { ("\(address(of: $0.name))", $0.name) }) { first, _ in first }
        for loss in losses {
            guard let name = names[loss.before], !markers.contains(Marker(backup: name, kind: loss.kind)) else {
                continue
            }
            plan.unmarked.append((loss, address(of: loss.kind.marker(of: name))))
        }
        let stale = markers.filter { names["\(address(of: $0.backup))"] == nil }
        plan.leftovers = stale.map { address(of: $0.kind.marker(of: $0.backup)) }
    }

    private func identity(_ new: BackupNotes) -> BackupIdentity {
        var identity = BackupIdentity(
            path: "\(newest)", members: new.members, revision: new.revision, name: ownName, modified: 0, now: 0)
        identity.named = Self.time(in: ownName).milliseconds
        identity.permanentKeys = new.permanentKeys
        return identity
    }

    private static func newestFirst(_ backups: [BackupIdentity]) -> [BackupIdentity] {
        BackupIdentity.untanglingOverlaps(backups.sorted { $0.path > $1.path })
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
        let byRevision = backups.sorted { ($0.revision, $0.path) > ($1.revision, $1.path) }
        return keptByName(backups, retention, countingNew: countingNew)
            .union(byRevision.prefix(retention.newest - (countingNew ? 1 : 0)).map(\.path))
    }

    /// The backups that remain if no data was ever lost.
    private func keptByName(_ backups: [BackupIdentity], _ retention: Retention, countingNew: Bool) -> Set<String> {
        let byName = Self.newestFirst(backups)
        // The new backup is the newest of all, and of its day, week, month and year.
        let new = countingNew ? [ownName] : []
        let places = retention.kept((new + byName.map(\.path)).map(Self.time))
        return Set(places.filter { $0 >= new.count }.map { byName[$0 - new.count].path })
    }

    /// The bytes that ``sweep(_:)`` would free.
    package func sweepable(_ places: Places) async -> Int64 {
        guard let path = places.path(of: newest) else { return 0 }
        return await FileThread.shared.run { StaleTemporaryFile.space(in: parentFolder(of: path), where: isOne) }
    }

    /// Deletes the temporary files of such backups that dead processes have left.
    package func sweep(_ places: Places) async {
        guard let path = places.path(of: newest) else { return }
        await FileThread.shared.run { StaleTemporaryFile.sweep(parentFolder(of: path), where: isOne) }
    }

    /// Whether the place has room for so many bytes. A store shows that only by taking a file, which is then deleted.
    ///
    /// - Throws: if the upload fails for another reason than a lack of room, or if the file cannot be deleted. The next
    ///   backup deletes a file that stays.
    package func hasRoom(for bytes: Int64, _ places: Places) async throws(BackupProblem) -> Bool {
        let probe = address(of: probeName)
        // A store may compress what it gets.
        let noise = (0..<min(bytes, 256 << 10)).map { _ in UInt8.random(in: 0 ... .max) }
        do throws(BackupProblem) {
            try await places.write(probe, replacing: true) { writer async throws(BackupProblem) in
                for start in stride(from: 0, to: Int(bytes), by: noise.count) {
                    try await writer.write(Array(noise.prefix(Int(bytes) - start)))
                }
            }
        } catch {
            guard error.isFull else { throw error }
            return false
        }
        try await places.delete(probe)
        return true
    }

    private var probeName: String { ".\(prefix)room-probe" }

    private func isOne(_ name: String) -> Bool {
        name.hasPrefix(prefix) && name.hasSuffix(suffix)
            && Timestamp(stamp: name.dropFirst(prefix.count).dropLast(suffix.count)) != nil
    }

    private func address(of name: String) -> BackupAddress { newest.naming(folder + name) }

    private func files(_ places: Places, startingWith start: String) async throws(BackupProblem) -> [StoredFile] {
        try await places.of(newest).list(folder + start) { _ in false }.files
            .map { StoredFile(name: String($0.name.dropFirst(folder.count)), bytes: $0.bytes) }
    }
}
