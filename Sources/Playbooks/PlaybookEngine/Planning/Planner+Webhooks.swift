import ClusterReading
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

extension Planner {
    /// Reconsiders a plan that fails only unless the receiver of a message writes a key.
    ///
    /// Most receivers are chats, so a plan assumes that they write nothing. But if the run changes nothing before the
    /// check, it can safely find out. Otherwise the plan still fails, and says how to wait for the key.
    static func allowingForWebhook(_ plan: Plan, _ configuration: RunConfiguration) async -> Plan {
        guard let index = plan.steps.firstIndex(where: { $0.certainFailure != nil }),
            plan.steps[index].certainFailure?.kind == .failed
        else { return plan }
        let check = plan.steps[index]
        let earlier = plan.steps[..<index].filter { !$0.isConditional && $0.record.status != .skipped }
        var planner = Planner(configuration)
        let isCheck =
            !planner.changesCluster(check.step) || check.step.require != nil || check.step.argumentsReadTheRun
        guard isCheck,
            earlier.contains(where: { configuration.catalog.action(named: $0.step.action)?.sendsMessage == true })
        else { return plan }

        planner.external.wasAwaited = true
        let hopeful = await planner.plan()
        guard hopeful.failure == nil,
            !hopeful.steps.contains(where: { $0.path == check.path && $0.certainFailure != nil })
        else { return plan }
        guard earlier.contains(where: \.changesCluster) else { return hopeful }

        var plan = plan
        let advice = "if the receiver of the earlier message writes this key, wait for the key with a watch step"
        plan.steps[index].record.error?.help = [check.record.error?.help, advice].compactMap(\.self).joined(
            separator: "; ")
        return plan
    }
}
