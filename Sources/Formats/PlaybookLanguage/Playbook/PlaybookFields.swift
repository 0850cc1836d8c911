import YAMLSyntax

/// The keys of a playbook.
struct PlaybookFields: ArgumentSet {
    @Argument("The version of the playbook language: 2, or 1.", in: 1...2) var version: LanguageVersion
    @Argument("The playbook's name; you type it to confirm irreversible changes.") var name: Literal<String>
    @Argument("A description of the playbook.") var description: Literal<String>?
    @Argument("The inputs, which can be set for each run.") var inputs: AnyNode?
    @Argument("Named secrets, which the values of keys can use as secrets.NAME.") var secrets: AnyNode?
    @Argument("The contexts that the playbook is for, by name or pattern. It is refused with any other.")
    var contexts: [Literal<String>]?
    @Argument("The connection to the cluster.") var cluster: AnyNode?
    @Argument("The maintenance window: changes start only in this time of day.") var window: TimeWindow?
    @Argument("The run lock, which prevents two runs from changing the cluster at the same time.") var lock:
        LockSettings?
    @Argument("The webhook that is notified when a run ends, and the heartbeat.") var notify: AnyNode?
    @Argument("The codes of expected problems, which then alert nobody.") var accept: AnyNode?
    @Argument("Defaults for all steps.") var defaults: AnyNode?
    @Argument("The steps, in order.") var steps: AnyNode

    func validate() -> [FieldProblem] {
        if contexts?.isEmpty == true {
            return [
                FieldProblem("contexts", "the list of contexts is empty", help: "name a context, or remove the key")
            ]
        }
        guard name.value.trimmingBlanks.isEmpty else { return [] }
        return [FieldProblem("name", "the playbook needs a name", code: .invalidText)]
    }

    /// The names of these keys in other tools.
    static let otherNames = [
        "vars": "inputs", "variables": "inputs", "params": "inputs", "parameters": "inputs", "heartbeat": "notify",
        "context": "contexts",
    ]
}

/// The keys that actions and groups have in common.
struct CommonFields: ArgumentSet {
    @Argument("The step's name in expressions: steps.ID.outputs.NAME.") var id: Literal<String>?
    @Argument("The step's name in reports.") var name: Literal<String>?
    @Argument("Run the step once for each member, or for each element of a list.") var forEach: AnyNode?
    @Argument("Skip the step unless this is true.") var when: BareExpression?
    @Argument("Fail the step unless this is true.") var require: BareExpression?
    @Argument("Steps that must have succeeded in this run.") var needs: [Literal<String>] = []
    @Argument("Whether later steps run if this one fails.") var onFailure = Literal(PlaybookStep.OnFailure.stop)
    @Argument("Tags, with which --only and --skip select steps.") var tags: [Literal<TagName>] = []
    @Argument("A prompt that the operator must confirm before the step.") var confirm: AnyNode?
    @Argument("The etcd user that the step runs as.") var `as`: AnyNode?
    @Argument("A lease that is kept alive while the step or group runs.") var keepAlive: KeptLease?

    func validate() -> [FieldProblem] {
        guard name?.value.trimmingBlanks.isEmpty == true else { return [] }
        return [FieldProblem("name", "the name is empty", help: "remove the key", code: .invalidText)]
    }

    /// The names of these keys in other tools.
    static let otherNames = [
        "if": "when", "loop": "for-each", "foreach": "for-each", "with_items": "for-each", "depends-on": "needs",
        "depends_on": "needs", "title": "name", "label": "name", "ignore-errors": "on-failure",
        "ignore_errors": "on-failure", "continue-on-error": "on-failure", "run-as": "as", "register": "id",
        "retries": "retry", "attempts": "retry", "args": "with", "arguments": "with", "params": "with",
        "parameters": "with", "uses": "action", "finally": "always", "catch": "rescue", "on-error": "rescue",
        "try": "block", "steps": "block", "tasks": "block", "lease-keep-alive": "keep-alive", "keepalive": "keep-alive",
    ]
}

/// The keys of a step.
struct StepFields: ArgumentSet {
    @Argument("The action.") var action: Literal<String>
    @Argument("The action's arguments.") var with: AnyNode?
    @ArgumentGroup var common: CommonFields
    @Argument("The timeout of the step; with retry, of each attempt.") var timeout: TimeLimit?
    @Argument("Retry the step after temporary failures.") var retry: StepRetry?
    @Argument("The expected failure: the step succeeds only if it fails like this.") var expectError: ExpectedError?
    @Argument("Show values read from the cluster.") var showValues = Literal(false)

    static let otherNames = CommonFields.otherNames
}

/// The keys of a group.
struct GroupFields: ArgumentSet {
    @Argument("The steps of the group.") var block: AnyNode
    @Argument("Steps that run if a step of the block fails, but not after a refusal by a guard.") var rescue: AnyNode?
    @Argument("Steps that always run at the end of the group.") var always: AnyNode?
    @ArgumentGroup var common: CommonFields
    @Argument("The timeout of the block; with retry, of each attempt.") var timeout: TimeLimit?
    @Argument("Retry the block after temporary failures.") var retry: StepRetry?

    static let otherNames = CommonFields.otherNames
}

/// The keys of an include that calls a playbook.
struct CallFields: ArgumentSet {
    @Argument("A file of steps to insert, or a playbook to call: a path relative to this file, or built-in:NAME.")
    var include: AnyNode
    @Argument("The inputs of the called playbook.") var with: AnyNode?
    @Argument("Steps that run if the called playbook fails, but not after a refusal by a guard.") var rescue: AnyNode?
    @Argument("Steps that always run at the end of the call.") var always: AnyNode?
    @ArgumentGroup var common: CommonFields
    @Argument("The timeout of the call; with retry, of each attempt.") var timeout: TimeLimit?
    @Argument("Retry the call after temporary failures.") var retry: StepRetry?

    static let otherNames = CommonFields.otherNames.merging(["inputs": "with", "vars": "with"]) { own, _ in own }
}

extension GroupFields {
    /// Whether no action has this key.
    static func isOfGroupsAlone(_ key: String) -> Bool { ["block", "rescue", "always"].contains(key) }
}

/// `rescue:` with other keys than its steps.
struct RescueFields: ArgumentSet {
    @Argument("Whether the run continues after the group if the rescue succeeds.")
    var then = Literal(PlaybookStep.OnFailure.stop)
    @Argument("The steps, in order.") var steps: AnyNode
}
