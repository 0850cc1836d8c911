import PlaybookLanguage
import PlaybookRecord

/// The predictions of a plan, as far as its run can use them instead of observing the cluster again.
struct PlanPredictions {
    private let catalog: Catalog
    private let steps: [PlannedStep]
    /// Where the steps with each number are in `steps`.
    private let indices: [Int: [Int]]
    private let iterations: [StepPath: any PlannedAction]
    /// The checks for which the result of the plan is enough while nothing has changed, by number.
    let checks: Set<Int>
    /// Whether another run may have changed the cluster since the plan.
    var areOutdated = false

    init(_ plan: Plan, _ configuration: RunConfiguration) {
        catalog = configuration.catalog
        steps = plan.steps
        indices = Dictionary(grouping: plan.steps.indices) { plan.steps[$0].record.number }
        iterations = Dictionary(
            plan.steps.compactMap { step in step.isCertainIteration ? step.action.map { (step.path, $0) } : nil }
        ) { first, _ in first }
        checks = plan.hasChanges ? [] : configuration.checksThatFollowPlan
    }

    /// The plan of a step, or of each iteration of its own loop; empty inside another loop or a retry.
    func all(of step: PlaybookStep, _ placement: Placement) -> [PlannedStep] {
        placement.isRepeated ? [] : indices[step.number, default: []].map { steps[$0] }
    }

    /// The prediction that neither an earlier step nor an unknown value can have made wrong; nil if there is none.
    func reusable(for step: PlaybookStep, _ placement: Placement) -> (any PlannedAction)? {
        guard !areOutdated else { return nil }
        if let planned = all(of: step, placement).first { return planned.isCertain ? planned.action : nil }
        let compares = catalog.action(named: step.action)?.has(.comparesBeforeWriting) == true
        return compares && !placement.retry.isAnotherAttempt ? iterations[placement.path(of: step)] : nil
    }

    /// The members that the operator has seen in the plan, by the effects' ids; nil if the plan was uncertain.
    func pinnedMembers(of step: PlaybookStep, _ placement: Placement) -> [String: MemberReference]? {
        guard let planned = all(of: step, placement).first, planned.isCertain else { return nil }
        return planned.action?.effects.pinnedMembers
    }
}
