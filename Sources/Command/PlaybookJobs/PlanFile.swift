import PlaybookEngine
import PlaybookHost
package import PlaybookLanguage
import PlaybookRecord
import PlaybookReports
import SystemTools

/// `--out FILE`: where to save a plan, and when it expires.
package struct PlanFile: Sendable {
    var path: String
    var validFor: PlaybookDuration

    package init(path: String, validFor: PlaybookDuration) {
        self.path = path
        self.validFor = validFor
    }

    /// Rejects a path that the plan must not replace.
    func check(_ request: PlaybookRequest) throws(SessionFailure) {
        guard request.source.path != "-" else {
            throw SessionFailure(
                .usage,
                """
                the plan cannot be saved, because the playbook comes from standard input and the run must read it \
                again
                """,
                help: "pass the playbook as a file")
        }
        guard !FileIdentity.isSame(path, request.source.path) else { throw .replacesPlaybook(path) }
    }

    /// Refuses to save a plan with a secret input, which would be redacted and therefore useless.
    func check(_ inputs: GivenInputs, _ output: CommandOutput) throws(SessionFailure) {
        guard inputs.haveSecret(of: output.redactor) else { return }
        throw SessionFailure(
            .configuration, "an input holds a secret, which cannot be stored in a saved plan",
            help: "declare it under secrets in place of inputs, or run the playbook without saving its plan")
    }

    /// Saves a plan, and shows how to run it.
    ///
    /// - Parameter hasSecretCommands: whether the playbook reads a secret from a program.
    func save(
        _ plan: RunRecord, _ inputs: GivenInputs, _ copy: PlaybookCopy?, of planned: Plan,
        through flags: ConnectionFlags, hasSecretCommands: Bool, _ output: CommandOutput
    )
        async throws(SessionFailure)
    {
        var plan = plan
        // The file goes into journals, which keep no values.
        plan.steps = plan.steps.map { step in
            var step = step
            for effect in step.effects.indices { step.effects[effect].diff = nil }
            return step
        }
        let milliseconds = validFor.nanoseconds / 1_000_000
        let expires = Timestamp(
            milliseconds: plan.run.started.milliseconds.addingReportingOverflow(milliseconds).partialValue)
        var saved = SavedPlan(
            expires: expires, inputs: inputs, inputsDigest: SavedPlanFile.digest(of: inputs), plan: plan)
        saved.review = planned.review
        saved.files = copy?.files(of: plan.playbook) ?? []
        saved.templates = copy?.templateDigests ?? []
        do {
            let text = try JSONReport.render(saved, output.redactor)
            let file = try await AtomicFile.create(path, replacing: true)
            try await file.write(Array(text.utf8))
            try await file.commit()
        } catch let problem as FileProblem {
            throw SessionFailure(.outputUnwritable, "the plan \(problem)", help: "set another path with --out")
        } catch {
            throw SessionFailure(.outputUnwritable, "the plan \(path) cannot be saved: \(error)")
        }
        var named: Set<Int> = []
        for step in planned.steps
        where step.record.isUnknown && step.step.group == nil && (step.unknown.mayChange || step.record.changed)
            && named.insert(step.record.number).inserted
        {
            output.warn(
                """
                the changes of step \(step.record.number), "\(step.record.title)", are not known yet, so they cannot be \
                reviewed. The run stops before that step overwrites or deletes anything that is written after this plan
                """)
        }
        let runsCommands = hasSecretCommands || plan.steps.flatMap(\.effects).contains { !$0.change.command.isEmpty }
        let flag = runsCommands ? " --allow-command" : ""
        let confirmation = plan.confirmation == .name ? ["--confirm", plan.playbook.name] : []
        let command =
            CommandWords.line(
                ["etcd-playbook", "run", CommandWords.path(path)] + confirmation + flags.printed.joined()) + flag
        let need =
            saved.files.isEmpty
            ? "\nThe run also needs \(plan.playbook.path): it may contain secrets, so the saved plan has no copy of it."
            : ""
        let sources = planned.sourceFiles.subtracting(plan.filesOfSteps).union(saved.templates.map(\.name)).sorted()
        let reads = sources.isEmpty ? "" : "\nThe run also reads \(HumanValue.list(sources))."
        output.console.say("Saved to \(path). Valid until \(expires).\(need)\(reads)\nTo apply it: \(command)")
    }
}

extension GivenInputs {
    fileprivate func haveSecret(of redactor: Redactor) -> Bool {
        (settings.map(\.text) + environment.values + [file?.text ?? ""]).contains { redactor.redact($0) != $0 }
    }
}
