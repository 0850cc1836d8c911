package import BackupPlaces
package import ClusterObservation
package import EtcdClient
import EtcdSnapshot
package import PlaybookEngine
package import PlaybookRecord
import SystemTools

extension OpenedBackup {
    /// Opens what an address names; of several backups, the newest good one.
    ///
    /// - Parameter skipsDamaged: whether an older backup is taken if the newest one is damaged.
    package static func open(
        _ source: BackupSource, skipsDamaged: Bool = true, _ display: any WorkDisplay = NoDisplay()
    ) async throws(BackupProblem) -> OpenedBackup {
        let folder = try await display.showing("Looking for \(source.name)", SnapshotProgress()) {
            () async throws(BackupProblem) in try await source.folder()
        }
        guard let folder else {
            return try await open(file: source.address.withoutSlash, named: source.name, source.reader, display)
        }
        guard let followed = folder.followed, source.moment != nil || folder.backups.isEmpty else {
            return try await newest(in: folder, source, skipsDamaged, display)
        }
        let ways = try await MomentSearch(followed, source.reader).find(source.moment ?? .newest)
        return try await open(ways, source, display)
    }

    /// Opens a single file.
    package static func open(
        file: BackupAddress, named name: String? = nil, choice: Choice? = nil, _ reader: BackupReader,
        _ display: any WorkDisplay
    ) async throws(BackupProblem) -> OpenedBackup {
        let (name, progress) = (name ?? "\(file)", SnapshotProgress())
        let local = try await display.showing("Fetching \(name)", progress) { () async throws(BackupProblem) in
            try await reader.fetch(file, progress)
        }
        return OpenedBackup(local, name: name, choice: choice, display)
    }

    private static func open(
        _ ways: [StoredMoment], _ source: BackupSource, after doubts: [Doubt] = [], _ display: any WorkDisplay
    ) async throws(BackupProblem) -> OpenedBackup {
        let progress = SnapshotProgress()
        let (file, moment) = try await display.showing("Fetching \(source.name)", progress) {
            () async throws(BackupProblem) in try await source.reader.restore(ways, progress)
        }
        for note in moment.notes { display.warn(note) }
        let choice = Choice(
            path: "\(moment.history.address)", time: moment.time, revision: moment.revision,
            doubts: doubts + moment.doubts,
            moment: moment)
        return OpenedBackup(file, name: source.name, choice: choice, display)
    }

    private static func newest(
        in folder: BackupFolder, _ source: BackupSource, _ skipsDamaged: Bool, _ display: any WorkDisplay
    ) async throws(BackupProblem) -> OpenedBackup {
        let all = try await source.reader.places.identities(of: folder.backups)
        // Folders further down in a bucket can be those of other clusters.
        let depth = "\(source.address.appending(""))".count
        let direct = Set(all.filter { !$0.path.dropFirst(depth).contains("/") })
        let own = direct.union(BackupIdentity.series(all).filter { !direct.isDisjoint(with: $0) }.joined())
        let found = NewestBackups(direct.isEmpty && folder.followed == nil ? all : all.filter(own.contains))
        var ways: [StoredMoment] = []
        if let followed = folder.followed, followed.histories.contains(where: { !$0.snapshots.isEmpty }) {
            ways = try await MomentSearch(followed, source.reader).find(.newest)
        }
        var damaged: [BackupProblem] = []
        var skipped: [Doubt] { damaged.map { Doubt("a newer backup is left out: \($0.message)", isLoss: true) } }
        for (index, identity) in found.backups.enumerated() where identity.taken > ways.first?.time.milliseconds ?? .min
        {
            let choice = Choice(
                path: identity.path, time: Timestamp(milliseconds: identity.taken),
                revision: identity.members.isEmpty ? nil : identity.revision,
                doubts: skipped + found.doubts(about: index),
                earlier: found.backups[(index + 1)...].filter { !$0.members.isEmpty })
            do throws(BackupProblem) {
                let backup = try await open(file: BackupAddress(identity.path), choice: choice, source.reader, display)
                // With the only one, the caller decides what damage means.
                guard skipsDamaged, found.backups.count + ways.count > 1 else { return backup }
                _ = try await backup.read("Checking") { database throws(SnapshotError) in try database.summarize() }
                return backup
            } catch {
                guard skipsDamaged, [.damaged, .database(.damaged)].contains(error.kind) else { throw error }
                damaged.append(error)
            }
        }
        guard ways.isEmpty else { return try await open(ways, source, after: skipped, display) }
        throw damaged.first ?? BackupProblem(.missing, "\(source.name) has no backup")
    }
}

// MARK: The database of a live cluster

extension OpenedBackup {
    /// Receives the database of the best source, which is chosen as in the action `snapshot`.
    ///
    /// - Returns: also how many voters the cluster has.
    package static func download(
        _ client: EtcdClient, _ display: any WorkDisplay, _ progress: @Sendable (RunEvent.Progress) -> Void = { _ in }
    ) async throws(StepFailure) -> (backup: OpenedBackup, voters: Int) {
        let view = try await ClusterObserver(client).observe()
        let backup = try await SnapshotSources.askingEach(try SnapshotSources.ranked(view), display.warn) { member, _ in
            try await download(from: member, ClusterReader(outsideOfRuns: client), display, progress)
        }
        return (backup, view.voters.count)
    }

    /// Receives the database of a member into a temporary file without a name.
    ///
    /// - Throws: `file` if there is no room for it.
    package static func download(
        from member: MemberView, _ cluster: ClusterReader, _ display: any WorkDisplay = NoDisplay(),
        _ progress: @Sendable (RunEvent.Progress) -> Void = { _ in }
    ) async throws(StepFailure) -> OpenedBackup {
        let (name, size) = ("\(member.reference)", member.status?.dbSize ?? 0)
        guard let endpoint = member.endpoint else {
            throw StepFailure(.unreachable, "cannot reach \(name): \(member.healthProblem)")
        }
        if let room = UnnamedFile.room, room < size {
            throw StepFailure(
                .file,
                "\(UnnamedFile.folder) has \(HumanValue.size(room)) free, and the database of \(name) needs \(HumanValue.size(size))",
                help: "set TMPDIR to a folder with more space")
        }
        let file: UnnamedFile
        do throws(FileProblem) { file = try UnnamedFile() } catch {
            throw StepFailure(.file, "\(error)", help: "set TMPDIR to a folder that can be written")
        }
        var received: Int64 = 0
        try await cluster.database(of: endpoint) { piece in
            do throws(FileProblem) { try await file.write(piece) } catch { throw StepFailure(error) }
            received += Int64(piece.count)
            progress(.init(what: "snapshot of \(name)", done: received, total: max(size, received), isBytes: true))
        }
        guard SavedSnapshot.mayBeWhole(received) else {
            throw StepFailure(.failed, "the snapshot of \(name) is incomplete: \(received) bytes")
        }
        return OpenedBackup(LocalBackup(file), name: name, display)
    }
}
