import ClusterObservation
import EtcdClient
import PlaybookLanguage
package import PlaybookRecord
import YAMLSyntax

/// Runs a plan step by step, and creates its record.
package struct Runner: PlaybookWalk {
    var setting: RunSetting
    let plan: Plan
    /// The plan's ``Plan/badEnd``, which looks at every step.
    var plannedEnd: StepFailure?
    /// Whether another run does the work, so that only the backups remain.
    var leavesWork = false
    var scope: RunScope
    var records = StepRecords()
    /// The status of each step, by id; the latest one if the step ran several times.
    var statuses: [String: StepRecord.Status] = [:]
    private var failure: StepFailure?
    var worst: Verdict = .done
    /// Why the run fails although it continues to its end: it has left out work because a response was lost.
    var leftBehind: StepFailure?
    private let planned: [Int: [PlannedStep]]
    /// The plans of iterations that the run may use.
    private let iterations: [StepPath: any PlannedAction]
    private let count: Int
    /// The checks for which the result of the plan is enough while nothing has changed, by number.
    private let plannedChecks: Set<Int>
    /// The steps whose values may be shown, by number.
    let showingValues: Set<Int>
    /// The deadline of the run; nil if there is none.
    var end: RunEnd?
    var course: Course
    /// The outputs of the latest step.
    var outputs: [String: Value] = [:]
    /// When the cluster was last observed for expressions; nil if it may have changed since.
    var seenAt: ContinuousClock.Instant?
    /// The run lock; nil if the run takes none.
    var lock: RunLock?
    /// The checks that the interrupted run made since its last change, and where.
    var recalledChecks: [(step: PlaybookStep, place: Placement)] = []
    /// For a saved plan: the steps whose results are yet to be judged, and the items that had begun before an interruption.
    var unjudged: ArraySlice<PlaybookStep> = []
    private(set) var visited: [Int: Set<String?>] = [:]
    var wasRescued = false
    private var planIsOld = false
    private var hasBegun = false
    /// When the endpoints were last read from the cluster.
    var lastSync: ContinuousClock.Instant?

    init(_ plan: Plan, _ setting: RunSetting) {
        self.setting = setting
        self.plan = plan
        plannedEnd = plan.badEnd
        scope = RunScope(
            setting.scope, run: setting.runID, started: setting.started, context: setting.contextOfRun)
        if let view = plan.view { scope.update(view) }
        planned = Dictionary(grouping: plan.steps, by: \.step.number)
        iterations = Dictionary(
            plan.steps.filter(\.isCertainIteration).compactMap { step in step.action.map { (step.path, $0) } }
        ) { first, _ in first }
        if setting.approval?.saved != nil { unjudged = setting.playbook.allSteps[...] }
        count = setting.playbook.allSteps.count
        plannedChecks = plan.hasChanges ? [] : setting.checksThatFollowPlan
        showingValues = Set(setting.playbook.allSteps.filter(\.showsValues).map(\.number))
        course =
            setting.history.map { Course($0, setting.playbook, setting.journal) } ?? Course(setting.journal)
    }

    /// The record of a plan that is not run.
    package static func record(of plan: Plan, _ setting: RunSetting, verdict: Verdict? = nil) -> RunRecord {
        var record = RunRecord(
            kind: .plan, verdict: verdict ?? plan.verdict, playbook: setting.identity,
            cluster: plan.view.map { setting.record(of: $0) },
            run: RunIdentity(
                id: setting.runID, started: setting.started, ended: .now(), person: setting.origin.person),
            quorum: plan.quorum, steps: plan.steps.map(\.record), warnings: plan.warnings(setting))
        record.error = plan.blocker.map { FailureRecord($0) }
        record.changed = plan.hasChanges
        record.confirmation = !plan.hasChanges ? RunRecord.Confirmation.none : plan.needsName ? .name : .yes
        record.against = setting.recorded.map { RunRecord.Source(path: $0.path, recorded: $0.state.recorded) }
        return record
    }

    /// Runs the plan. Never throws: the record has the verdict.
    package static func run(_ plan: Plan, _ setting: RunSetting) async -> RunRecord {
        var runner = Runner(plan, setting)
        return await runner.run()
    }

    /// The record of a run that is refused before its first step.
    ///
    /// - Parameter objection: why the plan does not run, such as a missing confirmation.
    package static func refuse(_ plan: Plan, _ setting: RunSetting, because objection: FailureRecord) -> RunRecord {
        var runner = Runner(plan, setting)
        for step in setting.playbook.steps { runner.addUnreached(step, .top) }
        var record = runner.record(seconds: nil)
        record.verdict = .refused
        record.exitCode = Verdict.refused.exitCode
        record.error = objection
        // A run that does not start leaves nothing out.
        record.warnings.removeAll(where: (setting.approval?.result.omissions ?? []).contains)
        return record
    }

    /// Runs the plan, or records why it must not run.
    mutating func run() async -> RunRecord {
        let start = ContinuousClock.now
        await leaveWorkIfLocked()
        failure = leavesWork ? plan.failure : plan.blocker
        if failure == nil { failure = findEnd() }
        if failure == nil { failure = unansweredOrPostponed() }
        if failure == nil { failure = await missingSecret() }
        if failure == nil { failure = await begin() }
        if failure == nil {
            hasBegun = true
            failure = await walkSteps(setting.playbook.steps, .top)
            failure = failure ?? leftBehind
            do throws(StepFailure) { if failure == nil { try await expectResults(before: .max) } } catch {
                failure = error
            }
        } else {
            // The run was rejected, so it has neither started nor resumed.
            if failure?.kind == .cancelled, setting.history?.isOpen == true { worst = .unknown }
            await course.withdraw()
            addAllUnreached()
        }
        var record = record(seconds: start.duration(to: .now) / .seconds(1))
        if hasBegun { record.remaining = await ClosingCheck(after: record, from: plan.view, setting)?.problem() }
        if let warning = record.remainingWarning { record.warnings.append(warning) }
        record.add(closing: await finish(record))
        return record
    }

    /// Makes every step observe the cluster again, because another run may have changed it since the plan.
    mutating func forgetPlanned() {
        planIsOld = true
        seenAt = nil
    }

    /// Runs an action, or uses the result that it had before the run was interrupted.
    mutating func visitAction(_ step: PlaybookStep, _ place: Placement) async -> StepFailure? {
        let path = place.path(of: step)
        do throws(StepFailure) {
            if let done = try course.expect(\.step, at: path) {
                rememberCheck(step, done.record, place, isRecalled: true)
                if done.record.status == .succeeded { visited[step.number, default: []].insert(done.record.item) }
                acceptAnswer(to: step, done.outputs.compactMapValues(\.value), place)
                return await recall(done, of: step, place)
            }
        } catch {
            return lose(step, place, error)
        }
        let record = if let done = finished(step, place) { done } else { await carryOut(step, place) }
        rememberCheck(step, record, place, isRecalled: false)
        acceptAnswer(to: step, outputs, place)
        records.put(record, at: path)
        return conclude(step, record, place)
    }

    private func record(seconds: Double?) -> RunRecord {
        let changed = setting.log.hasChanged
        // A run that has stopped at a safe point can be resumed, and this one cannot.
        let isOver = failure?.cause == .cleanedUp
        let ended = isOver ? .failed : failure.map { Verdict($0, afterChange: changed) } ?? worst
        let verdict = worst == .unknown ? .unknown : ended
        var record = RunRecord(
            kind: .run, verdict: verdict, playbook: setting.identity, cluster: plan.view.map { setting.record(of: $0) },
            run: RunIdentity(
                id: setting.runID, started: setting.started, ended: .now(), seconds: seconds,
                person: setting.origin.person),
            quorum: quorum, steps: records.all, warnings: plan.warnings(setting))
        record.error = failure.map { FailureRecord($0) }
        return record
    }

    /// The lowest quorum margin of the changes that were made, or that of the start.
    private var quorum: QuorumMargin? {
        [startMargin, setting.log.lowestMargin].compactMap(\.self).min { $0.margin < $1.margin }
    }

    /// The quorum margin before the first change.
    var startMargin: QuorumMargin? {
        setting.history?.quorum ?? plan.view.flatMap { $0.showsMargin ? PlanSimulation($0).lowestMargin : nil }
    }

    // All secrets are resolved before the first change, so that a missing one changes nothing.
    private func missingSecret() async -> StepFailure? {
        await setting.secrets.missing(
            of: plan.steps.flatMap { $0.action?.secretReferences ?? [] } + logins.map(\.password))
    }

    // MARK: One step

    private mutating func carryOut(_ step: PlaybookStep, _ place: Placement) async -> StepRecord {
        var record = start(step, place)
        let start = ContinuousClock.now
        let before = course.earlierAttempt(at: place.path(of: step))
        setting.log.recall(before, step: step.number)
        if !before.calls.isEmpty { visited[step.number, default: []].insert(record.item) }
        do throws(StepFailure) {
            // Inside a loop, later iterations still come to the earlier steps of its block.
            if !place.comesAlways { try await expectResults(before: place.outerLoop ?? step.number) }
            // A step in which the run was interrupted has passed its conditions.
            if before.calls.isEmpty, let reason = try await reasonToSkip(step, place) {
                skip(step, because: reason, in: &record)
            } else {
                let result = await result(of: step, place)
                let changes =
                    setting.catalog.action(named: step.action)?.changesCluster == true
                    && !(result.failure?.code == .authFailed && hasRevokedLogin(of: step))
                recordResult(
                    step.expectedError.map { $0.judge(result, changes: changes) } ?? result, of: step, in: &record)
            }
        } catch {
            fail(step, error, in: &record)
        }
        record.seconds = start.duration(to: .now) / .seconds(1)
        return record
    }

    /// Creates the record of a step that starts.
    mutating func start(_ step: PlaybookStep, _ place: Placement) -> StepRecord {
        outputs = [:]
        var record = StepRecord(step, place)
        record.started = .now()
        let title = record.title + (record.item.map { " [\($0)]" } ?? "")
        setting.log.report(.stepStarted(number: record.number, count: count, title: title, action: record.action))
        setting.log.restart(step.number)
        lock?.setStep(words(step))
        return record
    }

    /// Records that a step does not run.
    mutating func skip(_ step: PlaybookStep, because reason: String, in record: inout StepRecord) {
        record.status = .skipped
        record.error = FailureRecord(kind: "skipped", message: reason)
        scope.record(step, status: .skipped, outputs: [:])
    }

    /// Records that a step failed before it started.
    mutating func fail(_ step: PlaybookStep, _ failure: StepFailure, in record: inout StepRecord) {
        record.status = StepRecord.Status(failure)
        record.error = FailureRecord(failure)
        scope.record(step, status: record.status, outputs: [:])
    }

    /// Records how a step ended.
    ///
    /// - Returns: why the following steps must not run; nil if they may.
    mutating func conclude(_ step: PlaybookStep, _ record: StepRecord, _ place: Placement) -> StepFailure? {
        keep(record, of: step, at: place.path(of: step), step.group == nil ? outputs : [:])
        return judge(step, record)
    }

    /// Returns why the steps after this one must not run; nil if they may.
    mutating func judge(_ step: PlaybookStep, _ record: StepRecord) -> StepFailure? {
        if let id = scope.id(of: step) { statuses[id] = record.status }
        let hasWaited = setting.catalog.action(named: step.action)?.has(.waitsForOthers) == true
        if record.changed || record.status == .unknown || hasWaited { seenAt = nil }
        setting.log.addWarnings(record.notes, step: record.number)
        setting.log.report(.stepEnded(record))
        guard record.status != .skipped, let error = record.error else { return nil }
        let kind = StepFailure.Kind(rawValue: error.kind) ?? .failed
        if kind == .unknown || record.isOpen { worst = .unknown }
        guard !step.goesOn(after: record) else {
            worst = worst == .unknown ? .unknown : .failed
            return nil
        }
        // The message of a group already names the step that failed.
        guard step.group == nil else { return StepFailure(kind, error.message, advisedAs: StepFailure(error)) }
        let item = record.item.map { " [\($0)]" } ?? ""
        return StepFailure(
            kind, "step \(record.number), \"\(record.title)\"\(item): \(error.message)", advisedAs: StepFailure(error))
    }

    /// - Parameter earlierReadRevision: the revision at which the step read before the run was interrupted, if it only
    ///   reads again.
    mutating func result(
        of step: PlaybookStep, _ place: Placement, earlierReadRevision: Int64? = nil
    ) async -> StepResult {
        var context: StepContext
        let keeper: LeaseKeeper?
        do throws(StepFailure) {
            context = try await self.context(of: step, place)
            keeper = try self.keeper(of: step)
        } catch { return StepResult(failure: error) }
        context.before.readRevision = earlierReadRevision
        context.leases = place.leases + (keeper.map { [$0] } ?? [])
        context.followsPlan = plannedChecks.contains(step.number) && !setting.log.hasChanged
        let plan = planIsOld ? nil : certainPlan(step, place)
        if step.retry != nil || place.retryOfUnknown != nil { context.calls = StepCalls(context.before.calls) }
        if place.isCleanedUp, earlierReadRevision == nil, !context.before.calls.isEmpty {
            context.unlessComplete = .cleanedUp
        }
        let access = await access(for: step, context)
        let attempts = StepAttempts(
            step: step, catalog: setting.catalog, context: context, blockTime: place.time,
            blockRetry: place.retryOfUnknown, spent: self.plan.waitedForCluster[step.number] ?? .zero)
        let run: @Sendable () async -> StepResult = { await attempts.run(from: plan).judged(by: access) }
        guard let keeper, let client = setting.client else { return await run() }
        return await keeper.whileRenewing(client) { () async -> StepResult in
            if let loss = keeper.loss { return StepResult(failure: loss) }
            var result = await run()
            result.failure = result.failure ?? keeper.loss
            return result
        }
    }

    private func certainPlan(_ step: PlaybookStep, _ place: Placement) -> (any PlannedAction)? {
        if let planned = planned(step, place) { return planned.isCertain ? planned.action : nil }
        let compares = setting.catalog.action(named: step.action)?.has(.comparesBeforeWriting) == true
        return compares && !place.isAnotherAttempt ? iterations[place.path(of: step)] : nil
    }

    private func planned(_ step: PlaybookStep, _ place: Placement) -> PlannedStep? {
        place.isRepeated ? nil : planned[step.number]?.first
    }

    /// The context of a step, including its calls from the interrupted run.
    mutating func context(of step: PlaybookStep, _ place: Placement) async throws(StepFailure) -> StepContext {
        guard let client = setting.client else { throw StepFailure(.configuration, "this playbook needs a cluster") }
        var context = StepContext(
            client: try await self.client(of: step, client), overview: client, clusterID: plan.view?.id,
            step: step.number, scope: scope.names(of: step), log: setting.log, run: RunServices(setting),
            showsValues: step.showsValues, approval: setting.approval)
        context.need = setting.needs[step.number] ?? .members
        context.expectsError = step.expectedError != nil
        (context.usesKeys, context.usesValues) = setting.uses(of: step)
        context.report = ReportSoFar(
            playbook: setting.identity, run: setting.runID, cluster: plan.view.map { String($0.id, radix: 16) },
            steps: records.all, redact: setting.redact)
        let planned = planned(step, place)
        let effects = planned?.isCertain == true ? planned?.action?.effects : nil
        context.pinned = effects?.pinnedMembers ?? pinnedBefore(step, place)
        context.path = place.path(of: step)
        context.followsFailure = place.isAnotherAttempt || place.isConditional || place.comesAlways
        if isOnCourse, !context.followsFailure {
            context.approval?.turn = (StepRecord(step, place).item, place.hasFixedItems)
        }
        context.mostChangedKeys = setting.approval?.saved?.review == nil ? 0 : ChangedKeys.mostBound
        context.severity = setting.severity(at: place)
        (context.title, context.action) = (step.title, step.action)
        context.journal = course.journal
        context.checks = try await checksToRepeat(before: step, place)
        context.lock = lock
        context.end = end(at: place)
        context.assumption = setting.assumption
        context.before = course.earlierAttempt(at: context.path)
        if !context.before.calls.isEmpty {
            let effects = context.before.calls.flatMap { $0.intent.effects.map { Effect($0) } }
            context.pinned.merge(effects.pinnedMembers) { $1 }
        }
        return context
    }

    mutating func recordResult(_ result: StepResult, of step: PlaybookStep, in record: inout StepRecord) {
        let log = setting.log.log(of: record.number)
        record.guards = log.guards
        record.changed = log.changed
        record.notes = result.notes + log.notes
        let severity = Severity(version: setting.scope.version, isInLoop: record.iteration != nil)
        record.effects = log.effects(with: result.effects).flatMap { log.records(of: $0, kind: severity.kind(of: $0)) }
        record.error = result.failure.map { FailureRecord($0.reported(in: setting.scope.version)) }
        record.status = result.failure.map { StepRecord.Status($0) } ?? .succeeded
        outputs = result.outputs
        if result.failure == nil, step.expectedError == nil { outputs.merge(log.totals) { $1 } }
        if log.changed, outputs["changed"] != nil { outputs["changed"] = .bool(true) }
        record.outputs = RecordedOutput.list(outputs, showingValues: step.showsValues)
        scope.record(step, status: record.status, outputs: outputs)
    }

    /// Adds the records of a step that is not reached, and of all steps inside it.
    mutating func addUnreached(_ step: PlaybookStep, _ place: Placement) {
        for (step, place) in step.placed(place) {
            forgo(step)
            let path = place.path(of: step)
            let before = course.takeUnreached(path)
            for record in before { records.put(record, at: path) }
            guard before.isEmpty else { continue }
            let planned = place.isRepeated ? [] : planned[step.number] ?? []
            if planned.isEmpty { records.put(keep(StepRecord(step, place), of: step, at: path), at: path) }
            for planned in planned {
                records.put(keep(unreached(planned), of: step, at: planned.path), at: planned.path)
            }
        }
    }

    /// Makes the status of a step that is not reached visible to `rescue` and `always` sections.
    mutating func forgo(_ step: PlaybookStep) {
        scope.record(step, status: .notReached, outputs: [:])
        if let id = scope.id(of: step) { statuses[id] = .notReached }
    }

    /// The record of a step that is not reached: without the predictions of the plan, once the run has started.
    private func unreached(_ planned: PlannedStep) -> StepRecord {
        var record = planned.record
        record.changed = false
        // Whoever confirms a rebuild needs to see what its plan has found on the hosts.
        if hasBegun || !setting.replacesCluster { record.outputs = [] }
        for index in record.effects.indices where record.effects[index].outcome == .planned {
            record.effects[index].outcome = .notReached
        }
        if hasBegun, record.status == .undetermined { record.error = nil }
        if hasBegun || (record.status != .failed && record.status != .refused) { record.status = .notReached }
        return record
    }
}

