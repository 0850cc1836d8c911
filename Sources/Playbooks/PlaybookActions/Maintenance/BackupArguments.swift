import BackupStorage
import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdSnapshot
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// How many of the earlier backups remain.
struct RetentionArguments: ArgumentSet {
    @Argument(
        "The number of snapshots to keep, including the new snapshot. To keep one snapshot per day, use keep-daily.",
        in: 1...10_000)
    var keep: Int64?
    @Argument("The number of days for which the last snapshot of each is kept; 0 for none.", in: 0...10_000)
    var keepDaily: Int64?
    @Argument("The number of weeks for which the last snapshot of each is kept; 0 for none.", in: 0...10_000)
    var keepWeekly: Int64?
    @Argument("The number of months for which the last snapshot of each is kept; 0 for none.", in: 0...10_000)
    var keepMonthly: Int64?
    @Argument("The number of years for which the last snapshot of each is kept; 0 for none.", in: 0...10_000)
    var keepYearly: Int64?
    @Argument("Keep the last snapshot before a mass deletion of keys. Turn this off for a cluster that holds a queue.")
    var detectMassDeletion = true

    private var all: [(name: String, count: Int64?)] {
        [
            ("keep", keep), ("keep-daily", keepDaily), ("keep-weekly", keepWeekly), ("keep-monthly", keepMonthly),
            ("keep-yearly", keepYearly),
        ]
    }

    /// The names of the arguments that ask for retention.
    var given: [String] { all.filter { $0.count ?? 0 > 0 }.map(\.name) }

    /// Nil if every backup remains.
    var retention: Retention? {
        guard !given.isEmpty else { return nil }
        let counts = all.map { Int(clamping: $0.count ?? 0) }
        var retention = Retention(
            newest: max(counts[0], 1), daily: counts[1], weekly: counts[2], monthly: counts[3], yearly: counts[4])
        retention.detectsMassDeletions = detectMassDeletion
        return retention
    }
}

/// What the actions that write a backup have in common.
struct NewBackupArguments: ArgumentSet {
    @Argument("Compress the file with zstd.") var compress = false
    @Argument("Encrypt the file for these age public keys, as in age1…; only their owners can read it.")
    var encryptFor: [String] = []
    @Argument("The object storage settings. By default, they come from the AWS_… environment variables and ~/.aws.")
    var s3: StoreSettings?

    func validate() -> [FieldProblem] {
        encryptFor.compactMap(AgeRecipient.problem).map {
            FieldProblem("encrypt-for", $0.message, help: $0.help, code: .invalidText)
        }
    }

    /// Refuses a plain file where the operator expects an encrypted one.
    ///
    /// - Parameter previous: the newest backup, if it is encrypted.
    func expectEncryption(of address: BackupAddress, after previous: BackupAddress? = nil) throws(StepFailure) {
        guard encryptFor.isEmpty else { return }
        let advice =
            "set encrypt-for, or the input encrypt_for of a built-in playbook, to an age public key. "
            + "To stop encrypting on purpose"
        if let objection = address.objectionToPlainFile {
            throw StepFailure(.refused, objection, help: "\(advice), choose a name without that ending")
        }
        guard let previous else { return }
        throw StepFailure(
            .refused, "the snapshot would not be encrypted, although this cluster's newest backup, \(previous), is",
            help: "\(advice), write to another directory, or move the encrypted backups out of this one")
    }

    /// What a report says about the name of the new file.
    func notes(about address: BackupAddress) -> [StepNote] {
        let looksCompressed = [".zst", ".zst.age", ".gz", ".gz.age"].contains(where: address.name.hasSuffix)
        return [
            address.warningIfLocal.map { StepNote.warning($0) },
            looksCompressed && !compress
                ? "\(address) is not compressed, despite its name; to compress it with zstd, set compress" : nil,
        ].compactMap { $0 }
    }

    var secretReferences: [SecretReference] { s3?.secretReferences ?? [] }

    var encoding: BackupEncoding {
        BackupEncoding(compresses: compress, recipients: encryptFor.compactMap { AgeRecipient($0) })
    }

    func stores(for address: BackupAddress, _ cluster: ClusterReader) async throws(StepFailure) -> BackupStores {
        try await StoreSettings.stores(s3, for: address, cluster)
    }
}

/// What the actions that read a backup have in common.
struct OldBackupArguments: ArgumentSet {
    @Argument("The secret key for an encrypted file, as age-keygen writes it.") var decryptWith: SecretReference?
    @Argument("The object storage settings. By default, they come from the AWS_… environment variables and ~/.aws.")
    var s3: StoreSettings?

