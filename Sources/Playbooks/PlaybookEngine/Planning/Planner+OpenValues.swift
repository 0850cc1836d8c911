import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// The values of a step's arguments that are known only after the run.
struct OpenValues {
    /// Whether the step has any.
    var exist = false
    /// Whether one of them may be equal to what the cluster has. A new id or revision is not.
    var mayBeOld = false
    /// The earlier step that may not give one of them; nil if all will.
    var doubtfulStep: String?
}

extension Planner {
    /// Binds a step, with placeholders for the values that its effects do not depend on.
    func bindOpen(_ step: PlaybookStep) throws(StepOutcome) -> (any Action, OpenValues) {
        let placeholders =
            (configuration.catalog.action(named: step.action) as? any AcceptsPlaceholders.Type)?.placeholders ?? [:]
        guard model.isComplete, configuration.client != nil || configuration.cluster.recorded != nil,
            !placeholders.isEmpty,
            model.hasNewIDs || step.argumentsReadTheRun
        else { return (try bind(step), OpenValues()) }
        var open = OpenValues()
        let arguments = step.arguments.replacingFields { field in
            guard let placeholder = placeholders[field.key] else { return nil }
            var isOpen = false
            for insertion in field.value.insertions(in: scope.current) {
                switch insertion.result {
                case .value(let value): isOpen = isOpen || Placeholder.isIn(value)
                // The items of a batch have no values here.
                case .unknown(let names) where names.allSatisfy({ $0.hasPrefix("steps.") }):
                    isOpen = true
                    for name in names { add(name, isComputed: !insertion.isName, to: &open) }
                case .unknown: break
                case .missing, .failed: return nil
                }
            }
            guard isOpen else { return nil }
            open.exist = true
            return placeholder
        }
        return (try bind(step, arguments), open)
    }

    /// - Parameter name: such as `steps.backup.outputs.sha256`.
    private func add(_ name: String, isComputed: Bool, to open: inout OpenValues) {
        let path = name.split(separator: ".").map(String.init)
        if isComputed || !["id", "revision", "sha256"].contains(path.last) { open.mayBeOld = true }
        if let id = path.dropFirst().first, statuses[id] != .planned { open.doubtfulStep = id }
    }
}
