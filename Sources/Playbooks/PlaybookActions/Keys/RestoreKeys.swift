import BackupPlaces
import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSnapshot
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// `restore-keys`: writes keys as they were in a snapshot, or at an earlier revision.
struct RestoreKeys: Action, ReadsFiles {
    static let name = "restore-keys"
    static let presentation = ActionPresentation(traits: [.usesObjectStorage])
    static let needs = ClusterNeed.keys
    static let otherNames = ["undelete", "recover"]
    static let summary = "Restore keys from a snapshot, or from an earlier revision of the cluster."
    static let discussion = """
        Without from, the keys are read from the cluster's own history, which goes back to the last compaction. A key that \
        exists with another value is kept, unless existing: overwrite is set. All other keys of the cluster stay unchanged.

        The keys are written without a lease. With leases: true, each key gets its original lease. If that lease has \
        ended, a new lease with the same id and time to live is granted, which expires unless a client keeps it alive. \
        With living-leases: true, a key gets its original lease only if that lease has not ended.

        Kubernetes objects are copied unchanged. An object is skipped if Kubernetes would delete it again, because it \
        was being deleted or its owner is gone. A Service is skipped if another Service now uses its cluster IP or \
        node port. The plan names these objects.

        The keys are written in transactions as with import. If a run is interrupted, run the step again to complete it. The \
        command etcd-playbook undelete lists what was deleted, and runs this action.
        """
    static let examples = [
        ActionExample(
            "Restore the keys of a prefix that are missing.",
            """
            - action: restore-keys
              with: {from: backups/etcd.db, prefix: /config/}
            """),
        ActionExample(
            "Replace a key by the value that it had at a revision.",
            """
            - action: restore-keys
              with: {revision: 1000, key: /config/mode, existing: overwrite}
            """),
    ]

    @Argument(
        "The snapshot, a directory with snapshots, or a continuous backup, also s3://BUCKET/NAME; the "
            + "cluster's own history by default.",
        isPath: true, mayBeObject: true)
    var from: String?
    @Argument("The revision to restore from, in the cluster's history or in a continuous backup.", in: 1...Int64.max)
    var revision: Int64?
    @Argument("For a continuous backup: the time to restore, such as 2026-12-24T02:15:00Z; the latest by default.")
    var at: String?
    @Argument("The key to restore.") var key: KeyArgument<ByteText>?
    @Argument("Restore all keys that start with this.") var prefix: KeyArgument<ByteText>?
    @Argument("The keys to restore.") var keys: [ByteText] = []
    @Argument("Keys under the prefix that should not be restored.") var except: [ByteText] = []
    @Argument("More keys, from other revisions or backups. All are checked and written together.") var also:
        [EarlierKeys] = []
    @Argument("What to do with a key that exists with another value.") var existing = ExistingKeys.keep
    @Argument("Attach each key to its original lease, or to a new lease with the same TTL.") var leases = false
    @Argument("Attach each key to its original lease if that lease still exists, or else to its current one.")
    var livingLeases = false
    @ArgumentGroup var place: OldBackupArguments

    static let constraints: [FieldConstraint] = [
        .exactlyOne(["key", "prefix", "keys"]), .excludes("at", ["revision"]), .requires("at", ["from"]),
        .requires("except", ["prefix"]),
    ]

    typealias Outputs = WrittenKeys

    static let traits: Set<ActionTrait> = [.comparesBeforeWriting, .comparesMembers]
    var reads: [Subject] {
        [.keys([], end: [0]), .leases] + ([from] + also.map(\.from)).compactMap { $0.map(Subject.file) }
    }
    var secretReferences: [SecretReference] { place.secretReferences }
    var sourceFiles: [String] { ([from] + also.map(\.from)).compactMap(\.self) }

    func content(of file: String, _ cluster: ClusterReader) async throws(StepFailure) -> String {
        let revision = file == from ? revision : also.first { $0.from == file }?.revision
        return try await place.content(of: file, at: Moment(at: file == from ? at : nil, revision: revision), cluster)
    }

