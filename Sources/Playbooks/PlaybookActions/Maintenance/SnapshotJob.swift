import BackupStorage
import ClusterBackup
import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Makes the changes that the retention loop asks for, in one attempt of `snapshot`. It decides nothing.
final class SnapshotJob: BackupJob {
    private let step: Snapshot
    private let seen: Snapshot.Observation
    private let executor: ChangeExecutor
    /// The new file, and the member that has sent it.
    private(set) var result: (source: MemberView, file: SavedSnapshot)?
    /// The IDs of the deletions that it has tried.
    private(set) var tried: Set<String> = []
    /// The losses whose records the store has rejected.
    private var unrecorded: [LossRecord] = []

    init(_ step: Snapshot, _ seen: Snapshot.Observation, _ executor: ChangeExecutor) {
        self.step = step
        self.seen = seen
        self.executor = executor
    }

    func freeBytes() async -> Int64? { await step.freeBytes(seen.stores) }

    func countKeys() async -> Int64? {
        guard let view = try? await executor.reader.view() else { return nil }
        return await step.permanentKeys(in: view, executor.reader)
    }

    /// Receives the snapshot from the first member that sends it.
    func save(keys: Int64?) async throws(StepFailure) {
        let isOfSeries = BackupSeries(step.address) != nil
        let replaces = step.replaces(executor.reader)
        let revision = seen.sources.compactMap { $0.status?.revision }.min() ?? 0
        result = try await executor.perform(step.saving(seen), seen: revision) { _ in
            try await SnapshotSources.askingEach(seen.sources, executor.note) { source, endpoint in
                var notes = seen.notes
                notes.permanentKeys = keys
                if isOfSeries { notes.requested = Timestamp.now().milliseconds }
                let download = SnapshotDownload(
                    to: step.address, in: seen.stores, replaces: replaces, as: seen.encoding, notes: notes)
                let file = try await download.run(
                    executor.reader.live, endpoint, source: "\(source.reference)", executor.progress)
                return (source, file)
            }
        }
        if let (source, _) = result { step.reportSide(of: source, executor.reader) }
    }

    /// A file that cannot be deleted does not fail the step, unless the whole store is at fault.
    func delete(_ backups: [StoredBackup], done: (StoredBackup, String?) -> Void) async throws(StepFailure) {
        tried.formUnion(backups.map { Effect(deleting: $0).id })
        for start in stride(from: 0, to: backups.count, by: 200) {
            let batch = Array(backups[start...].prefix(200))
            let gone = batch.count > 8 ? try await delete(together: batch) : []
            for backup in batch where gone.contains(backup.address) { done(backup, nil) }
            for backup in batch where !gone.contains(backup.address) {
                do throws(StepFailure) {
                    try await executor.perform(Effect(deleting: backup)) { _ in
                        do throws(BackupProblem) { try await seen.stores.delete(backup.address) } catch {
                            throw StepFailure(error)
                        }
                    }
                    done(backup, nil)
                } catch {
                    if error.isOfStore, error.kind != .cancelled { done(backup, error.message) }
                    guard error.kind == .file else { throw error }
                }
            }
        }
    }

    /// Deletes many files under one intent. Returns those that are gone; the others get their error when they are tried
    /// alone.
    private func delete(together backups: [StoredBackup]) async throws(StepFailure) -> Set<BackupAddress> {
        let made = { (gone: Set<BackupAddress>) in
            backups.filter { gone.contains($0.address) }.map(Effect.init(deleting:))
        }
        return try await executor.perform(backups.map(Effect.init(deleting:)), made: made) { _ in
            do throws(BackupProblem) { return try await seen.stores.deleteWherePossible(backups.map(\.address)) } catch
            {
                throw StepFailure(
                    .unknown, "some of \(backups.count) old snapshots may have been deleted: \(error.message)",
                    help: "when the destination responds again, resume; the next backup also deletes the rest",
                    next: .resume)
            }
        }
    }

    /// Records the numbers of retention that were set. If that fails, a later default can delete more, as without a record.
    func recordRetention() async {
        do throws(BackupProblem) { try await seen.policy.inventory.record?.write(seen.stores) } catch {
            report(.unrecordedRetention(error, isFirstBackup: seen.policy.inventory.backups.isEmpty))
        }
        // A record that stays does no harm, so a failure is not worth an alert each night.
        for file in seen.policy.inventory.orphanedRecords { try? await seen.stores.delete(file) }
    }

    /// Records the losses before the snapshot is saved, because the new backup hides them from the next run.
    func recordRaisedLosses() async {
        if let loss = seen.losses.current { await record(loss) }
        for loss in seen.losses.repeated {
            if executor.reader.accepts(loss.code) { await record(loss) } else { awaitDelivery(of: loss) }
        }
    }

    func record(_ loss: LossRecord) async {
        do throws(BackupProblem) { try await write(loss) } catch { unrecorded.append(loss) }
    }

    /// Tries again after the deletions, because a full store may have rejected a record.
    func recordRemainingLosses() async {
        for loss in unrecorded {
            do throws(BackupProblem) { try await write(loss) } catch {
                report(.warning("the loss after \(loss.backup) is not recorded for later runs: \(error.message)"))
            }
        }
    }

    private func write(_ loss: LossRecord) async throws(BackupProblem) {
        guard !executor.reader.accepts(loss.code) else { return try await loss.markAsTold(seen.stores) }
        try await loss.write(of: seen.notes.owner, seen.stores)
        awaitDelivery(of: loss)
    }

    private func awaitDelivery(of loss: LossRecord) {
        executor.reader.untoldLosses?.add(RecordedLoss(record: loss, stores: seen.stores))
    }

    func writeMarker(_ marker: BackupAddress) async throws(BackupProblem) {
        try await seen.stores.write([], to: marker)
    }

    func deleteHidden(_ file: BackupAddress) async throws(BackupProblem) { try await seen.stores.delete(file) }

    func pause(_ duration: Duration) async throws(StepFailure) -> Bool {
        let cluster = executor.reader
        if let left = [cluster.timeLeft, cluster.runTimeLeft].compactMap(\.self).min(), duration > left / 2 {
            return false
        }
        cluster.wait(for: "the store to count the freed space")
        try await cluster.sleep(duration)
        return true
    }

    func report(_ note: Message) { executor.reader.add(note) }
}

/// A loss whose record is beside the backups.
private struct RecordedLoss: UntoldLoss {
    let record: LossRecord
    let stores: BackupStores

    var code: AttentionCode { record.code }

    func markAsTold() async throws(StepFailure) {
        // The timeout of the step is over by now.
        let (problem, isLate) = await within(.seconds(15)) { () -> BackupProblem? in
            do throws(BackupProblem) { try await record.markAsTold(stores) } catch { return error }
            return nil
        }
        if isLate { throw StepFailure(.file, "\(record.backup.folder) did not respond within 15 seconds") }
        if case let problem?? = problem { throw StepFailure(problem) }
    }
}

extension Effect {
    /// The deletion of an old backup.
    init(deleting backup: StoredBackup) {
        self.init(
            "delete:\(backup.address)", .file(path: "\(backup.address)", source: nil),
            before: "\(ByteSize(backup.bytes))")
    }
}
