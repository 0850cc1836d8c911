package import YAMLSyntax

/// One entry of `steps:`: an action with its unevaluated arguments, or a group of steps; and the common keys of both.
package struct PlaybookStep: Sendable {
    /// The number of the step in the whole playbook, counted from 1, including groups.
    package var number: Int
    package var id: String?
    package var name: String?
    /// The action's name; `block` for a group.
    package var action: String
    /// The value of `with:`; an empty mapping if it is missing.
    package var arguments: Node { didSet { argumentSummary = ArgumentSummary(arguments) } }
    private(set) var argumentSummary: ArgumentSummary
    /// The steps inside; nil for an action.
    package var group: StepGroup?
    /// The loop of the step; nil if it runs once.
    package var loop: StepLoop?
    package var when: BareExpression?
    package var require: BareExpression?
    /// The tags for selecting it: its own and those of the groups around it.
    package var tags: [String] = []
    /// The prompt before the step.
    package var question: Question?
    /// The value of `as:`, from the step or a group around it; nil for the run's own user.
    package var login: Node?
    /// The calls through which the run comes to the step, the outermost first.
    package var calls: [PlaybookCall] = []
    /// How many of them lie between the `as:` and the step.
    var callsInsideLogin = 0
    /// The lease to keep alive during the step; nil for none.
    package var keptLease: KeptLease?
    /// The ids of steps that must have succeeded.
    package var needs: [String]
    /// For a group, it applies to the block.
    package var timeout: TimeLimit?
    /// For a group, it applies to the block.
    package var retry: StepRetry?
    package var onFailure: OnFailure
    package var expectedError: ExpectedError?
    /// Whether values read from the cluster may be shown.
    package var showsValues: Bool
    /// Whether one of its values has a secret, or may have had one: a template, or a file among the `keys` of `sync`.
    /// An entry that `when` leaves out counts, too.
    package var mentionsSecret: Bool {
        arguments.hasSecretValue || arguments.hasTemplate || arguments["keys"]?.namesAFile == true
    }
    /// Whether ``showsValues`` also holds for what it reads or deletes. In a step with a secret, any of that may be
    /// the old password, even under another key.
    package var showsOldValues: Bool { showsValues && !mentionsSecret }
    /// The name of the included file that contains the step; nil for the playbook's own file.
    package var file: String?
    /// The position of the step, at its action's name.
    package var range: SourceRange
    /// The values that its own keys use, without those of the steps inside it.
    package var uses: [ValueUse] = [] { didSet { useSummary = UseSummary(uses) } }
    private(set) var useSummary = UseSummary([])

    package init(number: Int = 1, id: String? = nil, action: String, arguments: Node, range: SourceRange) {
        self.number = number
        self.id = id
        self.action = action
        self.arguments = arguments
        argumentSummary = ArgumentSummary(arguments)
        self.range = range
        needs = []
        onFailure = .stop
        showsValues = false
    }

    /// The title of the step: its name, otherwise its id, otherwise its action.
    package var title: String { name ?? id ?? action }

    /// The step and all steps inside it, in the order of their numbers.
    package var withInner: [PlaybookStep] { [self] + (group?.all.flatMap(\.withInner) ?? []) }

    /// The name of a group instead of an action.
    package static let groupAction = "block"

    /// What happens after the step has failed.
    package enum OnFailure: String, PlaybookEnum, Hashable {
        case stop
        case `continue`
    }
}

/// A group of steps: `block`, the steps for a failure, and the steps that always run.
package struct StepGroup: Sendable {
    package var steps: [PlaybookStep]
    /// Runs if a step of the block failed, but not after a refusal by a guard.
    package var rescue: [PlaybookStep]
    /// Whether the run continues after the rescue has succeeded.
    package var rescueContinues: Bool
    /// Runs whatever the results of the block and its rescue are.
    package var always: [PlaybookStep]
    /// The call, if the block is another playbook.
    package var call: PlaybookCall?

    package init(
        steps: [PlaybookStep], rescue: [PlaybookStep] = [], rescueContinues: Bool = false,
        always: [PlaybookStep] = []
    ) {
        self.steps = steps
        self.rescue = rescue
        self.rescueContinues = rescueContinues
        self.always = always
    }

    package var all: [PlaybookStep] { steps + rescue + always }
}

/// The prompt before a step; its expressions are evaluated later.
package struct Question: Sendable {
    package var node: Node

    package init(node: Node) { self.node = node }

    /// The prompt after evaluating all expressions.
    package func bind(in scope: Scope) -> Binding<String> {
        Binding(in: scope) { String.read(node, by: $0) }
    }
}

/// A tag for selecting steps on the command line.
struct TagName: TextArgument, Hashable {
    var text: String

    static let expected = "a tag: lower-case letters, digits, - and _, with a letter first"
    static let pattern: String? = "^[a-z][a-z0-9_-]{0,63}$"
    static let placeholder = TagName(unchecked: "tag")

    init?(text: String) {
        guard let first = text.utf8.first, (0x61...0x7A).contains(first), text.utf8.count <= 64,
            text.utf8.allSatisfy({
                (0x61...0x7A).contains($0) || (0x30...0x39).contains($0) || [0x2D, 0x5F].contains($0)
            })
        else { return nil }
        self.text = text
    }

    private init(unchecked text: String) { self.text = text }
}
