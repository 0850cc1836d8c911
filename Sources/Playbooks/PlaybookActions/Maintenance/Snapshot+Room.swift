import BackupPlaces
import ClusterBackup
import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Whether a new snapshot fits, and which earlier backups give way to it.
enum SnapshotRoom: Sendable {
    case enough
    /// It fits once these files are deleted.
    case after([RetentionPlan.Reserve])
    /// A compressed snapshot may well not fit. The run measures it before it writes or deletes anything.
    case doubtful
    /// Only a failed write would show that it does not fit, as in a bucket.
    case unknown
    /// It does not fit into these free bytes, whatever may be deleted.
    case short(free: Int64)

    /// The deletions that come before the snapshot.
    func deletions(_ retention: RetentionPlan) -> [Effect] {
        switch self {
        case .after(let reserves):
            return reserves.map { Effect(deleting: $0.address, bytes: $0.bytes) }
        case .doubtful:
            let certain = Set(retention.files.map(\.address))
            return retention.reserves.filter { !certain.contains($0.address) }.map {
                Effect(
                    deleting: $0.address, bytes: $0.bytes, certainty: .may("the run measures whether the snapshot fits")
                )
            }
        case .enough, .unknown, .short:
            return []
        }
    }

    /// What a plan says about the earlier backups.
    func notes(_ retention: RetentionPlan) -> [StepNote] {
        switch self {
        case .after(let reserves):
            return retention.notes(without: reserves) + Self.notes(deleting: reserves)
        case .doubtful, .unknown:
            let files = retention.reserves.filter { $0.reason != .surplus }
            guard !files.isEmpty else { return retention.notes }
            let note: StepNote =
                "if the snapshot does not fit, these files give way, in this order: \(Self.names(of: files))"
            return retention.notes + [note]
        case .enough, .short:
            return retention.notes
        }
    }

    fileprivate static func notes(deleting reserves: [RetentionPlan.Reserve]) -> [StepNote] {
        var notes: [StepNote] = []
        let kept = reserves.filter { $0.reason == .loss }
        if !kept.isEmpty {
            notes.append(
                StepNote.warning(
                    "room is short, so retention deletes \(names(of: kept)), which it had kept because "
                        + "of a loss of data. The last backup from before the start of the newest loss stays"))
        }
        for reserve in reserves where reserve.reason == .displaced {
            notes.append(
                StepNote(
                    "\(reserve.address) is deleted before the new snapshot is saved, because the last backup from before "
                        + "a loss of data takes its room"))
        }
        for reserve in reserves where reserve.reason == .displacedNewest {
            notes.append(
                StepNote.warning(
                    "room is short and keep is 1, so the newest backup, \(reserve.address), is deleted "
                        + "before the new snapshot is saved. If that fails, only the last backup from before a loss of "
                        + "data remains; make room for one more backup"))
        }
        return notes
    }

    private static func names(of reserves: [RetentionPlan.Reserve]) -> String {
        reserves.map { "\($0.address)" }.joined(separator: ", ")
    }
}

extension Snapshot {
    func room(for seen: Observation) async -> SnapshotRoom {
        guard let free = await freeBytes(seen.places) else { return .unknown }
        let most = format.encoding.mostBytes(forDatabase: seen.size.bytes)
        guard free < most else { return .enough }
        guard !format.compress else {
            // Measuring costs a second download, and is of use only if there is something to delete.
            let mayNotFit = free / 2 < seen.retention.lastBytes ?? 0
            return mayNotFit && !seen.retention.reserves.isEmpty ? .doubtful : .unknown
        }
        if let reserves = await seen.retention.reserves(freeing: most - free, seen.places) { return .after(reserves) }
        return Self.shortage(of: free, for: seen.size, at: to) == nil ? .enough : .short(free: free)
    }

    /// The free space, with that of the partial files of killed runs, which the download deletes first; nil if unknown.
    private func freeBytes(_ places: Places) async -> Int64? {
        guard let free = await places.room(for: address) else { return nil }
        return free + (await BackupSeries(address)?.sweepable(places) ?? 0)
    }

