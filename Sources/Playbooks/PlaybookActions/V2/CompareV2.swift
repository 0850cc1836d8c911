import ClusterReading
import EtcdClient
import EtcdV2Client
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `compare-v2`: what is in v2, and whether v3 has it.
struct CompareV2: Action {
    static let name = "compare-v2"
    static let summary = "Count the keys of the v2 API, and compare them with v3."
    static let discussion = """
        The members must run etcd 3.4 or 3.5 with --enable-v2=true. Use the step before a migration to see what \
        there is, and before delete-v2 to check that nothing is missing in v3. This step does not fail if there are \
        differences: use its outputs in an assert step.

        Names that start with _ are not listed by etcd and count only if hidden names them. For a complete check \
        before an upgrade to 3.6, run etcdutl check v2store on each member.
        """
    static let examples = [
        ActionExample(
            "Fail if a v2 key is missing in v3.",
            """
            - id: left
              action: compare-v2
            - action: assert
              with: {that: ["steps.left.outputs.missing == 0"]}
            """)
    ]
    static let changesCluster = false

    @ArgumentGroup var scope: V2Scope

    struct Outputs: OutputSet {
        @Output("The number of v2 keys.") var count: Int64?
        @Output("The number of v2 keys that expire.") var expiring: Int64?
        @Output("The number of v2 directories.") var directories: Int64?
        @Output("The number of v2 keys that migrate-v2 would write to v3 now.") var missing: Int64?
        @Output("The number of v2 keys whose v3 key has another value, or was deleted after the copy.")
        var different: Int64?
        @Output("The number of users and roles of v2; unknown if the user may not read them.") var access: Int64?
    }

    var reads: [Subject] { [.keys([], end: [0]), .v2Data] }
    var secretReferences: [SecretReference] { scope.secretReferences }

    struct Observation: Sendable {
        var contents: V2Contents
        var pairs: [MigrationPair]
        var access: V2Access?
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        try await V2Source.reading(scope, cluster) { source throws(StepFailure) in
            let contents = try await source.contents()
            return Observation(
                contents: contents, pairs: try await MigrationState.pairs(contents.keys, scope, cluster),
                access: try await source.access())
        }
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.count = Int64(seen.contents.keys.count)
        outputs.expiring = Int64(seen.contents.keys.count { $0.end != nil })
        outputs.directories = Int64(seen.contents.directories.count)
        let missing = seen.pairs.filter { $0.step == .write }
        let different = seen.pairs.filter { [.moved, .conflict].contains($0.step) }
        outputs.missing = Int64(missing.count)
        outputs.different = Int64(different.count)
        outputs.access = seen.access.map { Int64($0.users.count + $0.roles.count) }
        var notes = ["\(KeyWords.count(Int64(seen.contents.keys.count))) in v2"]
        let absent = seen.contents.absent.map(\.description)
        if !absent.isEmpty { notes.append("not found in v2: \(absent.joined(separator: ", "))") }
        if let first = missing.first { notes.append("\(missing.count) not in v3 yet, for example \(first.path)") }
        if let first = different.first { notes.append("\(different.count) different in v3, for example \(first.path)") }
        if let access = seen.access, access.isLeft { notes.append(access.words) }
        return Prediction(outputs: outputs, notes: notes.asNotes)
    }
}
