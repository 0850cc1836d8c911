package import YAMLSyntax

/// A checked playbook without errors.
package struct Playbook: Sendable {
    package var name: String
    package var description: String?
    package var inputs: [InputDeclaration]
    /// The value of `cluster:`, for `ClusterSettings.bind` once the inputs have values.
    package var cluster: Node?
    /// When a run may start changes; nil for always.
    package var window: TimeWindow?
    package var lock: LockSettings
    /// The value of `notify:`, for `NotifySettings.bind` once the inputs have values.
    package var notify: Node?
    /// The value of `accept:`, for `AcceptedCodes.bind`.
    package var accept: Node?
    /// The names and patterns of `contexts:`; nil if it runs with any context, or with none.
    package var contexts: [String]?
    package var steps: [PlaybookStep]
    /// Whether any expression uses `db_quota` or `db_quota_usage`, which need one call per member.
    package var mentionsQuota: Bool
    /// Whether any expression uses `run.backup_age`.
    package var mentionsBackupAge = false
    /// The names below `steps` that expressions use.
    var mentionedResults: Set<Mention> = []
    /// The values that `cluster:`, `notify:`, `accept:` and `secrets:` use.
    package var usesOfSections: [ValueUse] = []

    /// All secrets that it refers to.
    package var secrets: Set<SecretReference>
    /// Whether a reference contains an expression. ``Expansion`` finds out what such references name.
    var composesSecrets = false
    /// The value of `secrets:`.
    var namedSecrets: Node?
    /// Those of its secrets that are named there, or that are the value of a key.
    package var secretsOfValues: Set<SecretReference> = []
    /// False if no value of a key can have a secret.
    package var mayWriteSecrets: Bool { composesSecrets || !secretsOfValues.isEmpty }

    /// All steps, including those inside groups, in the order of their numbers.
    package var allSteps: [PlaybookStep] { steps.flatMap(\.withInner) }

    package init(
        name: String, description: String? = nil, inputs: [InputDeclaration] = [], cluster: Node? = nil,
        window: TimeWindow? = nil, lock: LockSettings = LockSettings(), notify: Node? = nil,
        steps: [PlaybookStep], mentionsQuota: Bool = false, secrets: Set<SecretReference> = []
    ) {
        self.name = name
        self.description = description
        self.inputs = inputs
        self.cluster = cluster
        self.window = window
        self.lock = lock
        self.notify = notify
        self.steps = steps
        self.mentionsQuota = mentionsQuota
        self.secrets = secrets
    }
}

/// The result of checking a playbook.
package struct CheckedPlaybook: Sendable {
    package var source: SourceText
    /// The included files, in the order in which they were read.
    package var included: [SourceText] = []
    /// The templates, with their whole texts.
    package var templates: [SourceText] = []
    /// Both kinds of files by their numbers, as findings may quote them.
    package var otherSources: [SourceText] = []
    /// Nil if one of the findings is an error.
    package var playbook: Playbook?
    /// The names for the playbook's expressions, with their types, but without values.
    package var scope: Scope
    /// All findings, in the order of the file.
    package var findings: [Diagnostic]

    package var sources: [SourceText] { [source] + otherSources }
    package var hasErrors: Bool { findings.contains(where: \.isError) }
}

/// `lock:`: the key in the cluster that prevents concurrent runs.
package struct LockSettings: ArgumentSet {
    @Argument("The prefix of the lock key; use the same one in all playbooks of a cluster.")
    package var prefix = Literal("/etcd-playbook/")
    @Argument("The time after which the lock expires if the process of the run dies.")
    package var ttl = Literal(PlaybookDuration.seconds(60))
    @Argument("Whether a run fails if another run holds the lock, or succeeds after its backups.")
    package var ifHeld = Literal(IfHeld.fail)
    @Argument("Whether a run fails if its user may not write the lock key, or warns and runs without the lock.")
    package var ifDenied = Literal(IfDenied.fail)

    package init() {}

    /// What a run does if another run holds the lock.
    package enum IfHeld: String, PlaybookEnum {
        case fail, succeed
    }

    /// What a run does if its user has no permission for the lock.
    package enum IfDenied: String, PlaybookEnum {
        case fail, warn
    }

    package func validate() -> [FieldProblem] {
        var problems: [FieldProblem] = []
        if prefix.value.isEmpty {
            problems.append(FieldProblem("prefix", "the prefix must not be empty", code: .invalidText))
        }
        if !Self.times.contains(ttl.value.nanoseconds) {
            problems.append(FieldProblem("ttl", "ttl must be between 5s and 1d"))
        }
        return problems
    }

    /// The key of the lock.
    package var key: String { Self.key(below: prefix.value) }

    /// The key of a lock with this prefix.
    package static func key(below prefix: String) -> String { prefix + "lock" }

    // Leases last at least a second, and longer if the election timeout is longer. A shorter lease could expire because
    // of normal delays on a busy host.
    private static let times = PlaybookDuration.seconds(5).nanoseconds...PlaybookDuration.seconds(86_400).nanoseconds
}
