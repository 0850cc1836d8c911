package import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Asks the operator before the steps that have `confirm:`.
struct StepPrompts {
    private let configuration: RunConfiguration

    init(_ configuration: RunConfiguration) { self.configuration = configuration }

    /// Why the run cannot finish: a step has a prompt, and there is no terminal.
    func unanswered(in plan: Plan) -> StepFailure? {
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
    /// - Throws: `cancelled` if the operator declines; `timedOut` if the time limit of a group has passed.
    func ask(_ question: Question, in scope: Scope, _ context: StepContext?, _ time: BlockTime?)
        async throws(StepFailure)
    {
        guard let operatorPrompt = configuration.host.operatorPrompt else {
            throw StepFailure(.refused, "it needs a confirmation, and there is no terminal to ask on")
        }
        switch question.bind(in: scope) {
        case .bound(let text): try await Self.confirm(text, operatorPrompt, context, time)
        case .unknown(let names):
            throw StepFailure(.failed, "cannot evaluate its prompt, no value for: \(names.joined(separator: ", "))")
        case .invalid(let findings): throw StepFailure(findings)
        }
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

}

extension Plan {
    /// Whether a backup comes before the first prompt. The run takes it even if nobody can answer.
    var writesFileBeforePrompt: Bool {
        let first = steps.prefix { $0.step.question == nil || $0.record.status == .skipped }
        return beginsWithFiles && first.contains(where: \.writesFile)
    }
}

/// Asks the operator.
package protocol OperatorPrompt: Sendable {
    /// Shows a message and returns when the operator confirms it.
    ///
    /// - Throws: `cancelled` if the operator declines.
    func confirm(_ message: String) async throws(StepFailure)
}
