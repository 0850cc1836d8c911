import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// Plans a playbook: observes and predicts each step, applies the effects to a simulated cluster, and checks the guards
/// there. It changes nothing.
package struct Planner: PlaybookWalk {
    let setting: RunSetting
    var scope: RunScope
    var simulation: PlanSimulation?
    var touched = TouchedSubjects()
    // What acquiring the run lock changes; empty if the run takes no lock.
    private let lock: TouchedSubjects
    /// What an interrupted run has done; nil for a new run.
    let earlierRun: Course?
    // The compactions and the changes of users and roles by earlier steps, which the cluster does not show yet.
    private var expected: [Effect] = []
    // The step that waits for others, if any: the current health says nothing about later steps.
    private var waitedFor: String?
    // The step that may add a voter, if any: the cluster may have more voters than the simulation.
    private var mayHaveAddedVoter: String?
    var statuses: [String: StepRecord.Status] = [:]
    /// Why steps may not succeed although the run continues, by step id. Steps that need one of them may not run.
    var uncertainSteps: [String: Set<String>] = [:]
    private(set) var view: ClusterView?
    // Why no step can change the cluster; nil if there is a leader.
    private var unled: StepFailure?
    // Why the saved plan must not run although its effects are the same.
    private var unreviewed: StepFailure?
    /// What the user may change; nil until the first step with changes.
    var rights: UserRights?
    /// The steps planned so far, in the order of the run.
    var planned: [PlannedStep] = []
    /// The files that steps may write, if the plan cannot predict these steps.
    var filesOfSteps: Set<Subject> = []
    var ahead = LookAhead()

    package init(_ setting: RunSetting) {
        self.setting = setting
        lock = setting.touchedByLock
        earlierRun = setting.history.map { Course($0, setting.playbook) }
        scope = RunScope(
            setting.scope, run: setting.runID, started: setting.started, context: setting.contextOfRun)
    }

    /// Makes the plan. Never throws: the plan says why it could not be made, or why it must not run.
    package static func plan(_ setting: RunSetting) async -> Plan {
        var planner = Planner(setting)
        return await planner.plan()
    }

    private mutating func plan() async -> Plan {
        var plan = Plan(steps: [])
        do throws(StepFailure) {
            plan.view = try await seeCluster()
            unled = plan.view.flatMap(Self.missingLeader)
        } catch { plan.failure = error }
        view = plan.view
        if plan.failure == nil {
            _ = await walkSteps(setting.playbook.steps, .top)
        } else {
            for step in setting.playbook.steps { addUnreached(step, .top) }
        }
        (plan.steps, plan.unreviewed) = (planned, unreviewed)
        let refused = planned.first { $0.record.status == .refused && $0.record.error != nil }
        plan.refusal = refused?.record.error.map { StepFailure(.refused, $0.message, help: $0.help) }
        plan.quorum = simulation?.lowestMargin
        return plan
    }

    // MARK: Walking through the playbook

    // Time limits, signals and lost locks matter only in a run.
    mutating func stopReason(before path: StepPath, _ place: Placement) -> StepFailure? { nil }

    func goesOn(after failure: StepFailure, _ place: inout Placement) -> Bool {
        if !place.isConditional {
            place.isConditional = true
            place.uncertainties.append(failure.message)
        }
        return true
    }

    mutating func addUnreached(_ step: PlaybookStep, _ place: Placement) {
        planned += step.placed(place).map { PlannedStep($0.step, $0.place) }
    }

    mutating func leaveOut(_ step: PlaybookStep, _ place: Placement, because reason: String) {
        addAll(step, place, .skipped(reason))
    }

    mutating func visitAction(_ step: PlaybookStep, _ place: Placement) async -> StepFailure? {
        let early = ahead.take(step, at: place)
        if recall(step, place) { return nil }
        let index = planned.count
        await planAction(step, place, early)
        return end(at: index)
    }

    /// The reason why the rest of a list does not run: the step at `index` will fail or be refused.
    func end(at index: Int) -> StepFailure? {
        guard index < planned.count, !planned[index].isConditional, planned[index].endsList else { return nil }
        return StepFailure(.failed, "step \"\(planned[index].step.title)\" fails before it")
    }

    private mutating func seeCluster() async throws(StepFailure) -> ClusterView? {
        guard let client = setting.client else {
            guard let view = setting.recorded?.state.view else { return nil }
            scope.update(view)
            simulation = PlanSimulation(view)
            return view
        }
        setting.log.report(.planning("reading the cluster's state"))
        let votes = setting.playbook.allSteps.contains { setting.catalog.action(named: $0.action)?.countsVotes == true }
        var view = try await ClusterObserver(client).observe(
            quotas: setting.playbook.mentionsQuota, peers: true, votes: votes)
        if votes { try await ClusterObserver(client).addLinks(to: &view, remembering: setting.log) }
        if let earlierRun { view.expectAnswers(of: earlierRun.occupied) }
        if setting.rejectsOldServers { try view.expectNoOldServer() }
        scope.update(view)
        simulation = PlanSimulation(view)
        return view
    }

    private mutating func planAction(_ step: PlaybookStep, _ place: Placement, _ early: LookAhead.Ready?) async {
        var planned = PlannedStep(step, place)
        var bound: (any Action)?
        do throws(StepOutcome) {
            if let unled, changesCluster(step) { throw StepOutcome(unled) }
            let before = earlierRun?.earlierAttempt(at: place.path(of: step)) ?? EarlierAttempt()
            var uncertainties =
                place.uncertainties
                + (before.calls.isEmpty ? try condition(of: step, place) : ["the run was interrupted in this step"])
            planned.uncertainties = uncertainties
            try checkTime(of: step)
            try await checkLease(of: step)
            let action = if let early { early.action } else { try bind(step) }
            bound = action
            planned.refusalInVersion2 = refusalInVersion2(of: step)
            if try await isOver(action, step, before) {
                if waitsForOthers(step) { waitedFor = step.title }
                return touched.addUnknown(by: step.title)
            }
            if step.login != nil {
                uncertainties.append("it runs as another user, and a plan does not log in as that user")
            }
            var assumed: [String] = []
            let found = if let early { early.planned } else { try await predicted(action, step, before, &assumed) }
            uncertainties += assumed
            planned.mayChangeAnything = !assumed.isEmpty
            var missingRights: [String] = []
            let outcome = await expectRights(expectSpace(found), of: action, step, &uncertainties, &missingRights)
            let reads = outcome.restsOn ?? action.reads(in: view)
            if let known = touched.step(touching: reads) {
                uncertainties.append("step \"\(known)\" changes something this step depends on")
            } else if type(of: action).seesLock, lock.step(touching: reads) != nil {
                uncertainties.append("it reads a range that contains the run lock")
            }
            if let reason = argumentsMayDiffer(step) { uncertainties.append(reason) }
            let writer = touched.step(touching: reads.filter(\.isFile)) ?? writer(of: step)
            planned.mayFindOtherFile = writer != nil && changesCluster(step)
            if !recordExpectedFailure(outcome, in: &planned, uncertainties) {
                let ready = try settled(outcome, uncertainties)
                await compareWithReview(ready.effects, of: step)
                if let expected = step.expectedError { uncertainties.append("\(expected.words) is expected") }
                planned.action = ready
                let isFixed = uncertainties.isEmpty && !step.arguments.readsTheRun
                planned.isCertain = isFixed && !place.isRepeated
                planned.isCertainIteration = isFixed && place.iteration != nil && place.hasFixedItems
                let moves = [lock, touched].contains { $0.step(touching: [.revision]) != nil }
                recordEffects(
                    of: ready, in: &planned, uncertainties, place, unknown: moves ? action.outputsOfTheMoment : [])
                planned.record.notes += missingRights + ready.effects.flatMap(\.notesOnLogin)
                if earlierRun == nil { planned.record.notes += setting.log.log(of: step.number).notes }
            }
        } catch {
            recordOutcome(error.whereItRuns(planned.uncertainties ?? []), in: &planned)
            if error.lacksCluster, let bound { await addIntent(of: bound, to: &planned) }
        }
        if waitsForOthers(step) {
            waitedFor = step.title
            touched.addUnknown(by: step.title)
        }
        finish(planned)
    }

    /// Records why a step has no predicted effects.
    func recordOutcome(_ outcome: StepOutcome, in planned: inout PlannedStep) {
        planned.record.status = outcome.status
        planned.record.error = outcome.failure
        if setting.client == nil, outcome.status == .undetermined, planned.step.group == nil,
            let intent = planned.step.intent(in: scope.current, showsValues: !setting.isFromCommandLine)
        {
            planned.record.notes.append(intent)
        }
        planned.mayChangeAnything = outcome.status == .undetermined && changesCluster(planned.step)
        guard planned.mayChangeAnything else { return }
        planned.mayDestroyAnything = canDestroy(planned.step, in: setting.scope.version)
        planned.needsMoreInVersion2 = !planned.mayDestroyAnything && canDestroy(planned.step, in: .two)
    }

    /// Adds a step to the plan, and makes its outcome visible to later steps.
    mutating func finish(_ planned: PlannedStep) {
        let step = planned.step
        if planned.mayChangeAnything || planned.mayFindOtherFile { touched.addUnknown(by: step.title) }
        if planned.mayChangeAnything {
            let mayAddVoter = step.withInner.contains { setting.catalog.action(named: $0.action)?.mayAddVoter == true }
            if mayAddVoter { mayHaveAddedVoter = step.title }
        }
        if let id = step.id {
            statuses[id] = planned.record.status
            uncertainSteps[id, default: []].formUnion(planned.successUncertainties)
        }
        if planned.record.status == .skipped { scope.record(step, status: .skipped, outputs: [:]) }
        self.planned.append(planned)
    }

    // MARK: One step

    /// An invalid timeout is a failure now; one that is not known yet does not change the effects.
    func checkTime(of step: PlaybookStep) throws(StepOutcome) {
        guard case .invalid(let findings)? = step.timeout?.bind(in: scope.current) else { return }
        throw StepOutcome(StepFailure(findings))
    }

    func bind(_ step: PlaybookStep) throws(StepOutcome) -> any Action {
        switch setting.catalog.bind(step.action, step.arguments, in: scope.current) {
        case .bound(let action)?: return action
        case .unknown(let names)?:
            let used = names.isEmpty ? "the results of earlier steps" : names.joined(separator: ", ")
            throw .undetermined("it uses \(used)")
        case .invalid(let findings)?:
            let failure = StepFailure(findings)
            if let writer = touched.stepWritingFiles, step.arguments.namesAFile {
                throw .undetermined("\(failure.message); but step \"\(writer)\" writes a file first")
            }
            throw .failed(failure.message, help: failure.help)
        case nil: throw .failed("unknown action \"\(step.action)\"")
        }
    }

    static let offline = "an offline plan does not contact the cluster"

    /// - Parameter state: what to read instead of the setting's cluster or state.
    func context(of step: PlaybookStep, reading state: RecordedState? = nil) throws(StepOutcome) -> StepContext {
        let state = state ?? setting.recorded?.state
        guard let client = state == nil ? setting.client : NoConnection.client else {
            throw .withoutCluster(Self.offline)
        }
        var context = StepContext(
            client: client, clusterID: view?.id, step: step.number, scope: scope.current, log: setting.log,
            secrets: setting.secrets, operatorPrompt: setting.operatorPrompt, showsValues: step.showsValues,
            planned: view, expected: expected)
        (context.clusters, context.lockKey) = (setting.clusters, setting.playbook.lock.key)
        (context.control, context.recorded) = (setting.control, state.map(RecordedCluster.init))
        context.expectsError = step.expectedError != nil
        context.approved = setting.approved
        (context.usesKeys, context.usesValues) = setting.uses(of: step, isReported: setting.isOnlyPlanned)
        let takesLock = setting.isLocked && view.map { $0.hasAlarm(.noSpace) || $0.hasAlarm(.corrupt) } != true
        context.lockRevisions = takesLock ? 1 : 0
        return context
    }

    private func predicted(
        _ action: any Action, _ step: PlaybookStep, _ before: EarlierAttempt, _ assumed: inout [String]
    ) async throws(StepOutcome) -> Result<any PlannedAction, StepFailure> {
        var context = try context(of: step)
        context.before = before
        context.deadline = (try? step.timeout?.length(in: scope.current)).map { .now + $0.duration }
        let result: Result<any PlannedAction, StepFailure>
        do throws(StepFailure) { result = .success(try await action.planned(in: context)) } catch {
            result = .failure(await withOtherSecrets(error, of: action).reported(in: setting.scope.version))
        }
        assumed = try expectAnswered(action, in: context)
        return result
    }

    /// If a step fails because a secret is missing, the failure names those that other steps miss, too.
    private func withOtherSecrets(_ failure: StepFailure, of action: any Action) async -> StepFailure {
        guard failure.kind == .configuration, setting.client != nil else { return failure }
        let others = setting.playbook.allSteps.filter { setting.leftOut[$0.number] == nil }.compactMap { try? bind($0) }
        // A command is not run only to improve a message.
        let references = ([action] + others).flatMap(\.secretReferences).filter {
            if case .command = $0 { false } else { true }
        }
        let all = await setting.secrets.missing(of: references)
        return all.flatMap { $0.message.contains(failure.message) ? $0 : nil } ?? failure
    }

    /// A failure counts only as an uncertainty if an earlier step may fix it.
    private func settled(
        _ outcome: Result<any PlannedAction, StepFailure>, _ uncertainties: [String]
    ) throws(StepOutcome) -> any PlannedAction {
        do { return try outcome.get() } catch {
            if error.isOpen { throw .undetermined(error.message) }
            let reasons = uncertainties + (waitedFor.map { ["step \"\($0)\" waits for others first"] } ?? [])
            let mayBeMended =
                error.kind == .file
                ? touched.stepWritingFiles != nil : [.failed, .refused, .conflict, .denied].contains(error.kind)
            guard mayBeMended, !reasons.isEmpty else { throw StepOutcome(error) }
            throw .undetermined("\(error.message); but \(reasons.joined(separator: ", and "))")
        }
    }

    /// A saved plan is refused before its first change if it would lose a value that the reviewer has not seen.
    private mutating func compareWithReview(_ effects: [Effect], of step: PlaybookStep) async {
        guard let approved = setting.approved, earlierRun == nil, unreviewed == nil,
            let context = try? context(of: step)
        else { return }
        do { try await approved.keys.expectUnchanged(effects, hasBegun: false, ClusterReader(context)) } catch {
            unreviewed = error
        }
    }

    /// Whether the step will fail as expected, and therefore change nothing.
    private func recordExpectedFailure(
        _ outcome: Result<any PlannedAction, StepFailure>, in planned: inout PlannedStep, _ uncertainties: [String]
    ) -> Bool {
        guard let expected = planned.step.expectedError, case .failure(let failure) = outcome, expected.fits(failure)
        else { return false }
        planned.record.status = uncertainties.isEmpty ? .planned : .may
        planned.record.notes = ["fails as expected: \(failure.message)"]
        return true
    }

    /// The notes about the prompt before a step and the lease during it.
    func notes(around step: PlaybookStep) -> [String] { question(before: step) + keptAlive(during: step) }

    /// The prompt before a step, as a note.
    private func question(before step: PlaybookStep) -> [String] {
        guard let question = step.question, case .bound(let text) = question.bind(in: scope.current) else { return [] }
        return ["asks first: \(text)"]
    }

    // MARK: Its effects

    private mutating func recordEffects(
        of ready: any PlannedAction, in planned: inout PlannedStep, _ uncertainties: [String], _ place: Placement,
        unknown: [String]
    ) {
        let possible = uncertainties.isEmpty ? [] : possibleEffects(of: ready, planned.step)
        let outputs = ready.outputs.filter { possible.isEmpty && !unknown.contains($0.key) }
        planned.record.status = uncertainties.isEmpty ? .planned : .may
        planned.record.notes = notes(around: planned.step) + ready.notes + uncertainties.map { "may differ: \($0)" }
        planned.record.changed = (ready.effects + possible).contains { $0.change.facts.kind != .file }
        for effect in ready.effects + possible { recordEffect(effect, in: &planned, uncertainties, place) }
        postponeConfirmation(of: possible, in: &planned)
        if setting.catalog.action(named: planned.step.action)?.findsKeysToDelete == true {
            // Several keys that the playbook does not name are as hard to bring back as a range.
            let deletions = ready.effects.indices.filter { ready.effects[$0].deletesKey }
            if deletions.count > 1 { for index in deletions { planned.record.effects[index].kind = .destructive } }
        }
        if uncertainties.isEmpty { scope.expect(planned.step, outputs: outputs) }
        planned.record.outputs = RecordedOutput.list(outputs, showingValues: planned.step.showsValues)
    }

    private mutating func recordEffect(
        _ effect: Effect, in planned: inout PlannedStep, _ uncertainties: [String], _ place: Placement
    ) {
        var effect = effect
        if let uncertainty = uncertainties.first { effect.certainty = .may(uncertainty) }
        if effect.value != nil, let reason = valueMayDiffer(planned.step) {
            (effect.value, effect.contents.new, effect.contents.old) = (nil, nil, nil)
            if !planned.record.notes.contains(reason) { planned.record.notes.append(reason) }
        }
        let refusal = judge(effect, in: &planned, place)
        let outcome: EffectRecord.Outcome = refusal == nil ? .planned : .refused
        let severity = setting.severity(at: place)
        var record = EffectRecord(effect, kind: severity.kind(of: effect), outcome: outcome)
        // The later of the two is the last to be compacted.
        record.reviewedRevision = effect.contents.oldRevision.map { max($0, view?.revision ?? 0, 1) }
        record.diff = setting.shownValues.diff(of: effect, setting.redact)
        planned.record.effects.append(record)
        if severity.version == .one, severity.isStricterInVersion2(effect) { planned.needsMoreInVersion2 = true }
        touched.add(effect.change, by: planned.step.title)
        switch effect.change {
        case .auth, .revision: if !place.isConditional { expected.append(effect) }
        default: break
        }
        guard let refusal, planned.record.error == nil else { return }
        planned.record.status = .refused
        planned.record.error = FailureRecord(refusal)
    }

    /// What the guards say about an effect in the simulated cluster.
    func verdicts(on effect: Effect) -> [GuardVerdict] {
        guard let view = simulation?.view else { return [] }
        return effect.change.facts.guards.map { $0.rule(on: effect, seeing: view, in: setting.scope.version) }
    }

    /// Checks the guards of an effect in the simulated cluster. Returns the refusal, or nil.
    private mutating func judge(
        _ effect: Effect, in planned: inout PlannedStep, _ place: Placement
    ) -> StepFailure? {
        if let lock = effect.change.ownLock(setting.playbook.lock.key) { return lock }
        guard var simulation else { return nil }
        var refusal: StepFailure?
        for verdict in verdicts(on: effect) {
            planned.record.guards.append(verdict)
            guard verdict.ruling == .refuses, refusal == nil else { continue }
            let again =
                (waitedFor ?? mayHaveAddedVoter).map { "after \"\($0)\"" }
                ?? (place.isConditional ? "before the step" : nil)
            if let again {
                planned.record.notes.append(
                    "guard \(verdict.name) would refuse now (\(verdict.detail)); it is checked again \(again)")
            } else {
                refusal = .refused(by: verdict)
            }
        }
        let before = simulation
        let lost = simulation.apply(effect)
        if lost != nil
            || planned.record.guards.suffix(effect.change.facts.guards.count).contains(where: { $0.ruling == .refuses })
        {
            simulation.restoreMargin(of: before)
        }
        if let lost, refusal == nil, !place.isConditional {
            if let mayHaveAddedVoter {
                planned.record.notes.append("without the voter that \"\(mayHaveAddedVoter)\" may make: \(lost)")
            } else {
                refusal = StepFailure(.refused, lost)
            }
        }
        self.simulation = simulation
        return refusal
    }

    static func known(_ names: [String]) -> String {
        names.isEmpty ? "known only at run time" : "known only at run time (\(names.joined(separator: ", ")))"
    }

    func waitsForOthers(_ step: PlaybookStep) -> Bool {
        setting.catalog.action(named: step.action)?.waitsForOthers == true
    }

    func changesCluster(_ step: PlaybookStep) -> Bool {
        step.withInner.contains { $0.group == nil && setting.catalog.action(named: $0.action)?.changesCluster ?? true }
    }

    private func canDestroy(_ step: PlaybookStep, in version: LanguageVersion) -> Bool {
        step.withInner.contains { step in
            guard step.group == nil else { return false }
            guard let action = setting.catalog.action(named: step.action) else { return true }
            return action.canDestroy || version >= .two && action.canDropAccessRules
        }
    }
}

extension Result where Failure == StepFailure {
    fileprivate var restsOn: [Subject]? { if case .failure(let failure) = self { failure.restsOn } else { nil } }
}
