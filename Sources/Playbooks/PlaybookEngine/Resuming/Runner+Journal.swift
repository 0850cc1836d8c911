import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The journal of a run, and how a resumed run follows it.
extension Runner {
    var header: JournalHeader {
        var header = JournalHeader(
            playbook: configuration.identity, run: RunIdentity(id: configuration.runID, started: configuration.started),
            origin: configuration.reporting.origin)
        header.cluster = plan.view.map { configuration.record(of: $0) }
        header.quorum = startMargin
        header.warnings = configuration.reporting.warnings
        header.sources = configuration.journal == nil ? nil : plan.sources
        for planned in plan.steps where planned.isCertain {
            let pinned = planned.action?.effects.pinnedMembers ?? [:]
            if !pinned.isEmpty { header.pinned[planned.record.number] = pinned }
        }
        return header
    }

    var resumption: JournalResumption {
        JournalResumption(started: .now(), person: configuration.reporting.origin.person, kept: cursor.count)
    }

    /// The members that the original plan was made for, if this run is resumed.
    func pinnedBefore(_ step: PlaybookStep, _ placement: Placement) -> [String: MemberReference] {
        guard !placement.isRepeated else { return [:] }
        return configuration.history?.header.pinned[step.number] ?? [:]
    }

    // MARK: Decisions

    /// The decision that the interrupted run made here; otherwise makes it now, and writes it to the journal.
    ///
    /// - Parameters:
    ///   - loop: the loop whose items or next member are decided; nil for other decisions.
    ///   - now: returns nil if there is nothing to decide.
    /// - Throws: the failure of `now`, or of the loop in the interrupted run; `unknown` if the playbook no longer matches
    ///   the journal.
    mutating func decide<Kind>(
        _ kind: KeyPath<ParsedJournal.Entry, Kind?>, at path: StepPath, of loop: StepPath? = nil,
        _ now: (inout Runner) async throws(StepFailure) -> ParsedJournal.Entry?
    ) async throws(StepFailure) -> Kind? {
        if let earlier = try cursor.expect(kind, at: path, of: loop) { return earlier }
        guard let decision = try await now(&self) else { return nil }
        cursor.record(decision)
        return decision[keyPath: kind]
    }

    /// Writes to the journal that a step has ended, or does not run.
    ///
    /// - Returns: the record; that of the interrupted run if it has one.
    @discardableResult
    mutating func keep(
        _ record: StepRecord, of step: PlaybookStep, at path: StepPath, _ outputs: [String: Value] = [:]
    ) -> StepRecord {
        if let before = cursor.take(\.step, at: path)?.whole { return before }
        cursor.record(.step(line(of: step, at: path, record, outputs)))
        return record
    }

    func line(
        of step: PlaybookStep, at path: StepPath, _ record: StepRecord, _ outputs: [String: Value]
    ) -> JournalStep {
        let showsValues = configuration.survey.showingValues.contains(path.step)
        var ended = JournalStep(
            path, record, outputs: outputs.mapValues { JournalValue($0, showingValues: showsValues) },
            goesOn: step.goesOn(after: record))
        if configuration.consent.approval?.saved != nil { ended.revision = configuration.log.newestRevision }
        return ended
    }

    // MARK: Steps of the interrupted run

    /// Adds the records of all steps if none of them runs.
    mutating func addAllUnreached() {
        for step in configuration.playbook.steps { addUnreached(step, .top) }
        guard let done = configuration.history?.steps else { return }
        let numbers = Set(done.map(\.number))
        records = StepRecords(done + records.all.filter { !numbers.contains($0.number) })
    }

