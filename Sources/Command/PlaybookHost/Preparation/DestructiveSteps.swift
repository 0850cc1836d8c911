import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// The steps that can destroy something, as a version of a playbook has them. `resume` continues with the playbook as it
/// was, so it must notice if the operator has corrected one of these steps since.
struct DestructiveSteps {
    private struct Step {
        var number: Int
        var title: String
        /// What decides whether the step runs, and what it changes.
        var meaning: String
        /// The same without the values of keys, which can be secret.
        var shown: String
    }

    private var steps: [Step] = []
    private let playbook: Playbook

    /// - Parameter bytes: the playbook's own file.
    init(_ playbook: Playbook, _ bytes: [UInt8], _ catalog: Catalog) {
        self.playbook = playbook
        let inputs = YAMLDocument.parse(bytes, name: "").root?["inputs"]?.entries ?? []
        func add(_ step: PlaybookStep, below outer: [String], using outerUses: [ValueUse]) {
            let own = [step.when.map { "when \($0.source)" }, step.loop.map { "for each of \($0.node.line())" }]
            let conditions = outer + own.compactMap(\.self)
            let uses = outerUses + step.uses.filter { $0.isInArguments || $0.isInForEach || $0.keys == ["when"] }
            for inner in step.group?.all ?? [] { add(inner, below: conditions, using: uses) }
            guard let action = catalog.action(named: step.action),
                action.has(.canDestroy) || action.has(.canDropAccessRules)
            else { return }
            let used = Set(uses.compactMap(\.origin.input))
            let defaults = inputs.filter { used.contains($0.key) }.compactMap { input in
                input.value["default"].map { "the default of \(input.key) is \($0.line())" }
            }
            func text(hiding hidden: String?) -> String {
                let own = ["\(step.action) \(step.arguments.line(hiding: hidden))"] + conditions
                return (own + Self.passedValues(for: own, by: step.calls) + defaults).joined(separator: ", ")
            }
            steps.append(
                Step(number: step.number, title: step.title, meaning: text(hiding: nil), shown: text(hiding: "value")))
        }
        for step in playbook.steps { add(step, below: [], using: []) }
    }

    private static func inputs(in texts: [String]) -> Set<String> {
        Set(texts.joined(separator: " ").matches(of: /inputs\.(\w+)/).map { String($0.1) })
    }

    /// What the callers pass for the inputs in these texts, in words, the innermost call first.
    private static func passedValues(for texts: [String], by calls: [PlaybookCall]) -> [String] {
        guard let call = calls.last else { return [] }
        let used = inputs(in: texts)
        let passed = call.inputs.filter { used.contains($0.name) }.map { input in
            let value = call.arguments[input.name]?.line() ?? input.byDefault?.written.line ?? "no value"
            return "called with \(input.name): \(value)"
        }
        return passed + passedValues(for: passed, by: Array(calls.dropLast()))
    }

    /// The steps that a run has not finished, and that the new version does not have in the same form; in words.
    ///
    /// - Parameter new: nil if the new version is not valid, so that nothing shows what it means.
    func edits(in new: DestructiveSteps?, after history: ParsedJournal) -> [String] {
        // Steps are counted, so that a finished step does not stand in for an equal one that was edited.
        let kept = Dictionary(grouping: new?.steps ?? [], by: \.meaning).mapValues(\.count)
        let old = Dictionary(grouping: steps, by: \.meaning).mapValues(\.count)
        let remaining = remaining(after: history)
        let edited = steps.filter { remaining.contains($0.number) && kept[$0.meaning] ?? 0 < old[$0.meaning] ?? 0 }
        guard !edited.isEmpty else { return [] }
        let added = new?.steps.filter { kept[$0.meaning] ?? 0 > old[$0.meaning] ?? 0 }.map {
            "the playbook now has \($0.shown)"
        }
        return edited.map { "step \($0.number), \"\($0.title)\", was \($0.shown)" }
            + (added.map { $0.isEmpty ? ["the playbook no longer contains that step"] : $0 } ?? [
                "the playbook is no longer valid"
            ])
    }

    /// The numbers of the steps that may still run.
    private func remaining(after history: ParsedJournal) -> Set<Int> {
        let reached = history.steps.filter { $0.status != .notReached }
        let last = reached.map(\.number).max() ?? 0
        let open = playbook.steps.filter { $0.withInner.contains { $0.number >= last } }.flatMap(\.withInner)
        // A step in a loop has further iterations, and an `always` section runs again.
        let finished = reached.filter { $0.status == .succeeded && $0.iteration == nil && $0.section != .always }
        return Set(open.map(\.number)).subtracting(finished.map(\.number))
    }
}

extension Node {
    /// The content on one line, without what only its layout decides.
    fileprivate func line(hiding hidden: String? = nil) -> String {
        // The text of a template is data, like that of a file.
        if let template = TemplateFile(self) { return "{template: \(template.path)}" }
        switch content {
        case .scalar(let scalar): return scalar.text
        case .sequence(let items): return "[\(items.map { $0.line(hiding: hidden) }.joined(separator: ", "))]"
        case .mapping(let entries):
            let fields = entries.map { "\($0.key): \($0.key == hidden ? "..." : $0.value.line(hiding: hidden))" }
            return "{\(fields.sorted().joined(separator: ", "))}"
        }
    }
}
