import EtcdClient
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// Plans several writes of single keys concurrently, on the cluster itself. The planner uses such a plan only if no earlier
/// step changes its keys. A plan of a thousand puts then costs a few round trips instead of a thousand.
struct LookAhead: Sendable {
    /// A step that was planned in advance.
    struct Ready: Sendable {
        var action: any Action
        var planned: Result<any PlannedAction, StepFailure>
    }

    fileprivate struct Turn: Hashable {
        var step: Int
        /// 0 if the step has no loop of its own.
        var iteration = 0
    }

    /// The turns that were considered and not taken yet; nil for one that cannot be planned in advance.
    fileprivate var ready: [Turn: Ready?] = [:]

    /// How many steps are planned together.
    fileprivate static let window = 64

    /// Takes what was planned in advance for a step.
    mutating func take(_ step: PlaybookStep, at place: Placement) -> Ready? {
        let turn = Turn(step: step.number, iteration: step.loop == nil ? 0 : place.iteration ?? 0)
        return ready.removeValue(forKey: turn) ?? nil
    }

    fileprivate mutating func plan(_ turns: [(Turn, (any Action, StepContext)?)]) async {
        for (turn, _) in turns { ready.updateValue(nil, forKey: turn) }
        let candidates = turns.compactMap { turn, bound in bound.map { (turn, $0.0, $0.1) } }
        guard candidates.count > 1 else { return }
        let plans = await concurrently(candidates) { _, action, context -> Result<any PlannedAction, StepFailure> in
            do throws(StepFailure) { return .success(try await action.planned(in: context)) } catch {
                return .failure(error)
            }
        }
        for ((turn, action, _), planned) in zip(candidates, plans) {
            ready[turn] = Ready(action: action, planned: planned)
        }
    }
}

extension Planner {
    /// Plans the next steps of a list in advance, unless that is done already.
    mutating func prepare(_ steps: ArraySlice<PlaybookStep>) async {
        guard looksAhead, let first = steps.first, first.group == nil, first.loop == nil,
            ahead.ready[.init(step: first.number)] == nil
        else { return }
        let turns = steps.prefix(LookAhead.window).map { step in
            (LookAhead.Turn(step: step.number), step.loop == nil ? boundInAdvance(step) : nil)
        }
        await ahead.plan(turns)
    }

    /// The same for the iterations of a step, from the one with this number on.
    mutating func prepare(_ iterations: ArraySlice<LoopIteration>, of step: PlaybookStep, from number: Int) async {
        guard looksAhead, let loop = step.loop, ahead.ready[.init(step: step.number, iteration: number)] == nil else {
            return
        }
        let outside = scope
        var turns: [(LookAhead.Turn, (any Action, StepContext)?)] = []
        for (offset, iteration) in iterations.prefix(LookAhead.window).enumerated() where step.group == nil {
            scope.enter(loop, iteration)
            turns.append((.init(step: step.number, iteration: number + offset), boundInAdvance(step)))
        }
        scope = outside
        await ahead.plan(turns)
    }

    private var looksAhead: Bool { setting.client != nil && earlierRun == nil }

    /// Nil if earlier steps may affect what the step does, or whether it runs.
    private func boundInAdvance(_ step: PlaybookStep) -> (any Action, StepContext)? {
        guard step.when == nil, step.require == nil, step.group == nil, step.login == nil,
            setting.catalog.action(named: step.action)?.comparesBeforeWriting == true,
            setting.leftOut[step.number] == nil, !step.arguments.readsTheRun, !model.hasNewIDs,
            !StepBatch.isOne(step.arguments),
            let action = try? bind(step), action.reads.allSatisfy({ $0.keyRange?.isSingleKey ?? !$0.isFile }),
            let context = try? context(of: step)
        else { return nil }
        return (action, context)
    }
}
