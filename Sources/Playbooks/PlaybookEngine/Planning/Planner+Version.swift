import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Warnings for a playbook of version 1 that version 2 of the language would refuse.
extension Planner {
    /// Why version 2 would reject the arguments of a step; nil if it would not. Only an empty input can cause that.
    func refusalInVersion2(of step: PlaybookStep) -> StepFailure? {
        guard !configuration.scope.version.has(.emptyDefault), !scope.current.emptyInputs.isEmpty else { return nil }
        var strict = scope.current
        // Files are not read a second time for this.
        (strict.version, strict.readFile) = (.latest, nil)
        guard case .invalid(let findings)? = configuration.catalog.bind(step.action, step.arguments, in: strict) else {
            return nil
        }
        return StepFailure(findings)
    }
}

extension Plan {
    /// What version 2 of the language would refuse, once for each step.
    func versionWarnings(_ configuration: RunConfiguration) -> [String] {
        guard !configuration.reporting.isFromCommandLine else { return [] }
        let isUnconfirmed = !configuration.consent.isConfirmed && !mayDestroy
        var warned: Set<Int> = []
        return steps.compactMap { step in
            let name = "step \(step.record.number), \"\(step.record.title)\""
            let unconfirmed =
                step.version2.needsConfirmation && isUnconfirmed
                ? "\(name), runs without a confirmation; with version: 2, it needs --confirm "
                    + CommandWords.quoted(configuration.identity.name)
                : nil
            let warning = step.version2.refusal.map { "\(name): \($0.message); with version: 2, the step fails" }
            return (warning ?? unconfirmed).flatMap { warned.insert(step.record.number).inserted ? $0 : nil }
        }
    }
}
