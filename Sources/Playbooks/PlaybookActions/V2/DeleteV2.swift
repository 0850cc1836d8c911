import ClusterReading
import EtcdClient
import EtcdV2Client
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `delete-v2`: deletes keys of the v2 API that were migrated.
struct DeleteV2: Action {
    static let name = "delete-v2"
    static let summary = "Delete the keys of the v2 API that migrate-v2 has copied to v3."
    static let discussion = """
        The step fails and deletes nothing if a v2 key is not in v3 yet. A v2 key whose v3 key has another value is \
        deleted only if it was copied, and another client changed the copy later, or with even-if-different. \
        Each deletion checks that the v2 key has not changed in the meantime. A deletion is irreversible, because a \
        snapshot does not contain v2 keys.

        Directories are deleted if they are empty. If one is not, it has hidden keys, whose names start with _: \
        copy them with migrate-v2 and hidden, then name them here, too. Afterwards, the marks of migrate-v2 are \
        deleted. v3 keys stay unchanged.

        etcd 3.6 does not start if a member has users or roles of v2. access: true deletes them after the keys, \
        unless directories are left. It cannot be combined with path.
        """
    static let examples = [
        ActionExample(
            "Delete all v2 keys that were copied.",
            """
            - action: delete-v2
            """)
    ]
    static let traits: Set<ActionTrait> = [.canDestroy]

    @ArgumentGroup var scope: V2Scope
    @Argument("Delete v2 keys whose v3 key has another value and is not a copy, too.") var evenIfDifferent = false

    @Argument("Delete all users and roles of v2, too, and disable its authentication.") var access = false

    struct Outputs: OutputSet {
        @Output("The number of v2 keys deleted; in a resumed run, since it was resumed.") var deleted: Int64?
        @Output("The number of directories that are left because they have hidden keys, or were written again.")
        var directoriesLeft: Int64?
    }

    struct Observation: Sendable {
        var contents: V2Contents
        var pairs: [MigrationPair]
        var marks: Int
        /// The users and roles to delete; nil for none.
        var access: V2Access?
        var keys = ChangedKeys()
    }

    func validate() -> [FieldProblem] {
        if let problem = scope.widenedDeletion { return [problem] }
        // Without users, everyone could read and change the keys outside of the path.
        guard access, scope.path.value != "/" else { return [] }
        return [
            FieldProblem(
                "access",
                """
                the argument access deletes all users and roles, but path \(scope.path.value) selects only some of \
                the keys
                """,
                help: "omit path to delete everything, or omit access")
        ]
    }

    var reads: [Subject] { [.keys([], end: [0]), .v2Data] }
    var secretReferences: [SecretReference] { scope.secretReferences }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        try await V2Source.reading(scope, cluster) { source throws(StepFailure) in
            let contents = try await source.contents()
            let marks = try await MigrationState.marked(cluster).count { scope.shows($0) }
            let access = access ? try await source.access() : nil
            var seen = Observation(
                contents: contents, pairs: try await MigrationState.pairs(contents.keys, scope, cluster), marks: marks,
                access: access.flatMap { $0.isLeft ? $0 : nil })
            seen.keys = cluster.changedKeys
            for key in contents.keys { seen.keys.add(Array(key.path.utf8), value: key.value, found: nil) }
            // v2 has no history, so a saved plan is bound to the values that are deleted. They are not new ones.
            seen.keys.largestValue = 0
            for index in seen.keys.entries.indices { seen.keys.entries[index].shown = (nil, nil) }
            return seen
        }
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<Outputs> {
        let left = seen.pairs.filter { $0.step == .write || ($0.step == .conflict && !evenIfDifferent) }
        if let first = left.first { throw .notCopied(first, left.count) }
        var prediction = Prediction<Outputs>()
        let keys = seen.contents.keys.count
        let directories = seen.contents.directories.count
        if keys + directories > 0 {
            let words =
                "\(KeyWords.count(Int64(keys))), \(directories == 1 ? "1 directory" : "\(directories) directories")"
            prediction.effects.append(
                Effect(
                    Self.deletion, .v2Data(path: scope.path.value), before: words,
                    contents: .init(keys: keys > 0 ? seen.keys : nil, counts: [Int64(keys), Int64(directories)])))
        }
        if let access = seen.access {
            prediction.effects.append(
                Effect(
                    Self.access, .v2Data(path: nil), before: access.words,
                    contents: .init(
                        terms: ["users=\(access.users.count)", "roles=\(access.roles.count)"],
                        facts: ["\(access.users.count)", "\(access.roles.count)"])))
        }
        if seen.marks > 0 {
            let own = KeyText(Array((MigrationMark.prefix + "/").utf8))
            prediction.effects.append(
                Effect(
                    "marks", .keys(own, end: own.prefixEnd),
                    before: seen.marks == 1 ? "the mark of 1 copy" : "the marks of \(seen.marks) copies",
                    contents: .init(counts: [Int64(seen.marks)])))
        }
        prediction.source = seen.contents.digest
        prediction.outputs.deleted = Int64(keys)
        if directories == 0 { prediction.outputs.directoriesLeft = 0 }
        return prediction
    }