    func validate() -> [FieldProblem] {
        if from == nil, revision == nil {
            let help = "set revision, or pass a backup with from"
            return [FieldProblem("revision", with: ["from"], "revision is missing", help: help)]
        }
        if from?.isEmpty == true { return [FieldProblem("from", "the file name is empty", code: .invalidText)] }
        if let at, Timestamp(reading: at) == nil {
            return [FieldProblem("at", "\"\(at)\" is not a time", help: Timestamp.form, code: .invalidText)]
        }
        if key?.isEmpty == true || keys.contains(where: \.bytes.isEmpty) {
            return [FieldProblem(key == nil ? "keys" : "key", "the key must not be empty")]
        }
        if let problem = prefix?.reducedToSlash("prefix") { return [problem] }
        return [prefix?.emptied("prefix", everything: "prefix: \"\""), prefix?.shortened("prefix")].compactMap(\.self)
    }

    struct Observation: Sendable {
        var pairs: PairWriter.Observation
        var writer: PairWriter
        /// The leases to grant.
        var missingLeases: [DatabaseLease] = []
        /// How many of the keys to write get their lease back.
        var withLease = 0
        /// The keys to write that had a lease, and get none.
        var permanent: [[UInt8]] = []
        var notes: [StepNote] = []
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        var old = try await earlierKeys(cluster)
        guard old.keys.count > 0 else { throw .noSuchKey(source) }
        try old.keys.remove(Set(except.map(\.bytes)))
        let attached = try await leasesToAttach(old.keys, cluster)
        var seen = try await compare(old.keys, attached, cluster)
        var objects = RestoredObjects()
        if let writes = seen.pairs.writes {
            objects.add(writes.lazy.map(\.pair))
        } else {
            try await old.keys.eachPart { objects.add($0) }
        }
        try await objects.check(cluster)
        if !objects.refused.isEmpty {
            guard seen.pairs.summary.count > 1 else { throw objects.refusal }
            try old.keys.remove(Set(objects.refused.map(\.key)))
            seen = try await compare(old.keys, attached, cluster)
        }
        seen.notes = old.notes + objects.notes
        let had = Set(old.keys.leases.map(\.key))
        let leased = seen.pairs.writes.map { $0.map(\.pair.key).filter(had.contains) } ?? old.keys.leases.map(\.key)
        let written = leased.compactMap { attached[$0] }
        seen.withLease = written.count
        seen.permanent = leased.filter { attached[$0] == nil }
        if leases { seen.missingLeases = try await missing(Set(written), old.leases, cluster) }
        return seen
    }

