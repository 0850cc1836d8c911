import BackupStorage
import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// `export`: writes keys with their values to a file.
struct Export: Action {
    static let name = "export"
    static let presentation = ActionPresentation(traits: [.usesObjectStorage])
    static let needs = ClusterNeed.keys
    static let summary = "Write keys and their values to a JSON or YAML file."
    static let discussion = """
        All keys are read at one revision. The file is a list of mappings with key and value. Text is written as \
        it is, other bytes as {base64: …}, so that import restores the same bytes. A key with a lease also has the \
        field lease, so that import does not make it permanent. The file is written completely or not at all, and \
        only its owner can read it. It does not contain the TTLs of leases, revisions, versions or the run lock. To \
        back up the whole cluster, use snapshot.

        Without encrypt-for, the step is refused by the same rules as a plain snapshot.
        """
    static let examples = [
        ActionExample(
            "Write the keys under a prefix to a file.",
            """
            - action: export
              with: {prefix: /config/, to: "backups/config-${{ run.stamp }}.json"}
            """)
    ]
    static let traits: Set<ActionTrait> = [.notRehearsed, .unconditional, .comparesMembers]
    static let changesCluster = false

    @ArgumentGroup var range: KeyRangeArgument
    @Argument(
        "The file to write, or s3://BUCKET/NAME; a missing directory is created.", isPath: true, mayBeObject: true)
    var to: String
    @Argument("The format of the file; json by default, yaml if the name ends in .yaml or .yml.") var format: Format?
    @Argument("The revision to read; the newest by default.", in: 1 ... .max)
    var revision: Int64?
    @Argument("Replace an existing file.") var overwrite = false
    @ArgumentGroup var storage: NewBackupArguments

    enum Format: String, PlaybookEnum {
        case json, yaml
    }

    struct Outputs: OutputSet {
        @Output("The file that was written.") var path: String?
        @Output("The number of keys in it.") var count: Int64?
        @Output("The revision that was read.") var revision: Int64?
    }

    var reads: [Subject] { [.keys(range.range.key, end: range.range.rangeEnd), .file(to)] }
    var secretReferences: [SecretReference] { storage.secretReferences }

    func validate() -> [FieldProblem] {
        guard !to.isEmpty else { return [FieldProblem("to", "the file name is empty", code: .invalidText)] }
        return address.problems("to") + storage.validate()
    }

    private var address: BackupAddress { BackupAddress(new: to) }

    /// The number of keys, and the revision to read them at.
    struct Observation: Sendable {
        var count: Int64
        var revision: Int64
        /// The first keys, without their values.
        var sample: [KeyValue] = []
        var encoding = BackupEncoding()
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        let rule = PlainFileRule(format: storage, address: address, isSnapshot: false, cluster: cluster)
        try rule.checkName()
        var request = GetRequest(range.range)
        request.keysOnly = true
        request.limit = 50
        request.revision = revision ?? 0
        let answer = try await cluster.get(request)
        var seen = Observation(
            count: answer.count - (try await locks(answer.header.revision, cluster)),
            revision: revision ?? answer.header.revision,
            sample: answer.keyValues)
        let stores = try await storage.stores(for: address, cluster)
        do throws(BackupProblem) { try await stores.check(address, replacing: replaces(cluster)) } catch {
            throw StepFailure(error)
        }
        seen.encoding = try await rule.encoding(replacing: overwrite, stores)
        seen.encoding.label = "export"
        return seen
    }

    private func replaces(_ cluster: ClusterReader) -> Bool { overwrite || cluster.hasWritten("export") }

    /// How many of the keys are run locks, 0 or 1. An imported lock would never be released.
    private func locks(_ newest: Int64, _ cluster: ClusterReader) async throws(StepFailure) -> Int64 {
        guard let lock = cluster.lockKey, KeyRange.key(lock).overlaps(range.range) else { return 0 }
        var request = GetRequest(.key(lock))
        request.countOnly = true
        request.revision = revision ?? newest
        return try await cluster.get(request).count
    }

    func predict(_ seen: Observation) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.path = "\(address)"
        let effect = Effect("export", .file(path: "\(address)", source: nil), after: KeyWords.count(seen.count))
        let isMisnamed = [".csv", ".tsv", ".env", ".properties"].contains(where: to.hasSuffix)
        let notes = isMisnamed ? ["\(to) is written as \(form.rawValue.uppercased()), regardless of its extension"] : []
        return Prediction(effects: [effect], outputs: outputs, notes: notes.asNotes + storage.notes(about: address))
    }

    func act(
        _ seen: Observation, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        guard let effect = prediction.effects.first else { return prediction.outputs }
        var outputs = prediction.outputs
        outputs.revision = seen.revision
        outputs.count = try await executor.perform(effect, seen: seen.revision) { _ in try await write(seen, executor)
        }
        return outputs
    }

    /// The file is created atomically and did not exist before.
    func settle(_ earlier: [EarlierIntent], _ cluster: ClusterReader) async throws(StepFailure) -> Settlement {
        guard !overwrite, let last = earlier.last, last.isOpen || last.isMade else { return .lookAgain }
        guard case .file = BackupAddress(to), storage.encryptFor.isEmpty, !storage.compress else { return .lookAgain }
        let count = await FileThread.shared.run { [to] () -> Int64? in
            var file = KeyFileReader(path: to)
            var count = Int64(0)
            do { while let pairs = try file.next() { count += Int64(pairs.count) } } catch { return nil }
            return count
        }
        guard let count else { return .lookAgain }
        var outputs: [String: Value] = ["count": .integer(count)]
        if let seen = last.intent.seen { outputs["revision"] = .integer(seen) }
        return .made(outputs)
    }

    private func write(_ seen: Observation, _ executor: ChangeExecutor) async throws(StepFailure) -> Int64 {
        let stores = try await storage.stores(for: address, executor.reader)
        return try await stores.write(address, replacing: replaces(executor.reader), as: seen.encoding) {
            file async throws(StepFailure) in
            do { return try await write(seen, to: KeyFileWriter(file, isYAML: form == .yaml), executor) } catch {
                throw StepFailure(changing: error)
            }
        }.value
    }

    private func write(_ seen: Observation, to file: KeyFileWriter, _ executor: ChangeExecutor) async throws -> Int64 {
        var file = file
        var pages = RangeReader(range.range, revision: seen.revision)
        pages.prepare(for: seen.sample)
        var next = try await pages.first(executor.reader)
        let lockKey = executor.reader.lockKey
        while let (page, rest) = next {
            // The cluster reads the next page while this one is written.
            let reading: @Sendable () async -> Result<(pairs: [KeyValue], rest: RangeReader)?, StepFailure> = {
                do throws(StepFailure) { return .success(try await rest.first(executor.reader)) } catch {
                    return .failure(error)
                }
            }
            next = try await alongside(reading) { following in
                try await file.write(page.lazy.filter { $0.key != lockKey }.map { KeyFile.Pair($0) })
                executor.progress(.init(what: "keys", done: file.count, total: seen.count, isBytes: false))
                return try await following.value().get()
            }
        }
        try await file.finish()
        return file.count
    }

    private var form: Format { format ?? (KeyFileWriter.isYAML(to) ? .yaml : .json) }
}