    /// Uses the result that a step had before the run was interrupted.
    mutating func recall(_ done: JournalStep, of step: PlaybookStep, _ placement: Placement) async -> StepFailure? {
        if isToSettle(done, placement) { return await settle(done, of: step, placement) }
        noteIfWorkIsLeftOut(done.record)
        var record = done.whole
        configuration.log.recall(record)
        var outputs = done.outputs.compactMapValues(\.value)
        let lost = done.outputs.filter { $0.value.value == nil }.map(\.key).sorted()
        if !lost.isEmpty, record.status == .succeeded, mayReadAgain(step) {
            let revision: Int64? = if case .integer(let value)? = outputs[CommonOutput.revision] { value } else { nil }
            let again = await result(of: step, placement, earlierReadRevision: revision)
            if again.failure == nil, outputs.allSatisfy({ $0 == CommonOutput.revision || again.outputs[$0] == $1 }) {
                outputs.merge(again.outputs) { known, _ in known }
                record.outputs = RecordedOutput.list(outputs, showingValues: step.showsOldValues)
                record.notes.append("read again when the run was resumed, because the journal does not store values")
            }
        }
        scope.record(step, status: record.status, outputs: outputs)
        for name in lost where outputs[name] == nil {
            scope.lose(
                name, of: step, because: "the journal does not store values, and step \"\(step.title)\" has already run"
            )
        }
        await logIn(after: step, record.effects)
        records.put(record, at: done.path)
        return judge(step, record)
    }

    /// Ends a run that no longer matches its journal.
    mutating func lose(_ step: PlaybookStep, _ placement: Placement, _ failure: StepFailure) -> StepFailure? {
        var record = StepRecord(step, placement)
        fail(step, failure, in: &record)
        records.put(record, at: placement.path(of: step))
        return judge(step, record)
    }

    private func mayReadAgain(_ step: PlaybookStep) -> Bool {
        guard step.id != nil, let action = configuration.catalog.action(named: step.action) else { return false }
        return !action.changesCluster && !action.has(.waitsForOthers) && !action.has(.unconditional)
    }

    /// Logs in as the run did after these effects of a step.
    private func logIn(after step: PlaybookStep, _ effects: [EffectRecord]) async {
        guard effects.contains(where: \.isOfAuth), let context = context(of: step),
            case .bound(let action)? = configuration.catalog.bind(step.action, step.arguments, in: context.scope)
        else { return }
        await action.logIn(after: effects, context)
    }

    /// The changes of users and roles that the interrupted run has made or begun, by the numbers of their steps.
    private var authChanges: [(step: Int, effects: [EffectRecord])] {
        guard let history = configuration.history else { return [] }
        let ended = history.entries.compactMap(\.step).map { ($0.path.step, $0.record.changes) }
        let begun = history.intents.map { ($0.key.step, $0.value.flatMap(\.intent.effects)) }
        return (ended + begun).filter { $0.1.contains(where: \.isOfAuth) }
    }

    /// Logs in as the run did when it was interrupted.
    func logInAsBefore() async {
        for (number, effects) in authChanges {
            guard let step = configuration.playbook.allSteps.first(where: { $0.number == number }) else { continue }
            await logIn(after: step, effects)
        }
    }

    /// What to do about a rejected login if the run has set the password of its own user; nil if it has not.
    func ownPasswordHelp() async -> String? {
        guard let user = await configuration.client?.username(),
            authChanges.contains(where: { $0.effects.contains { $0.setsPassword(of: user) } })
        else { return nil }
        return "this run has changed the password of user \(user): resume it with the new password"
    }

    // MARK: Checks before an instruction

    /// A check says nothing any more after a change, or after the operator has done something.
    mutating func rememberCheck(
        _ step: PlaybookStep, _ record: StepRecord, _ placement: Placement, isRecalled: Bool
    ) {
        let action = configuration.catalog.action(named: step.action)
        if record.changed || action?.has(.waitsForOthers) == true { recalledChecks = [] }
        guard isRecalled, action?.has(.check) == true, record.status == .succeeded, step.expectedError == nil else {
            return
        }
        recalledChecks.append((step, placement))
    }

    /// The checks to make again before an instruction to the operator: those whose names have the same values here.
    mutating func checksToRepeat(
        before step: PlaybookStep, _ placement: Placement
    ) async throws(StepFailure) -> [StepAttempts] {
        guard configuration.catalog.action(named: step.action)?.has(.waitsForOthers) == true else { return [] }
        var checks: [StepAttempts] = []
        for check in recalledChecks where placement.iterations.starts(with: check.placement.iterations) {
            checks.append(
                StepAttempts(
                    step: check.step, catalog: configuration.catalog,
                    context: try await context(of: check.step, check.placement),
                    blockTime: placement.time))
        }
        return checks
    }

}