    func act(
        _ seen: Observation, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        var outputs = prediction.outputs
        let login = try await V2Source.login(scope, executor.reader)
        for effect in prediction.effects {
            switch effect.id {
            case Self.deletion:
                outputs.directoriesLeft = try await executor.perform(effect) { client in
                    try await client.withV2(credentials: login) { v2 in
                        try await v2.delete(seen.contents.keys, progress: executor.progress)
                        return try await v2.delete(directories: seen.contents.directories)
                    }
                }
            // Without users, everyone could read the hidden keys that are left.
            case Self.access where outputs.directoriesLeft ?? 0 == 0:
                try await executor.perform(effect) { client in
                    try await client.withV2(credentials: login) { try await seen.access?.delete($0) }
                }
            case Self.access: break
            default: try await deleteMarks(effect, executor)
            }
        }
        if let left = outputs.directoriesLeft, left > 0 {
            executor.note(
                "\(left == 1 ? "1 directory is" : "\(left) directories are") not empty: look for hidden keys there")
        }
        return outputs
    }

    private static let deletion = "delete"
    private static let access = "access"

    /// Deletes the marks of the scope.
    private func deleteMarks(_ effect: Effect, _ executor: ChangeExecutor) async throws(StepFailure) {
        let paths = try await MigrationState.marked(executor.reader).filter { scope.shows($0) }
        for start in stride(from: 0, to: paths.count, by: 120) {
            let keys = paths[start..<min(start + 120, paths.count)].map { MigrationMark.key(of: $0) }
            try await executor.perform(effect) { client in
                _ = try await client.txn(Txn(then: keys.map { .delete(DeleteRequest(.key($0))) }))
            }
        }
    }

    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty else { return [] }
        let keys = try await V2Source.reading(scope, cluster) { source throws(StepFailure) in
            try await source.contents().keys
        }
        guard let first = keys.first else { return [] }
        return [
            """
            v2 has \(KeyWords.count(Int64(keys.count))) again, for example \(first.path); move the clients that write \
            to v2 to the v3 API
            """
        ]
    }
}

extension StepFailure {
    fileprivate static func notCopied(_ first: MigrationPair, _ count: Int) -> StepFailure {
        let others = count == 1 ? "" : ", and \(KeyWords.count(Int64(count - 1))) more"
        let isConflict = first.step == .conflict
        return StepFailure(
            .failed,
            isConflict
                ? "the v3 key \(first.path) has a different value than the v2 key\(others)"
                : "the v2 key \(first.path) is not in v3 yet\(others)",
            help: isConflict
                ? """
                if the v2 value is correct, run migrate-v2 with existing: overwrite. If the v3 value is correct, \
                set even-if-different: true
                """
                : "run migrate-v2 first"
        ).explained(
            by: !isConflict
                ? nil
                : Remedy(
                    help: "if the v2 value is correct, run migrate-v2 with existing: overwrite",
                    override: .init("even-if-different", to: "lose the v2 value")))
    }
}

/// Deletes v2 keys, each only if it is still as it was read.
extension ChangingV2Client {
    /// Keys that changed in the meantime stay.
    fileprivate func delete(_ keys: [V2Key], progress: @escaping @Sendable (RunEvent.Progress) -> Void) async throws {
        // Each deletion goes through raft; several at a time share the wait for the disk.
        try await concurrently(Array(keys.indices), atMost: 16) { number, client in
            if number.isMultiple(of: 500) {
                progress(.init(what: "keys", done: Int64(number), total: Int64(keys.count), isBytes: false))
            }
            try await client.delete(keys[number])
        }
    }

    private func delete(_ key: V2Key) async throws(EtcdError) {
        do throws(EtcdError) {
            try await delete(key.path, V2DeleteOptions(previousIndex: key.index))
        } catch {
            guard [.keyNotFound, .compareFailed, .notAFile].contains(error.code) else { throw error }
        }
    }

    /// Deletes empty directories, the inner ones first.
    ///
    /// - Returns: how many are not empty.
    fileprivate func delete(directories: [String]) async throws(EtcdError) -> Int64 {
        var left: Int64 = 0
        for path in directories.reversed() {
            do throws(EtcdError) {
                try await delete(path, V2DeleteOptions(isDirectory: true))
            } catch {
                switch error.code {
                case .directoryNotEmpty: left += 1
                case .keyNotFound, .notADirectory: break
                default: throw error
                }
            }
        }
        return left
    }
}
