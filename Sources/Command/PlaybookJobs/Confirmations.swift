import PlaybookEngine
import PlaybookHost
import PlaybookRecord
import PlaybookReports

/// What the operator has confirmed for a run, with flags or at the terminal.
package struct Confirmations: Sendable {
    /// `--yes`.
    package var yes: Bool
    /// `--confirm NAME`.
    package var name: String?

    package init(yes: Bool, name: String?) {
        self.yes = yes
        self.name = name
    }

    /// Why the plan must not run; nil if it may.
    ///
    /// - Parameter terminal: where to ask the operator; nil if there is no terminal.
    func objection(to plan: Plan, of playbook: PlaybookIdentity, at terminal: Console?) -> FailureRecord? {
        if let wrong = wrongName(for: playbook) { return wrong }
        if let terminal, asks(about: plan) {
            return plan.mayDestroy ? askName(playbook.name, plan, terminal) : ask(terminal)
        }
        let isMissing = plan.blocker == nil && plan.hasChanges && plan.mayDestroy && name == nil
        return isMissing ? .unconfirmed(playbook.name, plan) : nil
    }

    /// Why `--confirm` is not meant for this playbook; nil if it is, or if it was not given.
    func wrongName(for playbook: PlaybookIdentity) -> FailureRecord? {
        name.flatMap { $0 == playbook.name ? nil : .wrongName($0, playbook.name) }
    }

    /// Whether the plan would not start at once, because a prompt or `--confirm` must come first.
    func areMissing(for plan: Plan, at terminal: Console?) -> Bool {
        asks(about: plan) && (terminal != nil || plan.mayDestroy)
    }

    /// Whether the plan needs a confirmation that no flag gives.
    func asks(about plan: Plan) -> Bool {
        plan.blocker == nil && plan.hasChanges && name == nil && (!yes || plan.mayDestroy)
    }

    /// Stops a resumed run whose destructive steps were edited, unless the operator wants them as they were.
    ///
    /// `--confirm` is not enough: it may be part of a job that was written long before the edit.
    static func expectAccepted(
        _ edits: [String], of playbook: PlaybookIdentity, at terminal: Console?
    ) throws(SessionFailure) {
        guard !edits.isEmpty else { return }
        let problem =
            "a destructive step was edited after the run began, and resume would run the unedited step: "
            + edits.joined(separator: "; ")
        if let terminal {
            terminal.say(VisibleText.of(problem))
            let question = "Type the playbook's name, \(VisibleText.of(playbook.name)), to resume without the edit:"
            if TerminalQuestion.ask(question, terminal) == playbook.name { return }
        }
        throw SessionFailure(
            .refused, problem,
            help:
                "to use the edited playbook, start a new run. To resume without the edit, undo it, or resume at a terminal",
            playbook: playbook)
    }

    private func ask(_ terminal: Console) -> FailureRecord? {
        let answer = TerminalQuestion.ask(question, terminal)?.lowercased()
        return answer == "y" || answer == "yes" ? nil : .declined
    }

    private func askName(_ name: String, _ plan: Plan, _ terminal: Console) -> FailureRecord? {
        let answer = TerminalQuestion.ask(nameQuestion(name, plan), terminal)
        return answer == name ? nil : .declined
    }
}

private let question = "Apply this plan? [y/N]"
private func nameQuestion(_ name: String, _ plan: Plan) -> String {
    let what =
        plan.rebuilds
        ? "This replaces the cluster"
        : plan.strongestEffect == .destructive
            ? "This is irreversible" : "A step's effects are not known yet, and it may make irreversible changes"
    return "\(what). Type the playbook's name, \(VisibleText.of(name)), to apply this plan:"
}

extension Plan {
    fileprivate var rebuilds: Bool {
        steps.flatMap(\.record.effects).contains { if case .rebuild = $0.change { true } else { false } }
    }
}

extension FailureRecord {
    fileprivate static var declined: FailureRecord {
        FailureRecord(kind: "refused", message: "not confirmed; nothing was changed")
    }

    fileprivate static func unconfirmed(_ name: String, _ plan: Plan) -> FailureRecord {
        let what =
            plan.rebuilds
            ? "the plan replaces the cluster"
            : plan.strongestEffect == .destructive
                ? "the plan has irreversible changes"
                : "a step's effects are not known yet, and it may make irreversible changes"
        let help = "confirm it with --confirm \(CommandWords.quoted(name))"
        return FailureRecord(kind: "refused", message: what, help: help, next: .confirm)
    }

    fileprivate static func wrongName(_ given: String, _ name: String) -> FailureRecord {
        FailureRecord(
            kind: "refused", message: "--confirm specifies \"\(given)\", but the playbook's name is \"\(name)\"",
            help: "check that this is the right playbook, then confirm its name")
    }
}
