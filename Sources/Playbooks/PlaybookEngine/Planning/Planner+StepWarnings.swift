import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Warnings about single steps, which do not keep a run from starting.
extension Planner {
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
