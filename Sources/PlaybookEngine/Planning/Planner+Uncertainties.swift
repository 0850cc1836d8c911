import PlaybookLanguage
import PlaybookRecord

/// What makes a plan uncertain although the cluster was observed.
extension Planner {
    /// Why the arguments may have other values when the step runs.
    func argumentsMayDiffer(_ step: PlaybookStep) -> String? {
        if step.arguments.mentionsCluster,
            let known = touched.step(touching: [.members, .leader, .alarms, .storage])
        {
            return "step \"\(known)\" changes the cluster state that its arguments use"
        }
        return writer(of: step).map { "step \"\($0)\" writes a file that it uses" }
    }

    /// The changes for which earlier steps may leave work, although there is none now. The plan announces them, so that a
    /// saved plan allows them. They never make a guard refuse the plan, because they may not be needed.
    func possibleEffects(of ready: any PlannedAction, _ step: PlaybookStep) -> [Effect] {
        guard earlierRun == nil, !touched.isEmpty else { return [] }
        let possible = ready.possibleEffects { touched.step(touching: [$0]) != nil }
        guard !possible.isEmpty, planned.contains(where: \.changesCluster) else { return [] }
        return possible.filter { effect in
            // Earlier releases saved their plans without them.
            setting.approved.map { $0.includes(effect, step: step.number) == true } ?? true
                && !verdicts(on: effect).contains { $0.ruling == .refuses }
        }
    }

    /// In version 1 of the language, a change that is only possible needs its confirmation when the run comes to it.
    func postponeConfirmation(of possible: [Effect], in planned: inout PlannedStep) {
        guard setting.scope.version == .one, setting.approved == nil else { return }
        planned.confirmedLater = Set(possible.map(\.id))
    }

    /// Why a value that the step writes is known only at run time; nil if the run will write the planned one.
    func valueMayDiffer(_ step: PlaybookStep) -> String? {
        if let reason = argumentsMayDiffer(step) { return "the value is known only at run time: \(reason)" }
        if step.arguments.mentionsRun { return "the value is known only at run time: it contains the run's id or time" }
        return step.arguments.mentionsCluster ? "the value is known only at run time: it uses the cluster's state" : nil
    }

    /// The earlier step that writes, or may write, a file that the arguments read.
    func writer(of step: PlaybookStep) -> String? {
        guard touched.stepWritingFiles != nil else { return nil }
        return step.arguments.namedFiles.lazy.compactMap { name in
            if let name { touched.step(touching: [.file(name)]) } else { touched.stepWritingFiles }
        }.first
    }

    /// Under a NOSPACE alarm the servers reject new keys and leases, and under CORRUPT every change of keys. If an earlier
    /// step changes the alarms, the result is known only in the run.
    func expectSpace(
        _ outcome: Result<any PlannedAction, StepFailure>
    ) -> Result<any PlannedAction, StepFailure> {
        guard let view, !view.alarms.isEmpty, touched.step(touching: [.alarms]) == nil,
            case .success(let ready) = outcome
        else { return outcome }
        if view.hasAlarm(.noSpace), ready.effects.contains(where: \.takesSpace) { return .failure(.noSpace) }
        return view.hasAlarm(.corrupt) && ready.effects.contains(where: \.changesKeys) ? .failure(.corrupt) : outcome
    }

    // A cluster without a leader can still be read and saved to a snapshot, but changes would time out.
    static func missingLeader(_ view: ClusterView) -> StepFailure? {
        guard !view.isLed else { return nil }
        let answering = view.members.filter(\.isReachable).count
        return StepFailure(
            .unreachable, "\(view.missingLeader); \(answering) of \(view.members.count) members respond",
            help:
                "a majority of the voters must be running and reachable from this host; check them with etcd-playbook "
                + "health. If a majority is lost for good, use the playbook written by \"etcd-playbook init recover-quorum\""
        )
    }
}

extension Effect {
    fileprivate var changesKeys: Bool {
        switch change {
        case .key, .keys, .keysWritten: true
        default: false
        }
    }

    /// Whether the effect writes a key or grants a lease; deletions need no space.
    fileprivate var takesSpace: Bool {
        switch change {
        case .key, .lease: after != nil
        case .keysWritten: true
        default: false
        }
    }
}

extension StepFailure {
    fileprivate static let corrupt = StepFailure(
        .failed, "corrupt cluster (CORRUPT alarm): the cluster rejects every change of keys",
        help: "find the member that differs with etcd-playbook do check-hash, and replace it")

    fileprivate static let noSpace = StepFailure(
        .failed, "database quota exceeded (NOSPACE alarm): the cluster rejects new keys and leases",
        help: "the playbook written by \"etcd-playbook init space-recovery\" reclaims space and disarms the alarm")
}

/// Whether a step runs, as far as a plan can know: its `needs`, `when` and `require`.
extension Planner {
    /// Throws if the step will not run; otherwise returns what that still depends on.
    func condition(of step: PlaybookStep, _ place: Placement) throws(StepOutcome) -> [String] {
        for need in step.needs where statuses[need] == .skipped {
            throw .skipped("it needs step \"\(need)\", which is skipped")
        }
        // The uncertainties of the place hold for both steps, so only others count.
        var uncertainties = step.needs.filter { uncertainSteps[$0]?.isSubset(of: place.uncertainties) == false }
            .map { "it needs step \"\($0)\", which may not succeed" }
        if let when = step.when {
            switch when.evaluate(in: scope.current) {
            case .value(.bool(let holds)) where mayChange(when):
                let now = "\"\(when.source)\" is \(holds) now, and is evaluated again at run time"
                guard holds else { throw .undetermined(now) }
                uncertainties.append(now)
            case .value(.bool(true)): break
            case .value: throw .skipped("\"\(when.source)\" is false")
            case .unknown(let names): uncertainties.append("it runs only if \"\(when.source)\": \(Self.known(names))")
            case .missing(let reason) where mayChange(when):
                uncertainties.append("\"\(when.source)\" has no value now: \(reason)")
            case .missing(let reason): throw .failed("\"\(when.source)\" has no value: \(reason)")
            case .failed(let finding): throw .failed(finding.message)
            }
        }
        guard let require = step.require else { return uncertainties }
        switch require.evaluate(in: scope.current) {
        case .value(.bool(false)) where touched.isEmpty: throw .failed("requirement not met: \(require.source)")
        case .value(.bool(false)): uncertainties.append("\"\(require.source)\" is required and false now")
        case .unknown(let names): uncertainties.append("\"\(require.source)\" is required: \(Self.known(names))")
        case .missing(let reason): uncertainties.append("\"\(require.source)\" has no value now: \(reason)")
        case .failed(let finding): throw .failed(finding.message)
        case .value: break
        }
        return uncertainties
    }

    /// Whether an earlier step may change the result of a condition.
    private func mayChange(_ condition: BareExpression) -> Bool {
        if condition.mentionsCluster { return !touched.isEmpty }
        guard condition.mentionsMember else { return false }
        guard case .value(.string(let id)) = scope.current.lookUp(["member", "id"]) else { return !touched.isEmpty }
        return touched.step(touching: [.memberStorage(id), .members, .leader]) != nil
    }
}
