import YAMLSyntax

/// What follows from a playbook and its inputs alone, before there is a plan: the secrets that references with
/// expressions name, and the values that such a reference or a called playbook does not accept.
package struct Expansion {
    package private(set) var secrets: Set<SecretReference> = []
    /// The secrets that it has found in the values of keys.
    package private(set) var secretsOfValues: Set<SecretReference> = []
    /// The calls that may run and are bound to contexts, by the numbers of their steps.
    package private(set) var boundCalls: [Int: PlaybookCall] = [:]
    /// The calls that may run and have a `notify:`, each with the values of its inputs.
    package private(set) var notifyingCalls: [(call: PlaybookCall, scope: Scope)] = []
    private var findings: Set<Diagnostic> = []
    private let actions: [String: ActionDeclaration]
    private let leftOut: Set<Int>
    /// False while the entries are only counted, which is much faster.
    private var readsArguments = false
    /// False inside a step that will not run. Its secrets must still be kept from programs.
    private var willRun = true
    private var visits = 0
    private var visitsOfSkipped = 0
    private var entries = 0

    /// The maximum number of entries that `for-each` can make in all steps together.
    package static let mostEntries = 100_000

    /// - Parameters:
    ///   - scope: the playbook's names, with the values of its inputs and of `run.context`.
    ///   - leftOut: the numbers of the steps that will not run.
    package init(of playbook: Playbook, in scope: Scope, actions: [ActionDeclaration], leftOut: Set<Int> = []) {
        self.actions = Dictionary(actions.map { ($0.name, $0) }) { first, _ in first }
        self.leftOut = leftOut
        var scope = scope
        scope.readFile = nil
        scope.knowsOutcomes = true
        if playbook.allSteps.contains(where: { $0.group?.call != nil || $0.arguments.hasRepeatedEntry }) {
            visit(playbook.steps, in: scope)
        }
        guard playbook.composesSecrets, entries <= Self.mostEntries else { return }
        readsArguments = true
        visits = 0
        visitsOfSkipped = 0
        if let cluster = playbook.cluster { read(in: scope) { _ = ClusterSettings.read(cluster, by: $0) } }
        if let notify = playbook.notify { read(in: scope) { _ = NotifySettings.read(notify, by: $0) } }
        visit(playbook.steps, in: scope)
    }

    /// The errors in the order of the files, each with the name of its file.
    package func errors(in checked: CheckedPlaybook) -> [Diagnostic] { located(in: checked).filter(\.isError) }

    /// The same for the warnings.
    package func warnings(in checked: CheckedPlaybook) -> [Diagnostic] { located(in: checked).filter { !$0.isError } }

    private func located(in checked: CheckedPlaybook) -> [Diagnostic] {
        let sorted = findings.sorted { ($0.range, $0.message) < ($1.range, $1.message) }
        return sorted.map { $0.located(among: checked.sources.map(\.name)) }
    }

    private mutating func visit(_ steps: [PlaybookStep], in scope: Scope) {
        let isReached = willRun
        defer { willRun = isReached }
        for step in steps where entries <= Self.mostEntries {
            // A plan or a run fails at this number of steps.
            for scope in iterations(of: step, in: scope) where visits < StepLoop.mostSteps {
                willRun =
                    isReached && !leftOut.contains(step.number)
                    && step.when?.evaluate(in: scope) != .value(.bool(false))
                if willRun { visits += 1 } else { visitsOfSkipped += 1 }
                if willRun || readsArguments && visitsOfSkipped < StepLoop.mostSteps { visit(step, in: scope) }
            }
        }
    }

    private mutating func visit(_ step: PlaybookStep, in scope: Scope) {
        if let login = step.login, step.callsInsideLogin == 0 {
            read(in: scope) { _ = LoginFields.read(login, by: $0) }
        }
        guard let group = step.group else {
            guard let action = actions[step.action] else { return }
            if !readsArguments {
                countEntries(in: step.arguments, scope)
                checkRequestSize(of: step, action, scope)
            }
            return read(in: scope) { StepBatch.read(step.arguments, of: action, by: $0) }
        }
        if willRun, let call = group.call, call.contexts != nil { boundCalls[call.number] = call }
        let entered = group.call?.enter(from: scope)
        keep(entered?.errors ?? [])
        if let call = group.call, let notify = call.notify, let scope = entered?.scope {
            if willRun, !readsArguments { notifyingCalls.append((call, scope)) }
            // Its secrets must be kept from programs, but its faults stop no run.
            let before = findings
            read(in: scope) { _ = NotifySettings.read(notify, by: $0) }
            findings = before
        }
        visit(group.steps, in: entered?.scope ?? scope)
        visit(group.rescue + group.always, in: scope)
    }

    private mutating func countEntries(in node: Node, _ scope: Scope) {
        guard entries <= Self.mostEntries, node.hasRepeatedEntry else { return }
        guard let entry = RepeatedEntry(node), let items = entry.items else {
            for inner in node.items ?? node.entries?.map(\.value) ?? [] { countEntries(in: inner, scope) }
            return
        }
        let scopes = LoopItems.scopes(items, in: scope) ?? []
        entries += scopes.count
        if entries > Self.mostEntries { keep([.tooManyEntriesInAll(at: items.range)]) }
        for scope in entry.body.hasRepeatedEntry ? scopes : [] { countEntries(in: entry.body, scope) }
    }

    /// Warns of a transaction that its repeated entries make too large, as the checker does for written ones.
    private mutating func checkRequestSize(of step: PlaybookStep, _ action: ActionDeclaration, _ scope: Scope) {
        let lists = ["if", "then", "else"].compactMap { step.arguments[$0] }
        guard willRun, entries <= Self.mostEntries, lists.contains(where: \.hasRepeatedEntry),
            !findings.contains(where: { $0.code == .largeRequest && $0.range.start == step.arguments.range.start })
        else { return }
        let counts = lists.map { list in
            (list.items ?? []).reduce(0) { $0 + (RepeatedEntry($1)?.count(in: scope) ?? 1) }
        }
        // Only the number of operations is known if a value comes from a file or from the run.
        if let problem = RequestLimits.problem(operations: counts.max() ?? 0) {
            let location = SourceRange(at: step.arguments.range.start)
            findings.insert(Diagnostic(problem.code, at: location, problem.message, help: problem.help))
            return
        }
        let reader = ArgumentReader(scope: scope, pass: .bind)
        action.read(step.arguments, reader)
        findings.formUnion(reader.findings.filter { $0.code == .largeRequest })
    }

    /// The scope of each iteration. Items that only the run knows count as one, without a value.
    private func iterations(of step: PlaybookStep, in outer: Scope) -> [Scope] {
        guard let loop = step.loop, visits < StepLoop.mostSteps else { return [outer] }
        guard loop.item != nil else { return [outer.withMember()] }
        var withoutItem = outer
        withoutItem.declareItem(of: loop.node)
        return LoopItems.scopes(loop.node, in: outer) ?? [withoutItem]
    }

    private mutating func read(in scope: Scope, _ read: (ArgumentReader) -> Void) {
        guard readsArguments else { return }
        let reader = ArgumentReader(scope: scope, pass: .bind)
        read(reader)
        for case .composedSecret(let reference?) in reader.mentions { secrets.insert(reference) }
        secretsOfValues.formUnion(reader.mentions.compactMap(\.secretOfValue))
        keep(reader.findings)
    }

    /// Other errors are left to the plan, which knows the results of the earlier steps.
    private mutating func keep(_ found: [Diagnostic]) {
        guard willRun else { return }
        findings.formUnion(found.filter { [.badSecretWord, .badInputValue, .tooManySteps, .limit].contains($0.code) })
    }
}

