import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// What a plan does about the keys whose values have secrets.
extension Planner {
    /// The secrets in the values of a step whose prediction may lack them, because it lacks the values themselves.
    func secretsOfOpenValues(of planned: PlannedStep) -> [SecretReference] {
        // A step that will fail is left out: it stops the run by itself, after the backups before it.
        guard configuration.playbook.mayWriteSecrets, [.planned, .may, .undetermined].contains(planned.record.status),
            !planned.hasAllValues
        else { return [] }
        return secretsOfValues(of: planned.step)
    }

    /// The secrets in the values of a step, as far as their references are known now.
    func secretsOfValues(of step: PlaybookStep) -> [SecretReference] {
        guard let action = configuration.catalog.action(named: step.action) else { return [] }
        return action.declaration.secretsOfValues(in: step.arguments, scope.names(of: step))
    }

    /// Shows only new values for each key that may get a secret or a template, so that a step that deletes it shows no
    /// old password.
    mutating func hideValuesOfSecretKeys() {
        guard mayShowOldSecrets else { return }
        let secretKeys = Set(planned.flatMap { $0.action?.secretKeys ?? [] })
        let hiddenKeys = Set(planned.flatMap(\.hiddenKeys))
        let isEveryKey = planned.contains {
            !$0.hasAllValues && ($0.step.arguments.hasSecretValue || $0.step.arguments.hasTemplate)
        }
        for step in planned.indices {
            // In a range of keys, a step hides its own secrets one by one.
            let own = planned[step].hiddenKeys
            let ofTemplates = Set(planned[step].templateWrites.map(\.id))
            for (index, effect) in planned[step].record.effects.enumerated() where effect.diff != nil {
                let keys = ofTemplates.contains(effect.id) ? secretKeys : hiddenKeys
                let hasSecretKey =
                    effect.change.singleKey.map(keys.contains)
                    ?? keys.contains { effect.change.keyRange?.contains($0) == true && !own.contains($0) }
                guard isEveryKey || hasSecretKey else { continue }
                planned[step].record.effects[index].diff = planned[step].diffsOfNewValues[effect.id]
            }
        }
    }
}

extension RunConfiguration {
    /// See ``Planner/mayShowOldSecrets``.
    var mayShowOldSecrets: Bool {
        guard case .all = reporting.shownValues else { return false }
        return playbook.mayWriteSecrets || playbook.allSteps.contains(where: \.arguments.hasTemplate)
    }
}

extension PlannedStep {
    /// These effects have hidden their old values themselves.
    fileprivate var templateWrites: [Effect] { action?.effects.filter(\.contents.isTemplate) ?? [] }

    /// The keys that get a secret or a template.
    fileprivate var hiddenKeys: Set<[UInt8]> {
        (action?.secretKeys ?? []).union(templateWrites.compactMap(\.change.singleKey))
    }

    /// Whether it has a prediction with all its values, which therefore names each key that gets a secret.
    fileprivate var hasAllValues: Bool { action != nil && !hasPlaceholders }
}
