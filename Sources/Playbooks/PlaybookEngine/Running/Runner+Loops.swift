import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// Loops in a run: one iteration after the other, until a failure ends the run.
extension Runner {
    mutating func begin(
        _ loop: StepLoop, of step: PlaybookStep, _ placement: inout Placement
    ) async throws(StepFailure) -> LoopRest {
        let path = placement.path(of: step)
        var new: LoopRest?
        let decided = try await decide(\.loop, at: path, of: path) { runner throws(StepFailure) in
            if loop.node.mentionsCluster { try await runner.refreshCluster() }
            switch try runner.items(of: loop) {
            case .values(let values):
                new = LoopRest(values, of: step, runner.configuration)
                return .loop(JournalLoop(path, items: values.map { JournalValue($0, showingValues: false) }))
            case .members(let choice):
                let view = try await runner.look(quotas: choice.mentionsQuota)
                let members = try choice.members(in: view, runner.scope.current)
                new = .members(choice, members)
                return .loop(JournalLoop(path, members: members.map(\.hexID)))
            }
        }
        if let rest = new ?? decided?.values.map({ LoopRest($0, of: step, configuration) }) { return rest }
        // The journal does not store values of keys, and of members only the ids.
        switch try items(of: loop) {
        case .values(let values): return LoopRest(values, of: step, configuration)
        case .members(let choice):
            let members = (decided?.members ?? []).compactMap { MemberID.parse($0) }
            return .members(choice, members.map { plan.view?.member($0) ?? MemberView(id: $0) })
        }
    }

    private func items(of loop: StepLoop) throws(StepFailure) -> LoopItems {
        switch LoopItems.bind(loop.node, in: scope.current) {
        case .bound(let items): return items
        case .unknown(let names):
            throw StepFailure(.failed, "cannot evaluate for-each, no value for: \(names.joined(separator: ", "))")
        case .invalid(let findings): throw StepFailure(findings)
        }
    }

    mutating func next(
        in rest: inout LoopRest, of step: PlaybookStep, _ placement: Placement, at path: StepPath
    ) async throws(StepFailure) -> LoopIteration? {
        guard records.all.count < StepLoop.mostSteps else { throw StepFailure(.failed, StepFailure.endless) }
        switch rest {
        case .items(var iterations):
            let next = iterations.popFirst()
            rest = .items(iterations)
            return next
        case .members(let choice, var members):
            guard let (member, next) = try await next(of: choice, among: members, at: path, of: step, placement) else {
                return nil
            }
            members.removeAll { $0.id == member }
            rest = .members(choice, members)
            return next
        }
    }

    // The members of the loop are determined once. Which one is next, and whether it still qualifies, is determined
    // before each iteration.
    private mutating func next(
        of choice: MemberLoop, among left: [MemberView], at path: StepPath, of step: PlaybookStep,
        _ placement: Placement
    ) async throws(StepFailure) -> (UInt64, LoopIteration)? {
        let loop = placement.path(of: step)
        var seen: ClusterView?
        let turn = try await decide(\.turn, at: path, of: loop) { runner throws(StepFailure) in
            let view = try await runner.look(quotas: choice.mentionsQuota)
            seen = view
            guard let member = try choice.first(among: left, in: view, runner.scope.current) else { return nil }
            let value = JournalValue(view.value(of: member), showingValues: false)
            return .turn(JournalTurn(path, member: member.hexID, value: value, label: "\(member.reference)"))
        }
        guard let turn, let id = MemberID.parse(turn.member) else { return nil }
        let view = if let known = seen ?? plan.view { known } else { try await look(quotas: choice.mentionsQuota) }
        // A resumed check judges the member as it is now, or no repair could make it pass. Other steps may compare the
        // member with its earlier state. The journal does not store a value that contains a secret.
        let isCheck = step.group == nil && configuration.catalog.action(named: step.action)?.has(.check) == true
        let earlier = isCheck && view.member(id)?.isReachable == true ? nil : turn.value.value
        let value = earlier ?? view.value(of: view.member(id) ?? MemberView(id: id))
        return (id, LoopIteration(label: ItemLabel(turn.label), value: value, view: view))
    }

    mutating func visitEmpty(_ step: PlaybookStep, _ placement: Placement) {
        var record = start(step, placement)
        record.status = .succeeded
        record.notes = [.emptyLoop]
        records.put(record, at: placement.path(of: step))
        _ = conclude(step, record, placement)
    }

    mutating func leave(_ loop: StepLoop, outside: RunScope, _ results: LoopResults) {
        scope.leave(loop, outside: outside, results: results.outputs)
        for id in loop.outer.keys { if let status = statuses[id] { scope.setStatus(id, status) } }
    }

    mutating func breakOff(
        _ loop: StepLoop, of step: PlaybookStep, _ placement: Placement, because problem: StepFailure,
        left: [Placement],
        outside: RunScope
    ) -> StepFailure? {
        let path = placement.path(of: step)
        var record = start(step, placement)
        fail(step, problem, in: &record)
        let before = cursor.take(\.step, at: path)?.whole
        records.put(before ?? record, at: path)
        // The journal must have these records before the one that lets the run continue.
        for placement in left { addUnreached(step, placement) }
        let failure = before.map { judge(step, $0) } ?? conclude(step, record, placement)
        scope.leave(loop, outside: outside, results: nil)
        scope.record(step, status: record.status, outputs: [:])
        for inner in step.withInner.dropFirst() { forgo(inner) }
        return failure
    }
}

extension MemberLoop {
    /// The next member: the first of the remaining ones that still qualifies.
    fileprivate func first(
        among left: [MemberView], in view: ClusterView, _ scope: Scope
    ) throws(StepFailure) -> MemberView? {
        var choice = self
        // A member that the playbook names may have been removed since; that is not a failure.
        choice.members = .all
        return try choice.members(in: view, scope).first { member in left.contains { $0.id == member.id } }
    }
}
