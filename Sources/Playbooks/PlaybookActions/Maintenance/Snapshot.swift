import BackupPlaces
import ClusterBackup
import ClusterObservation
import ClusterReading
import Digests
import EtcdClient
import EtcdSnapshot
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// `snapshot`: saves a member's database to a file, and verifies it during the download.
struct Snapshot: Action {
    static let name = "snapshot"
    static let presentation = ActionPresentation(
        traits: [.savesSnapshot, .usesObjectStorage], verboseOutputs: ["bytes", "revision_at_least", "sha256"])
    static let otherNames = ["backup", "save", "snapshot-save"]
    static let summary = "Save a verified snapshot of one member's database to a file or a bucket."
    static let discussion = """
        The file is written atomically, and only if the SHA-256 checksum at the end of the stream matches. A local \
        file is readable only by its owner. A missing directory is created. If the disk has too little space, the step \
        is refused before it writes anything.

        With keep:, the step deletes older snapshots after the new snapshot is verified, and keeps the newest \
        snapshots. It considers only files whose name differs in run.stamp alone and that hold a snapshot of this \
        cluster. It also keeps a snapshot with an early timestamp but a high revision, which means that the clock was \
        wrong, and the last snapshot from before the cluster lost its data. It recognises such a loss by a later \
        snapshot with a lower revision, and keeps both until you delete the first. If more than half of the keys \
        without a lease disappear between two snapshots, it keeps those two as well, for the \
        last three such mass deletions. The step reports these extra snapshots.

        If room is short, the step deletes snapshots first, provided that this makes enough room: those that it would \
        not keep even without the new snapshot, and then the extra snapshots, beginning with the oldest loss. The last \
        snapshot from before the newest loss stays, and the oldest ordinary snapshot may go in its place. Mass \
        deletions just before and just after one snapshot count as one loss, if the previous snapshot is at most one \
        and a half intervals older. That interval is the longest of these: a day, the shortest interval of the series, \
        and the time until the next snapshot, up to a week. They stay separate if a run had noticed the first deletion \
        over six hours before that snapshot. A store that does not report its free space must first \
        accept a hidden test file of the size that would still be missing. There, neither the newest snapshot nor a \
        versioned object is deleted for room, and the step waits up to three minutes for the store to count the freed \
        space.

        keep-daily: 7 also keeps the last snapshot of each of 7 days, in UTC. keep-weekly, keep-monthly and \
        keep-yearly work in the same way.

        In a bucket, the snapshot appears when it is complete. If the upload is slower than the download, the data is \
        buffered in TMPDIR, encrypted, as long as there is space. Older snapshots are deleted only if this action \
        wrote them for this cluster.

        If the member that sends the snapshot fails, another healthy member is tried, unless from: specifies the member.

        A cluster without quorum or with alarms can be saved, too; the step only warns.

        A mass deletion must remove at least ten keys, or three if none is left. To learn whether deleting snapshots \
        makes enough room on a disk, the step downloads a compressed or remote snapshot an extra time, and measures \
        it.

        A backup whose name contains a timestamp from run.stamp records, unencrypted, the time of its snapshot and \
        the number of keys just before it. The time shows that overlapping runs lost no data. A plain file has both in \
        an extended attribute, which most copies and some file systems lack: its keys are then counted by reading the \
        file, and an overlap counts as a fallen revision.

        The cluster's keys are not counted without a quorum, under a CORRUPT alarm, with more than 10,000 leases, or \
        if that takes over ten seconds. An encrypted or remote backup without a count is not compared.

        The buffer in TMPDIR uses at most half of the free disk space, and always leaves 256 MiB free. If there is no \
        room, or if TMPDIR is a tmpfs, the step streams the snapshot at the speed of the upload and monitors the \
        member. When the member stops responding for three seconds, the step aborts the snapshot with a warning, \
        waits for the member to recover, and starts again. After three aborted attempts, it lets the snapshot finish \
        regardless.
        """
    static let examples = [
        ActionExample(
            "Keep the newest eight snapshots.",
            """
            - action: snapshot
              with: {to: "backups/etcd-${{ run.stamp }}.db", keep: 8}
              timeout: 10m
            """),
        ActionExample(
            "Compress and encrypt it, and keep one of each of the last seven days and four weeks.",
            """
            - action: snapshot
              with:
                to: backups/etcd-${{ run.stamp }}.db.zst.age
                compress: true
                encrypt-for:
                  - age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag
                keep-daily: 7
                keep-weekly: 4
              timeout: 10m
            """),
    ]
    static let traits: Set<ActionTrait> = [.notRehearsed, .unconditional, .judgesCluster]
    static let changesCluster = false

