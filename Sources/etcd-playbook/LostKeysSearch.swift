import BackupPlaces
import EtcdClient
import EtcdSnapshot
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookRecord
import SystemTools

/// Finds keys that the cluster has lost: in its own history, in that of a follower, or by comparing it with a snapshot.
struct LostKeysSearch: Sendable {
    let selection: KeySelection
    let from: String?
    let storage: BackupStorage
    let output: CommandOutput

    /// - Parameter namesKeys: whether the operator has named each key, so that a backup alone is enough.
    func run(_ client: EtcdClient, namesKeys: Bool) async throws(SessionFailure) -> LostKeys {
        if let from {
            if storage.moment == nil, let place = try await followed(from) { return try await changes(in: place) }
            if namesKeys, case .keys(let keys) = selection { return try await find(keys, in: from) }
        }
        let history: KeyHistory
        do throws(StepFailure) {
            history = try await output.showing("Reading the history of the cluster") { () throws(StepFailure) in
                try await KeyHistory.read(client, of: selection)
            }
        } catch {
            throw SessionFailure(error)
        }
        let own = history.losses.map { LostKeys.Entry(loss: $0) }
        guard let from else { return LostKeys(own, first: history.first, backup: nil, omitted: history.omitted) }
        return try await compare(own, with: from, before: history.first, client)
    }

    // MARK: Snapshots

    /// The newest backup that has one of these keys.
    private func find(_ keys: [[UInt8]], in place: String) async throws(SessionFailure) -> LostKeys {
        let backups = try await backups(in: place)
        var found = backups[0]
        for backup in backups where backups.count > 1 {
            found = backup
            if try await !stored(in: backup).isEmpty { break }
        }
        return LostKeys(keys.map { Self.entry($0, in: found) }, first: nil, backup: found)
    }

    /// Adds what the cluster has lost since the newest backup that is older than its history. If that is nothing, earlier
    /// backups are compared.
    private func compare(
        _ own: [LostKeys.Entry], with place: String, before first: Int64, _ client: EtcdClient
    ) async throws(SessionFailure) -> LostKeys {
        let known = Set(own.map(\.loss.key))
        let backups = try await backups(in: place)
        var (compared, last) = (0, backups[0])
        for backup in backups where compared < Self.mostCompared {
            if backup != backups.last, try await revision(of: backup) >= first { continue }
            (compared, last) = (compared + 1, backup)
            let keys = try await stored(in: backup)
            do throws(StepFailure) {
                let missing = try await output.showing("Comparing \(backup)") { () throws(StepFailure) in
                    try await selection.missing(keys, in: client)
                }.filter { !known.contains($0) }
                guard missing.isEmpty else {
                    return LostKeys(own + missing.map { Self.entry($0, in: backup) }, first: first, backup: backup)
                }
            } catch { throw SessionFailure(error) }
        }
        return LostKeys(own, first: first, backup: last)
    }

    private static let mostCompared = 10

    private func revision(of backup: String) async throws(SessionFailure) -> Int64 {
        do throws(BackupProblem) { return try await storage.identity(of: BackupAddress(backup)).revision } catch {
            throw SessionFailure(StepFailure(error))
        }
    }

    /// The snapshots of the cluster in a folder, the newest first; or the only one.
    private func backups(in place: String) async throws(SessionFailure) -> [String] {
        guard storage.moment == nil, SnapshotFolder.contains(place) else { return [place] }
        let newest = try await ChosenBackup.at(place, storage)
        return [newest.path] + newest.earlier
    }

    private static func entry(_ key: [UInt8], in backup: String) -> LostKeys.Entry {
        let loss = KeyHistory.Loss(key: key, revisions: 0...0, isDeletion: true, exists: false)
        return LostKeys.Entry(loss: loss, backup: backup, isSnapshot: true)
    }

    /// The chosen keys that a snapshot has, in their order.
    private func stored(in backup: String) async throws(SessionFailure) -> [[UInt8]] {
        let isWanted = selection.filter
        return try await storage.reading(backup, output) { path throws(SessionFailure) in
            let progress = SnapshotProgress()
            let result = await output.showing("Reading \(backup)", progress) {
                await BlockingThread.run {
                    Result { () throws(SnapshotError) in
                        var keys: [[UInt8]] = []
                        try EtcdDatabase(path: path, progress).forEachKey(where: isWanted) { keys.append($0.key) }
                        return keys.sorted { $0.lexicographicallyPrecedes($1) }
                    }
                }
            }
            do throws(SnapshotError) { return try result.get() } catch { throw SessionFailure(error) }
        }
    }

    // MARK: A followed cluster

    private func followed(_ name: String) async throws(SessionFailure) -> FollowedPlace? {
        do throws(BackupProblem) { return try await storage.moment(in: BackupAddress(name))?.place } catch {
            throw SessionFailure(StepFailure(error))
        }
    }

    /// What a follower has seen, with the times.
    private func changes(in place: FollowedPlace) async throws(SessionFailure) -> LostKeys {
        // After a restore, the revisions begin again.
        guard let stored = place.histories.last else { return LostKeys([], first: 0, backup: "\(place.address)") }
        let segments = stored.segments
        let progress = SnapshotProgress()
        progress.expect(segments.reduce(0) { $0 + Int($1.bytes) })
        let (storage, isWanted) = (storage, selection.filter)
        let result = await output.showing("Reading the changes in \(place.address)", progress) {
            () async -> Result<(KeyHistory, [Int64: Int64]), BackupProblem> in
            do throws(BackupProblem) {
                var (history, times) = (KeyHistory(from: segments.first?.first ?? 0), [Int64: Int64]())
                for segment in segments {
                    defer { progress.advance(Int(segment.bytes)) }
                    switch try await stored.read(segment, storage) {
                    case .damaged(let warning, let nextSnapshot):
                        // The file may have replaced any value before it, so none of those is offered.
                        output.warn("\(warning), and so are all up to revision \(nextSnapshot)")
                        history = KeyHistory(from: nextSnapshot + 1)
                    case .changes(let content):
                        content.forEachChange(where: { $0.withUnsafeBytes(isWanted) }) { revision, key, value, isNew in
                            guard revision >= history.first else { return }
                            history.add(key, revision, value: value, isNew: isNew)
                            if times[revision] == nil { times[revision] = content.time(of: revision) ?? segment.time }
                        }
                    }
                }
                return .success((history, times))
            } catch { return .failure(error) }
        }
        do throws(BackupProblem) {
            let (history, times) = try result.get()
            let entries = history.losses.map { loss in
                LostKeys.Entry(
                    loss: loss, backup: "\(place.address)",
                    time: times[loss.revision].map { Timestamp(milliseconds: $0) })
            }
            return LostKeys(entries, first: history.first, backup: "\(place.address)", omitted: history.omitted)
        } catch { throw SessionFailure(StepFailure(error)) }
    }
}