    /// The lease with which each key is written. A key that gets none is left out.
    private func leasesToAttach(
        _ keys: ExtractedKeys, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [[UInt8]: Int64] {
        guard leases || livingLeases else { return [:] }
        let had = Dictionary(keys.leases.map { ($0.key, $0.id) }) { $1 }
        if leases { return had }
        let ids = Array(Set(had.values))
        let found = try await concurrently(ids, atMost: 32) { id async throws(StepFailure) -> Int64? in
            do throws(StepFailure) { return try await cluster.hasLease(id) ? id : nil } catch {
                // A user who may not read the lease can still restore the key.
                guard error.kind == .denied else { throw error }
                return nil
            }
        }
        let living = Set(found.compactMap(\.self))
        var attached = had.filter { living.contains($0.value) }
        guard existing == .overwrite else { return attached }
        // A heartbeat whose owner has a new lease by now must still end with that owner.
        let others = had.keys.filter { attached[$0] == nil }
        for start in stride(from: 0, to: others.count, by: 100) {
            let current = try await cluster.pairs(of: Array(others[start...].prefix(100)))
            for case let pair? in current where pair.lease != 0 { attached[pair.key] = pair.lease }
        }
        return attached
    }

    private func compare(
        _ keys: ExtractedKeys, _ attached: [[UInt8]: Int64], _ cluster: ClusterReader
    ) async throws(StepFailure) -> Observation {
        var writer = PairWriter(source: source, existing: existing, batch: 127) { _, take throws(StepFailure) in
            try await keys.eachPart(take)
            return PairWriter.Whole(digest: ValueDigest { keys.digest })
        }
        writer.lease = { attached[$0] ?? 0 }
        return Observation(pairs: try await writer.observe(cluster), writer: writer)
    }

    /// The leases that have ended, with their times to live.
    private func missing(
        _ ids: Set<Int64>, _ known: [DatabaseLease], _ cluster: ClusterReader
    ) async throws(StepFailure) -> [DatabaseLease] {
        guard ids.count <= Self.mostLeases else { throw .tooManyLeases(ids.count) }
        var missing: [DatabaseLease] = []
        for id in ids.sorted() where try await !cluster.hasLease(id) {
            guard let lease = known.first(where: { $0.id == id }) else { throw .unknownTime(LeaseID(id), source) }
            missing.append(lease)
        }
        return missing
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<WrittenKeys> {
        var prediction = try seen.writer.predict(seen.pairs)
        prediction.notes += seen.notes
        guard !prediction.effects.isEmpty else { return prediction }
        let grants = seen.missingLeases.map { lease in
            Effect(Self.grant(lease), .lease(LeaseID(lease.id).text), after: "\(lease.timeToLive)s to live")
        }
        prediction.effects = grants + prediction.effects
        for lease in seen.missingLeases { prediction.edits.add(.grant(lease: lease.id, seconds: lease.timeToLive)) }
        if seen.withLease > 0 {
            let fate = leases ? "had a lease, which is restored too" : "will expire with a lease that still exists"
            prediction.notes.append("\(KeyWords.count(Int64(seen.withLease))) \(fate)")
        }
        if !seen.permanent.isEmpty { prediction.notes.append(note(onPermanent: seen.permanent)) }
        return prediction
    }

    private func note(onPermanent keys: [[UInt8]]) -> StepNote {
        let count = KeyWords.count(Int64(keys.count))
        guard livingLeases else { return "\(count) had a lease, which is not restored" }
        return StepNote.warning(
            "\(count) had a lease that was not found, and will never expire: \(Self.names(of: keys))"
        )
        .raising(.restoreIncomplete, help: Self.helpWithPermanentKeys)
    }

    private static func names(of keys: [[UInt8]]) -> String {
        let names = keys.prefix(mostNames).map { "\(KeyText($0))" }
        return HumanValue.list(names + (keys.count > names.count ? ["\(keys.count - names.count) more"] : []))
    }

    func possibleEffects(_ seen: Observation, after earlier: EarlierSteps) -> [Effect] {
        earlier.leaveKeysUnknown ? seen.pairs.possibleWrites : []
    }

    func act(
        _ seen: Observation, _ prediction: Prediction<WrittenKeys>, through performer: Performer
    ) async throws(StepFailure) -> WrittenKeys {
        for lease in seen.missingLeases {
            guard let effect = prediction.effects.first(where: { $0.id == Self.grant(lease) }) else { continue }
            _ = try await performer.perform(effect) { client in
                try await client.grant(LeaseID(lease.id), seconds: lease.timeToLive)
            }
        }
        do throws(StepFailure) { return try await seen.writer.act(seen.pairs, prediction, through: performer) } catch {
            guard livingLeases, !leases, seen.withLease > 0 else { throw error }
            if error.code == .leaseNotFound { throw .changedMeanwhile("the lease of a key") }
            guard error.kind == .denied else { throw error }
            try await writeRestWithoutLeases(seen.writer, through: performer)
            return prediction.outputs
        }
    }

    /// etcd lets a user attach a key to a lease only if that user may write all other keys of the lease.
    private func writeRestWithoutLeases(_ leasing: PairWriter, through performer: Performer) async throws(StepFailure) {
        var writer = leasing
        writer.lease = { _ in 0 }
        let rest = try await writer.observe(performer.reader)
        _ = try await writer.act(rest, writer.predict(rest), through: performer)
        let permanent = rest.writes.map { Self.names(of: $0.map(\.pair.key).filter { leasing.lease($0) != 0 }) }
        performer.add(
            StepNote.warning(
                "this user may not use a lease that has keys outside its permissions, so these keys "
                    + "have no lease after all, and will never expire: \(permanent ?? "all that were still missing")"
            ).raising(.restoreIncomplete, help: Self.helpWithPermanentKeys))
    }

    private static let helpWithPermanentKeys = "delete these keys, unless their clients write them again with a lease"

    /// Compares the written keys with their digests, so that the source need not be read again.
    func verify(
        _ prediction: Prediction<WrittenKeys>, _ outputs: WrittenKeys, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        let written = prediction.effects.compactMap { effect -> (key: [UInt8], digest: String)? in
            guard case .key(let key) = effect.change, let value = effect.value else { return nil }
            return (key.bytes, value.text)
        }
        var left: Int64 = 0
        for start in stride(from: 0, to: written.count, by: 100) {
            let some = written[start..<min(start + 100, written.count)]
            let found = try await cluster.pairs(of: some.map(\.key))
            left += Int64(zip(some, found).count { $0.digest != $1.map { ValueDigest(of: $0.value).text } })
        }
        return left == 0 ? [] : ["\(KeyWords.count(left)) no longer has the restored value"]
    }

    // MARK: Reading

    private var source: String { from ?? "revision \(revision ?? 0)" }

    /// Keys as they were, and the leases that are known from then.
    private struct Past {
        var keys: ExtractedKeys
        var leases: [DatabaseLease] = []
        var notes: [StepNote] = []
    }

    private func earlierKeys(_ cluster: ClusterReader) async throws(StepFailure) -> Past {
        let selection: KeySelection =
            prefix.map { .prefix($0.bytes) } ?? .keys(key.map { [$0.bytes] } ?? keys.map(\.bytes))
        var past = try await read(selection, from: from, at: at, revision, cluster)
        for other in also {
            let more = try await read(
                .keys(other.keys.map(\.bytes)), from: other.from, at: nil, other.revision, cluster)
            do throws(FileProblem) { try past.keys.add(more.keys) } catch { throw StepFailure(error) }
            past.leases += more.leases
            past.notes += more.notes
        }
        return past
    }

    private func read(
        _ selection: KeySelection, from: String?, at time: String?, _ revision: Int64?, _ cluster: ClusterReader
    ) async throws(StepFailure) -> Past {
        guard let from else { return Past(keys: try await history(of: selection, at: revision ?? 0, cluster)) }
        let backup = try await place.open(from, at: Moment(at: time, revision: revision), cluster)
        try await backup.expectOwnChoice(cluster)
        do throws(BackupProblem) {
            let keys = try await ExtractedKeys(selection, of: backup)
            let leases = try await backup.read { database throws(SnapshotError) in try database.leases() }
            // A revision that is named needs no words.
            let notes = backup.notes.dropFirst(revision == nil ? 0 : 1) + backup.notesOnPredecessors
            return Past(keys: keys, leases: leases, notes: Array(notes))
        } catch {
            var failure = StepFailure(error)
            if error.kind == .database(.damaged) {
                failure.help =
                    "use another backup; etcd-playbook snapshot export can read the intact part of this backup"
            }
            throw failure
        }
    }

    private func history(of selection: KeySelection, at revision: Int64, _ cluster: ClusterReader)
        async throws(StepFailure) -> ExtractedKeys
    {
        let ranges = if case .keys(let keys) = selection { keys.map { KeyRange.key($0) } } else { [selection.range] }
        do throws(StepFailure) {
            var keys = try await ExtractedKeys(
                ranges.map { KeySource(RangeReader($0, revision: revision), of: cluster) })
            if let lock = cluster.lockKey { try keys.remove([lock]) }
            return keys
        } catch {
            throw error.code == .compacted ? .compacted(revision) : error
        }
    }

    private static func grant(_ lease: DatabaseLease) -> String { "grant:\(LeaseID(lease.id).text)" }
    private static let mostLeases = 1_000
    private static let mostNames = 50
}

/// An item of `also`.
struct EarlierKeys: ArgumentSet {
    @Argument("The backup to read; the cluster's own history by default.", isPath: true, mayBeObject: true) var from:
        String?
    @Argument("The state after this revision.", in: 1...Int64.max) var revision: Int64?
    @Argument("The keys to restore.") var keys: [ByteText]

    func validate() -> [FieldProblem] {
        if keys.contains(where: \.bytes.isEmpty) { return [FieldProblem("keys", "the key must not be empty")] }
        guard from == nil, revision == nil else { return [] }
        return [FieldProblem("revision", "revision is missing", help: "set revision, or pass a backup with from")]
    }
}

extension StepFailure {
    fileprivate static func noSuchKey(_ source: String) -> StepFailure {
        StepFailure(
            .failed, "\(source) has no such key", help: "check the key, or use an earlier backup or revision")
    }

    fileprivate static func compacted(_ revision: Int64) -> StepFailure {
        StepFailure(
            .failed, "the cluster no longer has revision \(revision): it was compacted",
            help: "pass a backup with from")
    }

    fileprivate static func tooManyLeases(_ count: Int) -> StepFailure {
        StepFailure(
            .refused, "the keys had \(count) leases, but one step can grant at most 1000",
            help: "choose fewer keys"
        ).offering(.init(["leases": "false"], to: "restore the keys without leases, so that they never expire"))
    }

    fileprivate static func unknownTime(_ lease: LeaseID, _ source: String) -> StepFailure {
        StepFailure(
            .failed,
            """
            the time to live of lease \(lease.text) is unknown: the lease has ended, and \(source) does not \
            contain the lease
            """,
            help: "use a snapshot that was taken while the lease existed, or restore the keys without leases")
    }
}