    @Argument("The file to write, or s3://BUCKET/NAME.", isPath: true, mayBeObject: true) var to: String
    @Argument("The member to read from; by default the healthy follower that is the least behind.")
    var from: MemberSelector?
    @ArgumentGroup var kept: RetentionArguments
    @Argument("Replace an existing file.") var overwrite = false
    @ArgumentGroup var format: NewBackupArguments

    struct Outputs: OutputSet {
        @Output("The file.") var path: String?
        @Output("Its size.") var bytes: ByteSize?
        @Output("The SHA-256 checksum of the database in it, in hexadecimal.") var sha256: String?
        @Output("The revision that the snapshot contains at least.") var revisionAtLeast: Int64?
    }

    var reads: [Subject] { [.file(to)] }
    var secretReferences: [SecretReference] { format.secretReferences }

    var address: BackupAddress { BackupAddress(new: to) }

    func validate() -> [FieldProblem] {
        guard !to.isEmpty else { return [FieldProblem("to", "the file name is empty", code: .invalidText)] }
        let problems = address.problems("to") + format.validate()
        guard problems.isEmpty, let name = kept.given.first, BackupSeries(address) == nil else { return problems }
        return [
            FieldProblem(
                name, with: ["to"], "the file name must contain run.stamp, so that older files can be recognized",
                help: "write to: \"backups/etcd-${{ run.stamp }}.db\"")
        ]
    }

    /// What was observed before the snapshot.
    struct Observation: Sendable {
        /// The members to ask, the best first. The next one is asked only if a transfer fails.
        var sources: [MemberView]
        /// What becomes of the earlier backups.
        var retention: RetentionPlan
        var room = SnapshotRoom.enough
        /// The file, if it was saved before the run was interrupted in this step.
        var saved: SavedSnapshot?
        /// What the new backup says about itself.
        var notes: BackupNotes
        var places: Places

        /// The size of the database.
        var size: ByteSize { ByteSize(sources[0].status?.dbSize ?? 0) }
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        let view = try await cluster.view()
        let sources = try await sources(in: view, cluster)
        let source = sources[0]
        if from != nil { try await cluster.expectOwnAddress(of: source, in: view) }
        if source.isLearner, let version = source.version, !ServerVersion.learnersSendSnapshots(version) {
            throw StepFailure(
                .failed, "\(source.reference) is a learner, and learners of etcd \(version) cannot send snapshots",
                help: "choose a voter, or upgrade to 3.4.28 or later")
        }
        guard source.endpoint != nil else {
            throw StepFailure(
                .refused, "cannot reach \(source.reference) at any of its client URLs: \(source.healthProblem)")
        }
        let places = try await format.places(for: address, cluster)
        do throws(BackupProblem) {
            let saved = await savedBefore(cluster, places)
            if saved == nil { try await places.check(address, replacing: replaces(cluster)) }
            let keys = await permanentKeys(in: view, cluster)
            var seen = Observation(
                sources: sources, retention: await outdated(view, keys, places), saved: saved,
                notes: view.notes(revision: source.status?.revision ?? 0, keys: keys), places: places)
            if keys == nil, kept.detectMassDeletion, !seen.retention.files.isEmpty, !cluster.isRecorded {
                seen.retention.remarks.append(
                    "the cluster's keys could not be counted, so retention may miss a mass deletion")
            }
            if saved == nil { seen.room = await room(for: seen) }
            return seen
        } catch {
            throw error.isTemporary ? StepFailure(error) : await ifNameIsTaken(StepFailure(error), places, cluster)
        }
    }

    /// The members to ask, the best first. A CORRUPT alarm does not always name the member whose data differs.
    private func sources(in view: ClusterView, _ cluster: ClusterReader) async throws(StepFailure) -> [MemberView] {
        let difference = await cluster.revisionDifference(in: view)
        if let difference { cluster.warn(difference.warning) }
        if let from { return [try view.require(from)] }
        let unproven = await Divergence.unproven(in: view, cluster)
        guard !unproven.isEmpty else { return try SnapshotSources.ranked(view, given: difference) }
        return try SnapshotSources.ranked(view, avoiding: Set(unproven.map(\.id)))
    }

