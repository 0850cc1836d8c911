import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// The plan of a resumed run. Finished steps count as done, and guards check the others against the current state of
/// the cluster.
extension Planner {
    /// Uses the result that a step had before the run was interrupted.
    ///
    /// - Returns: whether the step needs no plan. Key writes have no guards, and read the keys again when they run.
    ///   They matter only if a file of keys must be compared with what was approved.
    mutating func recall(_ step: PlaybookStep, _ placement: Placement) -> Bool {
        guard let earlierRun else { return false }
        guard let done = earlierRun.known(\.step, at: placement.path(of: step)) else {
            guard configuration.history?.header.sources == nil,
                configuration.catalog.action(named: step.action)?.has(.comparesBeforeWriting) == true
            else { return false }
            changes.uncertain.add(.keysWritten(KeyText([0]), end: KeyText([0])), by: step.title)
            return true
        }
        let status = done.record.status
        // Steps that need a failed step are skipped as well.
        if let id = step.id { statuses[id] = status == .succeeded ? .succeeded : .skipped }
        scope.record(step, status: status, outputs: done.outputs.compactMapValues(\.value))
        return true
    }

    /// Notes the secrets in the values of a step that can still run. As in a new run, those of a step whose failure the
    /// playbook handles are not needed in advance.
    mutating func noteRemainingSecrets(of step: PlaybookStep, _ placement: Placement) {
        guard let earlierRun, configuration.playbook.mayWriteSecrets,
            earlierRun.known(\.step, at: placement.path(of: step)) == nil
        else { return }
        if earlierRun.earlierAttempt(at: placement.path(of: step)).calls.isEmpty {
            do throws(StepOutcome) { _ = try condition(of: step, placement) } catch {
                if error.status == .skipped, let id = scope.id(of: step) { statuses[id] = .skipped }
                guard error.status == .undetermined else { return }
            }
        }
        guard !placement.isConditional, placement.failureEffect == .endsRun, step.onFailure == .stop else { return }
        remainingSecrets += secretsOfValues(of: step)
    }

    /// The uncertainties of a group that the run had started; nil if it had not.
    func entered(_ step: PlaybookStep, _ placement: Placement) throws(StepOutcome) -> [String]? {
        guard let before = earlierRun?.known(\.group, at: placement.path(of: step)) else { return nil }
        guard before.decision == .entered else { throw .skipped(before.reason?.message ?? "its group has ended") }
        return placement.uncertainties
    }

    /// The members that a loop iterates over: first those that the run has reached, in its order, then the others in
    /// the order of the plan.
    func members(of loop: StepPath, _ choice: MemberLoop, in view: ClusterView) throws(StepFailure) -> [MemberView] {
        guard let earlierRun, let chosen = earlierRun.known(\.loop, at: loop)?.members else {
            return try choice.members(in: view, scope.current)
        }
        let came = (1...).lazy.map { earlierRun.known(\.turn, at: StepPath(loop.step, loop.iterations + [$0])) }
            .prefix { $0 != nil }.compactMap { $0?.member }
        let members = Array(came) + chosen.filter { !came.contains($0) }
        // A member that has been removed keeps its iteration, so that the others keep theirs.
        return members.compactMap { MemberID.parse($0) }.map { view.member($0) ?? MemberView(id: $0) }
    }

    /// Whether the calls of an interrupted step have already done everything, or whether their outcome is unknown; the
    /// run then asks the operator.
    func isOver(
        _ action: any Action, _ step: PlaybookStep, _ before: EarlierAttempt
    ) async throws(StepOutcome) -> Bool {
        guard !before.calls.isEmpty else { return false }
        var context = try context(of: step)
        context.recovery.before = before
        // The prediction reports a missing secret.
        guard (try? await action.revealSecrets(in: context)) != nil else { return false }
        guard let settlement = try? await action.settle(before.calls, ClusterReader(context)) else { return true }
        switch settlement {
        case .made: return true
        case .open(_, let hasRest):
            return configuration.consent.assumption == nil || configuration.consent.assumption == .done && !hasRest
        case .lookAgain, .notMade, .partly: return false
        }
    }
}

extension ClusterView {
    /// Treats members that are still being defragmented as available.
    mutating func expectAnswers(of busy: Set<String>) {
        for index in members.indices where members[index].status == nil && busy.contains(members[index].hexID) {
            members[index].status = statusInStep
            members[index].problem = nil
        }
    }

    /// The status that a member will have once it has caught up.
    var statusInStep: MemberStatus {
        let head = leader?.status?.raftIndex ?? 0
        let size = leader?.status?.dbSizeInUse ?? 0
        return MemberStatus(
            version: version ?? "", dbSize: size, dbSizeInUse: size, dbQuota: leader?.status?.dbQuota,
            leader: leader?.id ?? 0, raftIndex: head, raftAppliedIndex: head)
    }
}
