package import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// The user that a step runs as, the prompt before it, and the checks before an instruction to the operator.
extension Runner {
    /// The logins that are known before the first step.
    var logins: [LoginFields] {
        plan.steps.filter { $0.record.status != .skipped }.compactMap { scope.login(of: $0.step)?.value }
    }

    /// The client for a step.
    func client(of step: PlaybookStep, _ own: EtcdClient) async throws(StepFailure) -> EtcdClient {
        guard let binding = scope.login(of: step) else { return own }
        switch binding {
        case .bound(let login):
            let secret = try await configuration.host.secrets.resolve(login.password)
            guard let password = secret.revealText(), !password.isEmpty else {
                throw StepFailure(.configuration, "the password of user \(login.username) is empty or not valid UTF-8")
            }
            return own.acting(as: { .user(name: login.username, password: password) })
        case .unknown(let names):
            throw StepFailure(
                .failed, "cannot determine the user to run as, no value for: \(names.joined(separator: ", "))")
        case .invalid(let findings): throw StepFailure(findings)
        }
    }

    /// Why the run must not start: a step has a prompt, and there is no terminal. If backups come before that step, the
    /// run takes them first.
    mutating func unansweredOrPostponed() -> StepFailure? {
        guard let failure = unanswered() else { return nil }
        let first = plan.steps.prefix { $0.step.question == nil || $0.record.status == .skipped }
        guard plan.beginsWithFiles, first.contains(where: \.writesFile) else { return failure }
        outcome.plannedFailure = outcome.plannedFailure ?? failure
        return nil
    }

    private func unanswered() -> StepFailure? {
        guard configuration.host.operatorPrompt == nil, !configuration.consent.isConfirmed else { return nil }
        let asking = plan.steps.first { $0.step.question != nil && $0.record.status != .skipped }
        return asking.map { planned in
            StepFailure(
                .refused,
                "step \(planned.record.number), \"\(planned.record.title)\", needs a confirmation, and there is "
                    + "no terminal to ask on",
                help: "run the playbook in a terminal, or confirm in advance with --confirm and the playbook's name",
                next: .confirm)
        }
    }

    /// Shows the prompt of a step.
    ///
    /// - Returns: whether there was a prompt.
    /// - Throws: `cancelled` if the operator declines; `timedOut` if the time limit of a group has passed.
    func ask(before step: PlaybookStep, _ time: BlockTime?) async throws(StepFailure) -> Bool {
        guard let question = step.question, !configuration.consent.isConfirmed else { return false }
        guard let operatorPrompt = configuration.host.operatorPrompt else {
            throw StepFailure(.refused, "it needs a confirmation, and there is no terminal to ask on")
        }
        switch question.bind(in: scope.current) {
        case .bound(let text): try await Self.confirm(text, operatorPrompt, context(of: step), time)
        case .unknown(let names):
            throw StepFailure(.failed, "cannot evaluate its prompt, no value for: \(names.joined(separator: ", "))")
        case .invalid(let findings): throw StepFailure(findings)
        }
        return true
    }

    private static func confirm(
        _ text: String, _ operatorPrompt: any OperatorPrompt, _ context: StepContext?, _ time: BlockTime?
    ) async throws(StepFailure) {
        let (answer, isLate) = await within(time?.left) { () async -> Result<Void, StepFailure> in
            do throws(StepFailure) {
                guard let context else { return .success(try await operatorPrompt.confirm(text)) }
                return .success(try await operatorPrompt.confirm(text, watching: ClusterReader(context)))
            } catch { return .failure(error) }
        }
        if isLate, let time { throw StepFailure(.timedOut, "\(time.words): there was no reply to its prompt") }
        try answer?.get()
    }

    // MARK: Checks before an instruction

    /// A check says nothing any more after a change, or after the operator has done something.
    mutating func rememberCheck(
        _ step: PlaybookStep, _ record: StepRecord, _ place: Placement, isRecalled: Bool
    ) {
        let action = configuration.catalog.action(named: step.action)
        if record.changed || action?.has(.waitsForOthers) == true { recalledChecks = [] }
        guard isRecalled, action?.has(.check) == true, record.status == .succeeded, step.expectedError == nil else {
            return
        }
        recalledChecks.append((step, place))
    }

    /// The checks to make again before an instruction to the operator: those whose names have the same values here.
    mutating func checksToRepeat(
        before step: PlaybookStep, _ place: Placement
    ) async throws(StepFailure) -> [StepAttempts] {
        guard configuration.catalog.action(named: step.action)?.has(.waitsForOthers) == true else { return [] }
        var checks: [StepAttempts] = []
        for check in recalledChecks where place.iterations.starts(with: check.place.iterations) {
            checks.append(
                StepAttempts(
                    step: check.step, catalog: configuration.catalog,
                    context: try await context(of: check.step, check.place),
                    blockTime: place.time))
        }
        return checks
    }
}

/// Asks the operator.
package protocol OperatorPrompt: Sendable {
    /// Shows a message and returns when the operator confirms it.
    ///
    /// - Throws: `cancelled` if the operator declines.
    func confirm(_ message: String) async throws(StepFailure)
}