    /// Explains a failure by a file that was there first, if there is one.
    private func ifNameIsTaken(_ failure: StepFailure, _ places: Places, _ cluster: ClusterReader) async -> StepFailure
    {
        guard !replaces(cluster), (try? await places.facts(of: address)) != nil else { return failure }
        if to.contains(cluster.stamp) { cluster.noteTakenStamp() }
        return failure.explained(
            by: Remedy(help: "choose another name", override: .init("overwrite", to: "replace that file")))
    }

    /// Only the backups of a series are compared with each other.
    private func permanentKeys(in view: ClusterView, _ cluster: ClusterReader) async -> Int64? {
        BackupSeries(address) == nil ? nil : await cluster.permanentKeys(in: view)
    }

    /// Nothing about old backups prevents the new one.
    private func outdated(_ view: ClusterView, _ keys: Int64?, _ places: Places) async -> RetentionPlan {
        guard let retention = kept.retention, let series = BackupSeries(address) else { return RetentionPlan() }
        let revision = view.members.compactMap { $0.status?.revision }.max() ?? 0
        do throws(BackupProblem) {
            return try await series.surplus(
                keeping: retention, beside: view.notes(revision: revision, keys: keys), places)
        } catch {
            return RetentionPlan(remarks: ["no old snapshot is deleted: \(error.message)"])
        }
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<Outputs> {
        if case .short(let free) = seen.room { throw refusal(of: seen.size, beside: free, seen) }
        var outputs = Outputs()
        outputs.path = "\(address)"
        if let saved = seen.saved { outputs.note(saved) }
        let first = seen.room.deletions(seen.retention)
        let early = Set(first.map(\.id))
        let later = Self.deletions(after: seen).filter { !early.contains($0.id) }
        let locked = seen.retention.files.count(where: \.isLocked)
        let notes: [StepNote] =
            locked == 0
            ? [] : ["object lock still protects \(HumanValue.count(locked, "older snapshot")), so they remain"]
        return Prediction(
            effects: first + (seen.saved == nil ? [saving(seen)] : []) + later, outputs: outputs,
            notes: notes + seen.room.notes(seen.retention) + format.notes(about: address))
    }

    private func saving(_ seen: Observation) -> Effect {
        let source = seen.sources[0].reference
        return Effect(
            Self.effectID, .file(path: "\(address)", source: source),
            after: "about \(seen.size)\(format.compress ? " before compression" : ""), from \(source)")
    }

    /// What is deleted once the new file exists.
    private static func deletions(after seen: Observation) -> [Effect] {
        seen.retention.files.filter { !$0.isLocked }.map { Effect(deleting: $0.address, bytes: $0.bytes) }
    }

    func act(
        _ seen: Observation, _ prediction: Prediction<Outputs>, through performer: Performer
    ) async throws(StepFailure) -> Outputs {
        var outputs = prediction.outputs
        var clearing = await BackupClearing(seen.retention, seen.places, performer)
        if seen.saved == nil {
            let (source, saved) = try await save(seen, &clearing, performer)
            outputs.note(saved)
            outputs.revisionAtLeast = source.status?.revision ?? 0
        }
        try await clearing.delete(Self.deletions(after: seen), isSaved: true)
        return outputs
    }

    /// Makes room, and writes the file.
    private func save(
        _ seen: Observation, _ clearing: inout BackupClearing, _ performer: Performer
    ) async throws(StepFailure) -> (MemberView, SavedSnapshot) {
        try await makeRoom(seen, &clearing, performer)
        do throws(StepFailure) {
            do throws(StepFailure) { return try await write(seen, performer) } catch {
                guard seen.places.wasFull, try await makeRoomAfterFailure(seen, &clearing, performer) else {
                    throw error
                }
                return try await writeIntoFreedSpace(seen, performer)
            }
        } catch {
            guard error.kind != .cancelled else { throw error }
            guard seen.places.wasFull else { throw await explained(error, seen, performer.reader) }
            throw await givingUp(after: error, seen, &clearing)
        }
    }

    func write(
        _ seen: Observation, _ performer: Performer
    ) async throws(StepFailure) -> (MemberView, SavedSnapshot) {
        let replaces = replaces(performer.reader)
        let revisions = seen.sources.compactMap { $0.status?.revision }
        return try await performer.perform(saving(seen), seen: revisions.min() ?? 0) { _ in
            try await download(to: address, in: seen.places, replaces: replaces, seen, performer)
        }
    }

    /// Receives the snapshot from the first member that sends it, in the form that the step's own file has.
    func download(
        to target: BackupAddress, in places: Places, replaces: Bool, _ seen: Observation, _ performer: Performer
    ) async throws(StepFailure) -> (MemberView, SavedSnapshot) {
        var encoding = format.encoding
        encoding.appendsNotes = BackupSeries(address) != nil && seen.places.path(of: address) != nil
        return try await SnapshotSources.askingEach(seen.sources, performer.note) { source, endpoint in
            var notes = seen.notes
            if BackupSeries(address) != nil { notes.requested = Timestamp.now().milliseconds }
            let download = SnapshotDownload(to: target, in: places, replaces: replaces, as: encoding, notes: notes)
            let saved = try await download.run(
                performer.reader.live, endpoint, source: "\(source.reference)", performer.progress)
            return (source, saved)
        }
    }

    private func explained(_ failure: StepFailure, _ seen: Observation, _ cluster: ClusterReader) async -> StepFailure {
        if failure.kind == .file { return await ifNameIsTaken(failure, seen.places, cluster) }
        let isServing = seen.sources.contains(where: \.isServing)
        return failure.code == .deadlineExceeded && !isServing ? .passwordNeedsQuorum(failure) : failure
    }

    private static let effectID = "snapshot"

    private func replaces(_ cluster: ClusterReader) -> Bool { overwrite || cluster.hasWritten(Self.effectID) }

    /// A saved file is not saved again, but surplus old files are still deleted.
    func settle(_ earlier: [EarlierIntent], _ cluster: ClusterReader) async throws(StepFailure) -> Settlement {
        let places = try await format.places(for: address, cluster)
        guard let saved = await savedBefore(cluster, places) else { return .lookAgain }
        let view = try await cluster.view()
        let keys = await permanentKeys(in: view, cluster)
        guard await outdated(view, keys, places).files.allSatisfy(\.isLocked) else { return .lookAgain }
        var outputs: [String: Value] = ["bytes": .size(ByteSize(saved.bytes))]
        if let digest = saved.digest { outputs["sha256"] = .string(digest) }
        let seen = earlier.first { $0.outcomes[Self.effectID] != nil }?.intent.seen
        if let seen { outputs["revision_at_least"] = .integer(seen) }
        return .made(outputs)
    }

    /// The file that was saved before the run was interrupted; nil if there is none. It was created only after its
    /// verification and did not exist before, but the digest of a plain file must still match.
    private func savedBefore(_ cluster: ClusterReader, _ places: Places) async -> SavedSnapshot? {
        guard !overwrite, cluster.wasBegun(Self.effectID) else { return nil }
        if let path = places.path(of: address), !format.compress, format.encryptFor.isEmpty {
            return await FileThread.shared.run { try? SavedSnapshot(path: path) }
        }
        return (try? await places.facts(of: address)).map { SavedSnapshot(bytes: $0.bytes, digest: nil) }
    }
}

extension ClusterView {
    /// What a snapshot of this cluster says about itself.
    fileprivate func notes(revision: Int64, keys: Int64?) -> BackupNotes {
        let marks = members.compactMap {
            BackupIdentity.mark(name: $0.name, peerURLs: $0.peerURLs, clientURLs: $0.clientURLs)
        }
        return BackupNotes(members: Set(members.map(\.id)), revision: revision, marks: Set(marks), permanentKeys: keys)
    }
}

extension StepFailure {
    fileprivate static func passwordNeedsQuorum(_ failure: StepFailure) -> StepFailure {
        var failure = failure
        failure.help =
            """
            a member without a quorum cannot accept password logins: log in with a client certificate, or stop the \
            member and copy member/snap/db from its data directory
            """
        return failure
    }
}

extension Snapshot.Outputs {
    fileprivate mutating func note(_ saved: SavedSnapshot) {
        bytes = ByteSize(saved.bytes)
        sha256 = saved.digest
    }
}