    var secretReferences: [SecretReference] { [decryptWith].compactMap(\.self) + (s3?.secretReferences ?? []) }

    /// Opens a backup. An ambiguous choice is refused.
    ///
    /// - Parameters:
    ///   - moment: the state of a followed cluster to read.
    ///   - preferring: finds the cluster whose backups come first in a directory.
    func open(
        _ name: String, at moment: Moment?, _ cluster: ClusterReader,
        preferring: () async -> ConnectedCluster? = { nil }
    ) async throws(StepFailure) -> OpenedBackup {
        let source = BackupSource(name, at: moment, try await reader(of: name, cluster))
        let backup = try await StepFailure.wrapping { () async throws(BackupProblem) in
            try await OpenedBackup.open(source, preferring: preferring)
        }
        guard let choice = backup.choice, let doubt = choice.doubts.first else { return backup }
        guard doubt.candidates.isEmpty else {
            let ways = doubt.candidates.map { cluster.written([("from", $0)]) }.joined(separator: " or ")
            throw StepFailure(.refused, doubt.text, help: "choose the cluster whose keys you want: set \(ways)")
        }
        let arguments = [("from", choice.path)] + (choice.moment.map { [("revision", "\($0.revision)")] } ?? [])
        let removal = moment?.isTime == true ? "remove the argument at, and " : ""
        throw StepFailure(
            .refused, doubt.text, help: "to use \(choice.record.words), \(removal)set \(cluster.written(arguments))")
    }

    /// What a backup on this host has, in words.
    func content(of name: String, at moment: Moment?, _ cluster: ClusterReader) async throws(StepFailure) -> String {
        let backup = try await open(name, at: moment, cluster)
        let summary = try await StepFailure.wrapping { () async throws(BackupProblem) in
            try await backup.read { database throws(SnapshotError) in try database.summarize() }
        }
        return "\(HumanValue.count(summary.keys, "key")) at revision \(summary.revision)"
    }

    /// The public keys of the secret keys with which a backup is read.
    func recipients(of name: String, _ cluster: ClusterReader) async throws(StepFailure) -> [String] {
        try await reader(of: name, cluster).identities.map(\.recipient)
    }

    private func reader(of name: String, _ cluster: ClusterReader) async throws(StepFailure) -> BackupReader {
        let stores = try await StoreSettings.stores(s3, for: BackupAddress(name), cluster)
        guard let decryptWith else { return BackupReader(stores) }
        let keys = try await cluster.secret(decryptWith).reveal()
        let path: String? = if case .file(let path) = decryptWith { path } else { nil }
        do throws(BackupProblem) {
            return try BackupReader(stores, keyFile: keys, name: "\(decryptWith)", path: path)
        } catch { throw StepFailure(error) }
    }

    /// The files of keys at some addresses; a later one decides the value of a key.
    func keys(in names: [String], adding prefix: ByteText?, _ cluster: ClusterReader) async throws(StepFailure)
        -> KeyFileSource
    {
        var layers: [KeyFileSource] = []
        for name in names {
            var layer = try await KeyFileSource(name, try await reader(of: name, cluster))
            layer.declaredSecrets = cluster.declaredSecrets
            layers.append(layer)
        }
        var source =
            layers.count == 1
            ? layers[0] : try await KeyFileSource(layers: layers, name: names.joined(separator: " + "))
        source.addedPrefix = prefix?.bytes ?? []
        return source
    }
}

extension OpenedBackup {
    /// The entries of a step that restores this backup, which name the last backups of the clusters before it.
    var notesOnPredecessors: [StepNote] { (choice?.predecessors ?? []).map(StepNote.init) }

    /// What a report says about the choice of this backup. A run that reuses its plan does not open the backup again,
    /// so the warnings must be among these notes.
    var notes: [StepNote] {
        guard let choice else { return [] }
        let source = "uses \(choice.path)" + (choice.revision.map { ", revision \($0)" } ?? "") + ", of \(choice.time)"
        return ([source] + (choice.moment?.notes ?? [])).asNotes + choice.gaps.map(StepNote.warning)
            + [choice.successor].compactMap(\.self).map(StepNote.init)
    }
}

extension Moment {
    /// The moment that the arguments `at` and `revision` name; nil if they name none.
    init?(at time: String?, revision: Int64?) {
        guard let moment = revision.map(Self.revision) ?? time.flatMap(Timestamp.init(reading:)).map(Self.time) else {
            return nil
        }
        self = moment
    }
}

extension BackupAddress {
    /// What is wrong with the argument `name`, which has this address.
    func problems(_ name: String) -> [FieldProblem] {
        problem.map { [FieldProblem(name, $0, code: .invalidText)] } ?? []
    }
}
