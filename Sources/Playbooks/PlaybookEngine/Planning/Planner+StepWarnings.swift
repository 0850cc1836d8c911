import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Warnings about single steps, which do not keep a run from starting.
extension Planner {
    /// Why a step would fail if an empty default did not count as meant; nil if it would not.
    func emptyDefault(in step: PlaybookStep) -> StepFailure? {
        guard step.mayHaveWidenedPrefix, changesCluster(step) else { return nil }
        var names = scope.current
        // Files are not read a second time for this.
        names.readFile = nil
        let strict = configuration.catalog.bind(step.action, step.arguments, in: names.rejectingEmptyDefaults)
        guard case .invalid(let findings)? = strict else { return nil }
        if case .invalid? = configuration.catalog.bind(step.action, step.arguments, in: names) { return nil }
        return StepFailure(findings)
    }

    /// One warning for each step whose prefix an empty default has reduced to `/`, or shortened on its way to the step.
    var emptyDefaultWarnings: [String] {
        var warned: Set<Int> = []
        return planned.compactMap { planned in
            // The warning about version 2 says the same.
            guard let failure = planned.emptyDefault, planned.version2.refusal == nil,
                warned.insert(planned.step.number).inserted
            else { return nil }
            return "\(planned.name): \(failure.message). The step may run because the empty value is a default; "
                + "set the value unless all these keys are meant"
        }
    }

    /// One warning for each step whose `as:` has passwords that cannot be read. No command is run to find out.
    ///
    /// A plan without the cluster is meant for a host that has no secrets, so it does not look for them.
    func missingPasswordWarnings() async -> [String] {
        guard configuration.reporting.isOnlyPlanned, configuration.client != nil else { return [] }
        var seen: Set<SecretReference> = []
        var failures: [Int: (step: String, all: [StepFailure])] = [:]
        for planned in planned {
            guard let reference = planned.password, seen.insert(reference).inserted else { continue }
            if case .command = reference { continue }
            guard let failure = await configuration.host.secrets.missing(of: [reference]) else { continue }
            failures[planned.step.number, default: (planned.name, [])].all.append(failure)
        }
        return failures.sorted { $0.key < $1.key }.map { Self.warning(about: $0.value.all, in: $0.value.step) }
    }

    private static func warning(about failures: [StepFailure], in step: String) -> String {
        let shown = failures.prefix(5).map(\.message)
        let more = failures.count > shown.count ? ["\(failures.count - shown.count) more cannot be read"] : []
        return "\(step), cannot log in as its user until the password is available: "
            + (shown + more).joined(separator: "; ")
    }
}

extension PlannedStep {
    /// The step in a warning that stands for all its iterations.
    fileprivate var name: String { "step \(record.number), \"\(step.title)\"" }
}