extension PlaybookStep {
    /// Whether the run continues after a failure of the step because of its `on-failure`.
    func goesOn(after record: StepRecord) -> Bool {
        guard onFailure == .continue, record.status != .skipped, let error = record.error else { return false }
        return StepFailure.Kind(rawValue: error.kind)?.isLast != true
    }
}

extension StepRecord.Status {
    init(_ failure: StepFailure) {
        self =
            switch failure.kind {
            case .refused: .refused
            case .unknown: .unknown
            default: .failed
            }
    }
}

extension Plan {
    fileprivate func warnings(_ setting: RunSetting) -> [String] {
        let links: [String] = view?.missingLinks ?? []
        let omissions: [String] = setting.approval?.result.omissions ?? []
        return setting.warnings + links + faultWarnings + lockWarnings + versionWarnings(setting) + omissions
    }

    /// The known bugs of the members' releases that a step of the plan can trigger.
    private var faultWarnings: [String] {
        let versions = Set(view?.members.compactMap(\.version) ?? [])
        let occasions = steps.flatMap { step in
            step.record.effects.compactMap(\.change.facts.faults) + Array(step.action?.faultOccasions ?? [])
        }
        return versions.sorted().flatMap { ServerFault.warnings(for: $0, Set(occasions + [.always])) }
    }
}
