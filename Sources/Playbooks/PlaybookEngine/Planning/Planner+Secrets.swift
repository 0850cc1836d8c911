import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// What a plan does about the keys whose values have secrets.
extension Planner {
    /// The secrets in the values of a step whose prediction may lack them, because it lacks the values themselves.
    func secretsOfOpenValues(of planned: PlannedStep) -> [SecretReference] {
        let step = planned.step
        // A step that will fail is left out: it stops the run by itself, after the backups before it.
        guard configuration.playbook.mayWriteSecrets, [.planned, .may, .undetermined].contains(planned.record.status),
            !planned.hasAllValues,
            let action = configuration.catalog.action(named: step.action)
        else { return [] }
        return action.declaration.secretsOfValues(in: step.arguments, scope.names(of: step))
    }

    /// Whether the plan shows values from the cluster, among which may be the predecessor of a secret.
    var mayShowOldSecrets: Bool {
        guard case .all = configuration.reporting.shownValues else { return false }
        return configuration.playbook.mayWriteSecrets
    }

    /// Shows only new values for each key that may get a secret, so that a step that deletes it shows no old password.
    mutating func hideValuesOfSecretKeys() {
        guard mayShowOldSecrets else { return }
        let secretKeys = Set(planned.flatMap { $0.action?.secretKeys ?? [] })
        let isEveryKey = planned.contains { !$0.hasAllValues && $0.step.arguments.hasSecretValue }
        for step in planned.indices {
            // In a range of keys, a step hides its own secrets one by one.
            let own = planned[step].action?.secretKeys ?? []
            for (index, effect) in planned[step].record.effects.enumerated() where effect.diff != nil {
                let hasSecretKey =
                    effect.change.singleKey.map(secretKeys.contains)
                    ?? secretKeys.contains { effect.change.keyRange?.contains($0) == true && !own.contains($0) }
                guard isEveryKey || hasSecretKey else { continue }
                planned[step].record.effects[index].diff = planned[step].diffsOfNewValues[effect.id]
            }
        }
    }
}

extension PlannedStep {
    /// Whether it has a prediction with all its values, which therefore names each key that gets a secret.
    fileprivate var hasAllValues: Bool { action != nil && !hasPlaceholders }
}
