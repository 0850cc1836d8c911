import YAMLSyntax

/// Finds the loops that these inputs make too long, so that `validate` reports what a plan would refuse.
///
/// It looks only at steps that run whatever the cluster says, and ends at the number of steps that a plan can have.
struct LoopLimits {
    private(set) var findings: Set<Diagnostic> = []
    private var steps = 0
    private var entries = 0

    /// - Parameter scope: the playbook's names, with the values of its inputs.
    init(of playbook: Playbook, in scope: Scope) {
        var scope = scope
        scope.readFile = nil
        scope.knowsOutcomes = true
        visit(playbook.steps, in: scope)
    }

    private var isFinished: Bool { !findings.isEmpty || entries > Expansion.mostEntries }

    private mutating func visit(_ list: [PlaybookStep], in scope: Scope) {
        for step in list where !isFinished {
            let scopes = step.loop.map { iterations(of: $0.node, in: scope) } ?? [scope]
            for scope in scopes where !isFinished {
                steps += 1
                if steps > StepLoop.mostSteps {
                    findings.insert(.tooManyStepsWithInputs(at: (step.loop?.node ?? step.arguments).range))
                } else if step.needs.isEmpty, step.when.map({ $0.evaluate(in: scope) == .value(.bool(true)) }) ?? true {
                    visit(step, in: scope)
                }
            }
        }
    }

    private mutating func visit(_ step: PlaybookStep, in scope: Scope) {
        guard let group = step.group else { return countEntries(in: step.arguments, scope, after: entries) }
        visit(group.steps, in: group.call?.enter(from: scope).scope ?? scope)
        visit(group.always, in: scope)
    }

    /// - Parameter earlier: the number of entries in the steps before this one.
    private mutating func countEntries(in node: Node, _ scope: Scope, after earlier: Int) {
        guard !isFinished, node.hasRepeatedEntry else { return }
        guard let entry = RepeatedEntry(node) else {
            for inner in node.items ?? node.entries?.map(\.value) ?? [] {
                countEntries(in: inner, scope, after: earlier)
            }
            return
        }
        var scopes = [scope]
        if let items = entry.items {
            scopes = iterations(of: items, in: scope)
            entries += scopes.count
            if entries - earlier > RepeatedEntry.limit { findings.insert(.tooManyEntries(at: items.range)) }
        }
        for scope in entry.body.hasRepeatedEntry ? scopes : [] where !entry.isLeftOut(in: scope) {
            countEntries(in: entry.body, scope, after: earlier)
        }
    }

    /// The scope of each item; none if only the run knows the items.
    private mutating func iterations(of items: Node, in scope: Scope) -> [Scope] {
        if let scopes = LoopItems.scopes(items, in: scope) { return scopes }
        if case .invalid(let errors) = LoopItems.bind(items, in: scope) {
            findings.formUnion(errors.filter { $0.code == .tooManySteps || $0.code == .limit })
        }
        return []
    }
}

extension Diagnostic {
    fileprivate static func tooManyStepsWithInputs(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .tooManyIterations, at: range.firstLine,
            "with these inputs, the loops make more than \(StepLoop.mostSteps) steps, which is the limit for a plan",
            help: "split the playbook or the inputs")
    }
}