    /// Deletes the backups that must go before the snapshot is written.
    func makeRoom(
        _ seen: Observation, _ clearing: inout BackupClearing, _ performer: Performer
    ) async throws(StepFailure) {
        switch seen.room {
        case .after(let reserves):
            guard clearing.mayDelete(reserves) else {
                throw refusal(of: seen.size, beside: await freeBytes(seen.places) ?? 0, seen)
            }
            // The only current backup must not give way to a snapshot that cannot be received.
            if reserves.contains(where: { $0.reason == .displacedNewest }) { _ = try await measure(seen, performer) }
            try await clearing.delete(seen.room.deletions(seen.retention), isSaved: false)
        case .doubtful:
            let size = try await measure(seen, performer)
            let free = await freeBytes(seen.places) ?? 0
            let deleted = try await giveWay(to: size.bytes - free, seen, &clearing, performer)
            for effect in seen.room.deletions(seen.retention) where deleted?.contains(effect.id) != true {
                performer.withdraw(effect)
            }
            if deleted == nil, free < size.bytes { throw refusal(of: size, beside: free, seen) }
        case .enough, .unknown, .short:
            break
        }
    }

    /// A store does not say beforehand that it is full. Returns whether the snapshot fits now.
    func makeRoomAfterFailure(
        _ seen: Observation, _ clearing: inout BackupClearing, _ performer: Performer
    ) async throws(StepFailure) -> Bool {
        guard case .unknown = seen.room, !seen.retention.reserves.isEmpty else { return false }
        let size = try await measure(seen, performer)
        if let free = await freeBytes(seen.places) {
            return try await giveWay(to: size.bytes - free, seen, &clearing, performer) != nil
        }
        // Others may have used up a shared quota, so the store must first prove that it has the rest of the room. The
        // smaller goal lets a database that has grown a little replace a single backup.
        for goal in [size.bytes / 10 * 9, size.bytes] {
            guard let reserves = await seen.retention.reserves(freeing: goal, seen.places) else { break }
            let rest = max(size.bytes - reserves.map(\.bytes).reduce(0, +), 1)
            do throws(BackupProblem) {
                guard try await BackupSeries(address)?.hasRoom(for: rest, seen.places) == true else { continue }
            } catch {
                guard error.kind != .cancelled else { throw .stopped }
                performer.add(StepNote.warning("the test for free space has failed: \(error.message)"))
                return false
            }
            return try await giveWay(to: goal, seen, &clearing, performer) != nil
        }
        return false
    }

    /// Writes the file after others were deleted for it. MinIO counts freed space only in its next scan, which comes
    /// about once a minute, and a run that began before that scan would delete another backup.
    func writeIntoFreedSpace(
        _ seen: Observation, _ performer: Performer
    ) async throws(StepFailure) -> (MemberView, SavedSnapshot) {
        var pauses: [Duration] = seen.places.path(of: address) == nil ? [5, 20, 50, 100].map { .seconds($0) } : []
        while true {
            let timesFull = seen.places.timesFull
            do throws(StepFailure) { return try await write(seen, performer) } catch {
                guard seen.places.timesFull > timesFull else { throw error }
                try await waitForStore(&pauses, after: error, seen, performer.reader)
            }
        }
    }

    /// Pauses until the next write, or throws `failure` if the pauses are used up.
    ///
    /// It also gives up after a mass deletion during the pause. The new file would have the earlier count of keys, and
    /// retention would take it for the last backup from before that loss.
    private func waitForStore(
        _ pauses: inout [Duration], after failure: StepFailure, _ seen: Observation, _ cluster: ClusterReader
    ) async throws(StepFailure) {
        var obstacle: String?
        while !pauses.isEmpty {
            let pause = pauses.removeFirst()
            if let left = [cluster.timeLeft, cluster.runTimeLeft].compactMap(\.self).min(), pause > left / 2 { break }
            cluster.wait(for: "the store to count the freed space")
            try await cluster.sleep(pause)
            guard kept.detectMassDeletion, let before = seen.notes.permanentKeys else { return }
            guard let view = try? await cluster.view(), let now = await cluster.permanentKeys(in: view) else {
                obstacle = "the cluster's keys could not be counted again"
                continue
            }
            guard MassDeletion.isOne(from: before, to: now) else { return }
            obstacle = "the number of keys without a lease has fallen from \(before) to \(now) in the meantime"
            break
        }
        guard !Task.isCancelled else { throw .stopped }
        var failure = failure
        if let obstacle { failure.message += "; the step has stopped waiting for the store, because \(obstacle)" }
        throw failure
    }

