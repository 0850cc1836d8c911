import BackupStorage
import ClusterObservation
import ClusterReading
import EtcdSnapshot
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// What the earlier backups of the series mean for the new one.
extension Snapshot {
    /// What the step has read of the series.
    struct SeriesReading: Sendable {
        var policy: RetentionPolicy
        /// This cluster's newest backup, if it is encrypted and the new one is not.
        var encrypted: BackupAddress?
    }

    /// Only the backups of a series are compared with each other.
    func permanentKeys(in view: ClusterView, _ cluster: ClusterReader) async -> Int64? {
        BackupSeries(address) == nil ? nil : await cluster.permanentKeys(in: view)
    }

    /// Reads the earlier backups, and reports what they show. If they cannot be read in time, all of them stay.
    ///
    /// - Parameter isShort: whether the disk may lack room.
    func readSeries(
        _ view: ClusterView, _ keys: Int64?, isShort: Bool = false, _ stores: BackupStores, _ cluster: ClusterReader
    ) async -> SeriesReading {
        let notes = view.notes(revision: view.members.compactMap { $0.status?.revision }.max() ?? 0, keys: keys)
        var keepingAll = Retention(newest: .max)
        keepingAll.detectsMassDeletions = kept.detectMassDeletion
        let new = StoredBackup(address, time: .now(), revision: notes.revision, keys: keys)
        var reading = SeriesReading(policy: RetentionPolicy(keepingAll, BackupInventory(new: new)))
        guard let series = BackupSeries(address) else { return reading }
        let deadline = cluster.timeLeft.map { ContinuousClock.now + $0 / 2 }
        // Without retention, the credentials need not allow a listing.
        func report(_ problem: BackupProblem) {
            if kept.retention != nil, problem.kind != .cancelled { cluster.add(.unlisted(problem)) }
        }

        let earlier: EarlierBackups
        do throws(BackupProblem) {
            (earlier, reading.encrypted) = try await Self.read(until: deadline) { () async throws(BackupProblem) in
                let earlier = try await EarlierBackups(series, of: notes, stores)
                return (earlier, format.encryptFor.isEmpty ? await earlier.newestIfEncrypted() : nil)
            }
        } catch {
            report(error)
            return reading
        }

        var policy: RetentionPolicy
        do throws(BackupProblem) {
            let inventory = try await Self.read(until: deadline) { () async throws(BackupProblem) in
                try await earlier.inventory(keeping: kept.retention, isShort: isShort)
            }
            inventory.notes.forEach(cluster.add)
            policy = RetentionPolicy(kept.retention ?? keepingAll, inventory)
            reading.policy.inventory.foreign = inventory.foreign
            if kept.retention != nil { reading.policy = policy }
        } catch {
            report(error)
            policy = RetentionPolicy(keepingAll, await earlier.inventoryOfNewest())
        }
        // A recorded state can be older than the last backup. Single files of named members are no series of backups.
        if !cluster.isRecorded, kept.retention != nil || from == nil,
            let entry = policy.newLoss ?? policy.firstBackup ?? (view.hasQuorum ? policy.missingComparison : nil)
        {
            cluster.add(entry)
        }
        return reading
    }

    /// The backups of other clusters, for the message after a store has rejected the new backup.
    func foreignBackups(_ seen: Observation, _ cluster: ClusterReader) async -> [StoredBackup]? {
        guard let series = BackupSeries(address) else { return nil }
        let deadline = cluster.timeLeft.map { ContinuousClock.now + $0 / 2 }
        return try? await Self.read(until: deadline) { () async throws(BackupProblem) in
            var earlier = try await EarlierBackups(series, of: seen.notes, seen.stores)
            try await earlier.readAll()
            return earlier.foreign
        }
    }

    private static func read<Value: Sendable>(
        until deadline: ContinuousClock.Instant?, _ work: @escaping @Sendable () async throws(BackupProblem) -> Value
    ) async throws(BackupProblem) -> Value {
        let limit = deadline.map { ContinuousClock.now.duration(to: $0) }
        let (result, isLate) = await within(limit) { () -> Result<Value, BackupProblem> in
            do throws(BackupProblem) { return .success(try await work()) } catch { return .failure(error) }
        }
        guard let result, !isLate else {
            throw BackupProblem(
                isLate ? .unreachable : .cancelled, "the earlier backups were not read in half of the step's timeout",
                advice: "raise the timeout, or keep fewer files there")
        }
        return try result.get()
    }
}

extension ClusterView {
    /// What a snapshot of this cluster says about itself.
    func notes(revision: Int64, keys: Int64?) -> BackupNotes {
        let marks = members.compactMap {
            BackupIdentity.mark(name: $0.name, peerURLs: $0.peerURLs, clientURLs: $0.clientURLs)
        }
        return BackupNotes(members: Set(members.map(\.id)), revision: revision, marks: Set(marks), permanentKeys: keys)
    }
}
