import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Groups in a plan. The block is planned as if nothing fails, the rescue as what may run, and `always` as what will
/// run.
extension Planner {
    mutating func visitGroup(_ step: PlaybookStep, _ group: StepGroup, _ placement: Placement) async -> StepFailure? {
        if recall(step, placement) { return nil }
        let index = planned.count
        do throws(StepOutcome) {
            let uncertainties =
                if let known = try entered(step, placement) { known } else {
                    placement.uncertainties + (try condition(of: step, placement))
                }
            try checkTime(of: step)
            try await checkLease(of: step)
            do throws(StepFailure) { try certainScope.checkInputs(of: step) } catch {
                throw StepOutcome(error).whereItRuns(uncertainties)
            }
            var head = PlannedStep(step, placement)
            head.uncertainties = uncertainties
            head.record.status = uncertainties.isEmpty ? .planned : .may
            head.record.notes = notes(around: step)
            head.record.doubt = uncertainties.first
            finish(head)
            await planParts(of: step, group, placement, uncertainties)
            planned[index].record.changed = planned[index...].contains(where: \.record.changed)
        } catch {
            addAll(step, placement, error)
        }
        return end(at: index)
    }

    private mutating func planParts(
        of step: PlaybookStep, _ group: StepGroup, _ placement: Placement, _ uncertainties: [String]
    ) async {
        var inBlock = placement.inside(step, .block)
        inBlock.uncertainties = uncertainties
        if step.retry != nil {
            inBlock.iterations.append(earlierRun?.attempt(of: group, at: placement.path(of: step)) ?? 1)
        }
        inBlock.retry.classes = placement.retry.classes.union(step.retry?.classes ?? [])
        let hasRescue = !group.rescue.isEmpty
        let isCaught = hasRescue || step.onFailure == .continue
        inBlock.failureEffect = max(
            placement.failureEffect,
            hasRescue && group.rescueContinues ? .isRescued : isCaught ? .failsRunAtEnd : .endsRun)
        let start = planned.count
        await planBlock(of: group, inBlock)
        let known = (scope, uncertainSteps)
        let unsure = ids(inBlockOf: step, planned[start...])
        let beforeRescue = group.rescue.isEmpty ? nil : (changes.touched, changes.uncertain)
        let mayFail = planned[start...].contains(where: \.mayFail)
        await planRescue(of: step, group, placement)
        // If nothing in the block is expected to fail, `always` is planned for a run without the rescue.
        if !group.rescueContinues, !mayFail, let beforeRescue { changes.uncertain = beforeRescue.1 }
        scope = known.0
        forget(unsure, of: step)
        var inAlways = placement.inside(step, .always)
        inAlways.uncertainties = uncertainties
        inAlways.failureEffect = max(placement.failureEffect, step.onFailure == .continue ? .failsRunAtEnd : .endsRun)
        let last = planned.count
        _ = await walkSteps(group.always, inAlways)
        // If a failure in the block ends the run, the whole block has succeeded when a later step runs.
        if !group.rescueContinues, step.onFailure == .stop, !unsure.isEmpty {
            scope = known.0
            for id in unsure { uncertainSteps[id] = known.1[id] }
        }
        // If the run ends after a rescue, no later step runs after the changes of the rescue.
        if !group.rescueContinues, let beforeRescue { forgetRescue(beforeRescue, keeping: planned[last...]) }
    }

    /// Plans a block. What is known about the ids of a called playbook stays inside its call.
    private mutating func planBlock(of group: StepGroup, _ placement: Placement) async {
        guard group.call != nil else {
            _ = await walkSteps(group.steps, placement)
            return
        }
        // Results that others may still change are passed as unknown values.
        let known = certainScope
        let caller = (uncertainSteps: uncertainSteps, answers: external.answers)
        uncertainSteps = [:]
        external.answers = []
        _ = await walkBlock(of: group, placement, from: known)
        uncertainSteps = caller.uncertainSteps
        external.answers = caller.answers
    }

    /// The ids of the steps in a block that may fail or not be reached.
    private func ids(inBlockOf group: PlaybookStep, _ block: ArraySlice<PlannedStep>) -> [String] {
        guard let first = block.firstIndex(where: \.mayFail) else { return [] }
        return block[first...].compactMap { scope.id(of: $0.step) } + (group.id.map { [$0] } ?? [])
    }

    /// Makes the results of these steps unknown.
    private mutating func forget(_ ids: [String], of group: PlaybookStep) {
        for id in ids {
            scope.reset(id)
            uncertainSteps[id, default: []].insert("the block of \"\(group.title)\" may fail")
        }
    }

    // The rescue runs after a failure in the block, so the results of its steps are unknown.
    private mutating func planRescue(of step: PlaybookStep, _ group: StepGroup, _ placement: Placement) async {
        guard !group.rescue.isEmpty else { return }
        var inRescue = placement.inside(step, .rescue)
        inRescue.uncertainties = ["it runs only if the block fails"]
        inRescue.isConditional = true
        for inner in group.steps.flatMap(\.withInner) { if let id = scope.id(of: inner) { scope.reset(id) } }
        let before = (simulation, model)
        _ = await walkSteps(group.rescue, inRescue)
        (simulation, model) = before
    }

    private mutating func forgetRescue(
        _ before: (TouchedSubjects, TouchedSubjects), keeping always: ArraySlice<PlannedStep>
    ) {
        (changes.touched, changes.uncertain) = before
        for planned in always {
            for effect in planned.record.effects {
                changes.touched.add(effect.change, by: planned.step.title)
                if !planned.isInModel { changes.uncertain.add(effect.change, by: planned.step.title) }
            }
            if planned.unknown.mayChange { addUnknownChanges(of: planned) }
            if waitsForOthers(planned.step) { addUnknown(by: planned.step.title) }
        }
    }

    /// Adds a step and all steps inside it with the same outcome.
    mutating func addAll(_ step: PlaybookStep, _ placement: Placement, _ outcome: StepOutcome) {
        var head = PlannedStep(step, placement)
        recordOutcome(outcome, in: &head)
        finish(head)
        guard let group = step.group else { return }
        // If the group fails, nothing inside it runs, and one failure is enough to report.
        let inner = outcome.status == .failed ? .skipped("its group fails") : outcome
        for (section, steps) in group.sections {
            for step in steps { addAll(step, placement.inside(head.step, section), inner) }
        }
    }
}

extension StepGroup {
    /// Its sections, in the order in which they run.
    var sections: [(StepRecord.Section, [PlaybookStep])] { [(.block, steps), (.rescue, rescue), (.always, always)] }
}