    /// Ends a step whose destination stays full. It still deletes what retention would not keep even without the new
    /// snapshot, because a store may be far above its quota.
    func givingUp(after failure: StepFailure, _ seen: Observation, _ clearing: inout BackupClearing) async
        -> StepFailure
    {
        var failure = failure
        let helpForOtherCause = failure.kind == .file ? nil : failure.help
        if clearing.count == 0 { failure.message += Self.keptFiles(seen.retention) }
        if failure.help == nil { failure.help = "free space there, or write to another disk" }
        let spare = seen.retention.files.filter { $0.isSpare && !$0.isLocked }
        try? await clearing.delete(spare.map { Effect(deleting: $0.address, bytes: $0.bytes) }, isSaved: false)
        if clearing.count > 0 {
            let deleted = HumanValue.count(clearing.count, "old snapshot")
            let next =
                if spare.contains(where: \.isVersioned) {
                    "the bucket is versioned, so delete their noncurrent versions, and then run the step again"
                } else if seen.places.path(of: address) == nil {
                    "wait until the store's usage has dropped, or the next run deletes another backup"
                } else {
                    "run the step again"
                }
            let help = "the retention policy has now deleted \(deleted); \(next)"
            failure.help = helpForOtherCause.map { "\($0). Also, \(help)" } ?? help
        }
        return failure
    }

    /// Frees so many bytes. Returns the IDs of its deletions; nil if that is not possible, and nothing was deleted.
    private func giveWay(
        to bytes: Int64, _ seen: Observation, _ clearing: inout BackupClearing, _ performer: Performer
    ) async throws(StepFailure) -> Set<String>? {
        guard let reserves = await seen.retention.reserves(freeing: bytes, seen.places), clearing.mayDelete(reserves)
        else { return nil }
        SnapshotRoom.notes(deleting: reserves).forEach(performer.add)
        let deletions = SnapshotRoom.after(reserves).deletions(seen.retention)
        try await clearing.delete(deletions, isSaved: false)
        return Set(deletions.map(\.id))
    }

    /// The size of the file, from a download that is not stored.
    private func measure(_ seen: Observation, _ performer: Performer) async throws(StepFailure) -> ByteSize {
        let nowhere = Places.discarding()
        let (_, saved) = try await download(to: nowhere.address, in: nowhere.places, replaces: true, seen, performer)
        // Writes in the meantime change how well the database compresses.
        return ByteSize(saved.bytes + (format.compress ? saved.bytes / 100 : 0))
    }

    /// The refusal of a file that does not fit.
    func refusal(of size: ByteSize, beside free: Int64, _ seen: Observation) -> StepFailure {
        let shortage = Self.shortage(of: free, for: size, at: to) ?? "the disk has too little space for \(to)"
        return StepFailure(
            .refused, shortage + Self.keptFiles(seen.retention),
            help: "free space there, or write to another disk"
                + (kept.keep == nil ? "" : ". The disk needs room for one more backup than keep specifies"),
            restsOn: [.file(to)])
    }

    /// Why the file does not fit.
    static func shortage(of room: Int64?, for size: ByteSize, at path: String) -> String? {
        guard let room, room < size.bytes else { return nil }
        return "the disk has \(ByteSize(room)) free, and \(path) needs about \(size)"
    }

    /// The end of a message about a lack of room.
    private static func keptFiles(_ retention: RetentionPlan) -> String {
        guard !retention.keptForLosses.isEmpty else { return "" }
        return "; retention keeps \(retention.keptForLosses.joined(separator: ", ")) because of a loss of data, and "
            + "deletes a file early only if that provably makes enough room"
    }
}
