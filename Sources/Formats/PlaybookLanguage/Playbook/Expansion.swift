import YAMLSyntax

/// What follows from a playbook and its inputs alone, before there is a plan: the secrets that references with
/// expressions name, and the values that such a reference or a called playbook does not accept.
package struct Expansion {
    package private(set) var secrets: Set<SecretReference> = []
    private var findings: Set<Diagnostic> = []
    private let actions: [String: ActionDeclaration]
    private let leftOut: Set<Int>
    private let composesSecrets: Bool
    private var visits = 0

    /// - Parameters:
    ///   - scope: the playbook's names, with the values of its inputs and of `run.context`.
    ///   - leftOut: the numbers of the steps that will not run.
    package init(of playbook: Playbook, in scope: Scope, actions: [ActionDeclaration], leftOut: Set<Int> = []) {
        self.actions = Dictionary(actions.map { ($0.name, $0) }) { first, _ in first }
        self.leftOut = leftOut
        composesSecrets = playbook.composesSecrets
        guard composesSecrets || playbook.allSteps.contains(where: { $0.group?.call != nil }) else { return }
        var scope = scope
        scope.readFile = nil
        scope.knowsOutcomes = true
        if let cluster = playbook.cluster { read(in: scope) { _ = ClusterSettings.read(cluster, by: $0) } }
        if let notify = playbook.notify { read(in: scope) { _ = NotifySettings.read(notify, by: $0) } }
        visit(playbook.steps, in: scope)
    }

    /// The errors in the order of the files, each with the name of its file.
    package func errors(in checked: CheckedPlaybook) -> [Diagnostic] {
        let sorted = findings.sorted { ($0.range, $0.message) < ($1.range, $1.message) }
        return sorted.map { $0.located(among: checked.sources.map(\.name)) }
    }

    private mutating func visit(_ steps: [PlaybookStep], in scope: Scope) {
        for step in steps where !leftOut.contains(step.number) {
            // A plan or a run fails at this number of steps.
            for scope in iterations(of: step, in: scope) where visits < StepLoop.mostSteps {
                visits += 1
                if step.when?.evaluate(in: scope) != .value(.bool(false)) { visit(step, in: scope) }
            }
        }
    }

    private mutating func visit(_ step: PlaybookStep, in scope: Scope) {
        if let login = step.login, step.callsInsideLogin == 0 {
            read(in: scope) { _ = LoginFields.read(login, by: $0) }
        }
        guard let group = step.group else {
            guard let action = actions[step.action] else { return }
            return read(in: scope) { action.read(step.arguments, $0) }
        }
        let entered = group.call?.enter(from: scope)
        keep(entered?.errors ?? [])
        visit(group.steps, in: entered?.scope ?? scope)
        visit(group.rescue + group.always, in: scope)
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
        guard composesSecrets else { return }
        let reader = ArgumentReader(scope: scope, pass: .bind)
        read(reader)
        for case .composedSecret(let reference?) in reader.mentions { secrets.insert(reference) }
        keep(reader.findings)
    }

    /// Other errors are left to the plan, which knows the results of the earlier steps.
    private mutating func keep(_ found: [Diagnostic]) {
        findings.formUnion(found.filter { [.badSecretWord, .badInputValue, .tooManySteps].contains($0.code) })
    }
}

extension PlaybookChecker {
    /// The errors that these inputs cause in references to secrets and in calls, as far as they show without a context.
    package func errors(in checked: CheckedPlaybook, with inputs: InputResolver.Resolution) -> [Diagnostic] {
        guard let playbook = checked.playbook else { return [] }
        var scope = checked.scope
        inputs.apply(to: &scope, playbook.inputs)
        return Expansion(of: playbook, in: scope, actions: Array(actions.values)).errors(in: checked)
    }
}