extension PlaybookChecker {
    /// What these inputs cause in references to secrets, in calls and in loops, as far as it shows without a context.
    package func errors(in checked: CheckedPlaybook, with inputs: InputResolver.Resolution) -> [Diagnostic] {
        guard let playbook = checked.playbook else { return [] }
        var scope = checked.scope
        inputs.apply(to: &scope, playbook.inputs)
        let expansion = Expansion(of: playbook, in: scope, actions: Array(actions.values))
        let errors = expansion.errors(in: checked)
        guard errors.isEmpty, !checked.findings.contains(where: { $0.code == .tooManyIterations }) else {
            return errors
        }
        let findings = Diagnostic.inOrder(Array(LoopLimits(of: playbook, in: scope).findings))
        guard !findings.isEmpty else { return expansion.warnings(in: checked) }
        return findings.map { $0.located(among: checked.sources.map(\.name)) }
    }
}

extension Node {
    var hasRepeatedEntry: Bool {
        self[RepeatedEntry.key] != nil || (items ?? entries?.map(\.value) ?? []).contains(where: \.hasRepeatedEntry)
    }
}

extension Diagnostic {
    fileprivate static func tooManyEntriesInAll(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .tooManySteps, at: range.firstLine,
            "with for-each, the lists of all steps have more than \(Expansion.mostEntries) entries together",
            help: "repeat either the step or the entry, or split the inputs")
    }
}
