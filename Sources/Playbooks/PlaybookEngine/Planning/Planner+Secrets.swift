import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// What a plan does about the keys whose values have secrets.
extension Planner {
    /// The secrets in the values of a step that has no prediction, or whose prediction lacks some values.
    func secretsOfOpenValues(of planned: PlannedStep) -> [SecretReference] {
        let step = planned.step
        guard configuration.playbook.mayWriteSecrets, [.planned, .may, .undetermined].contains(planned.record.status),
            planned.action == nil || planned.hasStandIns,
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
        let isEveryKey = planned.contains { !$0.secretsOfOpenValues.isEmpty }
        for step in planned.indices {
            // In a range of keys, a step hides its own secrets one by one.
            let ofOthers = secretKeys.subtracting(planned[step].action?.secretKeys ?? [])
            for (index, effect) in planned[step].record.effects.enumerated() where effect.diff != nil {
                let hasSecretKey =
                    effect.change.singleKey.map(secretKeys.contains)
                    ?? ofOthers.contains { effect.change.keyRange?.contains($0) == true }
                guard isEveryKey || hasSecretKey else { continue }
                planned[step].record.effects[index].diff = planned[step].diffsOfNewValues[effect.id]
            }
        }
    }
}
