/// What the operator can do about a run that has not finished: the last lines of its output.
///
/// Doing what they say must not lead to the same lines again.
package struct NextStep: Sendable {
    /// The command that resumes the run; nil if only a new run can do the work.
    package let resume: String?
    package private(set) var lines: [String]

    /// - Parameters:
    ///   - record: a run that has begun.
    ///   - command: the command that resumes the run, without further flags.
    ///   - typed: the same as a person must type it; nil if that is no different.
    ///   - before: how the run had ended before this process resumed it; nil if it had not.
    /// - Returns: nil if the run has come to its end, also if its playbook continued after failures.
    package init?(
        after record: RunRecord, _ command: String, typed: String? = nil, _ before: JournalEnd?,
        hasSavedPlan: Bool = false
    ) {
        guard record.verdict.mayBeResumed, record.verdict != .failed || record.error != nil else { return nil }
        let confirmation =
            record.error?.next == .confirm ? " --confirm \(CommandWords.quoted(record.playbook.name))" : ""
        // Programs run this command, so only the line for people confirms anything.
        resume = record.needsNewRun ? nil : command
        guard !record.needsNewRun else {
            lines = [
                hasSavedPlan
                    ? "To continue, save a new plan, review it, and run it."
                    : "This run cannot be resumed. To start a new run, run the playbook again."
            ]
            return
        }
        // After a plain failure or a refusal, resume would end in the same way.
        let needsRepair = [.failed, .refused].contains(record.verdict) && record.error?.next == nil
        lines = needsRepair ? ["Fix the cause above first, or the same step will stop the run again."] : []
        lines.append("To resume: \(typed ?? command)\(confirmation)")
        if record.steps.contains(where: { $0.error?.next == .assume }) {
            lines.append(
                """
                Check the cluster first. Add --assume done if the change was applied, or --assume undone if it was \
                not.
                """)
        } else if record.error?.kind == Verdict.failed.rawValue, record.error == before?.error {
            if needsRepair { lines.removeFirst() }
            lines.append("It has failed in the same way before. If you cannot fix the cause, run the playbook again.")
        }
    }

    /// The same for a run whose journal ends with its pod.
    package init?(withoutJournalAfter record: RunRecord) {
        guard record.verdict.mayBeResumed, record.verdict != .failed || record.error != nil else { return nil }
        resume = nil
        lines = ["The journal ends with this pod. Check the cluster and fix the cause, then start the job again."]
    }
}

extension RunRecord {
    /// Whether `resume` would only end in the same way.
    package var needsNewRun: Bool { verdict != .unknown && error?.next == .newRun }

    /// The command that resumes the run, if that is worth doing.
    package var advisedResume: String? { needsNewRun ? nil : resume }
}

extension RunRecord {
    /// Whether every step has succeeded, and the run has still not done what was asked for. Nothing is left to resume.
    package var isShort: Bool {
        verdict == .failed && error != nil && !steps.isEmpty && steps.allSatisfy { $0.status == .succeeded }
    }
}
