import ClusterObservation
import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Whether a step runs: its `needs`, `when`, `require` and prompt.
extension Runner {
    /// Why a step does not run; nil if it does.
    ///
    /// - Throws: `failed` if its requirement is not met.
    mutating func reasonToSkip(_ step: PlaybookStep, _ place: Placement) async throws(StepFailure) -> String? {
        for need in step.needs {
            guard let status = statuses[need], status != .succeeded else { continue }
            return "it needs step \"\(need)\", which did not succeed"
        }
        await syncEndpoints()
        if let reason = try await reasonNow(step) { return reason }
        guard try await ask(before: step, place.time) else { return nil }
        // The operator may take a while to reply, so the observation is outdated.
        seenAt = nil
        return try await reasonNow(step)
    }

    private mutating func reasonNow(_ step: PlaybookStep) async throws(StepFailure) -> String? {
        if step.mentionsCluster { try await refreshCluster() }
        if let when = step.when, !(try holds(when)) { return "\"\(when.source)\" is false" }
        if let require = step.require, !(try holds(require)) {
            let what = step.group == nil ? "" : "group \"\(step.title)\": "
            throw StepFailure(.failed, "\(what)requirement not met: \(require.source)")
        }
        return nil
    }

    /// Reads the state of the cluster again if it may have changed, or if it is older than a second.
    mutating func refreshCluster() async throws(StepFailure) {
        guard seenAt.map({ $0.duration(to: .now) >= .seconds(1) }) ?? true, configuration.client != nil else { return }
        _ = try await look()
    }

    /// Reads the state of the cluster, and makes it visible to expressions.
    mutating func look(quotas: Bool = false) async throws(StepFailure) -> ClusterView {
        guard let client = configuration.client else {
            throw StepFailure(.configuration, "this playbook needs a cluster")
        }
        let view = try await ClusterObserver(client).observe(quotas: quotas || configuration.playbook.mentionsQuota)
        scope.update(view)
        seenAt = .now
        return view
    }

    private func holds(_ condition: BareExpression) throws(StepFailure) -> Bool {
        switch condition.evaluate(in: scope.current) {
        case .value(.bool(let holds)): return holds
        case .value: throw StepFailure(.failed, "\"\(condition.source)\" does not evaluate to true or false")
        case .unknown(let names):
            throw StepFailure(.failed, "\"\(condition.source)\" has no value: \(names.joined(separator: ", "))")
        case .missing(let reason): throw StepFailure(.failed, "\"\(condition.source)\" has no value: \(reason)")
        case .failed(let finding): throw StepFailure(.failed, finding.message, help: finding.help)
        }
    }
}
