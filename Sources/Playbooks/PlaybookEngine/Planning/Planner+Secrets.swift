import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// What a plan does about the keys whose values have secrets.
extension Planner {
    /// The secrets in the values of a step whose prediction may lack them, because it lacks the values themselves.
    func secretsOfOpenValues(of planned: PlannedStep) -> [SecretReference] {
        let step = planned.step
        guard configuration.playbook.mayWriteSecrets, [.planned, .may, .undetermined].contains(planned.record.status),
            planned.action == nil || step.argumentsReadTheRun || model.hasNewIDs,
            let action = configuration.catalog.action(named: step.action)
        else { return [] }
        return action.declaration.secretsOfValues(in: step.arguments, scope.names(of: step))
    }

    /// Hides the values of these keys in the other steps too, such as the old password in a step that deletes the key.
    mutating func hideValuesOfSecretKeys() {
        guard configuration.playbook.mayWriteSecrets else { return }
        let ofSteps = planned.map { step in
            // The prediction of an open value does not know which of its keys get the secret.
            let open = step.secretsOfOpenValues.isEmpty ? [] : step.record.effects.compactMap(\.change.singleKey)
            return Set(open).union(step.action?.secretKeys ?? [])
        }
        let all = Set(ofSteps.joined())
        // A step without a prediction may write its secret to any key.
        let isAnyKey = planned.contains { !$0.secretsOfOpenValues.isEmpty && $0.action == nil }
        guard isAnyKey || !all.isEmpty else { return }
        for (step, own) in ofSteps.enumerated() {
            let hidesOld = isAnyKey && shownValues(of: planned[step].step).showsOldValues
            for (index, effect) in planned[step].record.effects.enumerated() where effect.diff != nil {
                let isSecret =
                    effect.change.singleKey.map(all.contains)
                    ?? all.subtracting(own).contains { effect.change.keyRange?.contains($0) == true }
                if isSecret || hidesOld && effect.before != nil { planned[step].record.effects[index].diff = nil }
            }
        }
    }
}

extension ShownValues {
    fileprivate var showsOldValues: Bool {
        if case .all = self { true } else { false }
    }
}
