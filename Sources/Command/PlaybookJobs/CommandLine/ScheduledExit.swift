import PlaybookHost
import PlaybookRecord

/// The exit code for a scheduler, which sees nothing else of a run. Reports and messages keep the run's own code.
struct ScheduledExit: Sendable {
    /// A run has succeeded, and somebody must hear of its entries.
    static let attention: Int32 = 6

    private let limitsRetries: Bool
    private let failsOnAttention: Bool

    /// The packaged unit implies `--no-retry-after-snapshot`, so that an override of its command cannot lose that flag.
    init(_ flags: RunFlags, _ environment: HostEnvironment) {
        limitsRetries = flags.noRetryAfterSnapshot || environment[JobState.unitVariable] != nil
        failsOnAttention = flags.failsOnAttention
    }

    /// The exit code of the process, after these runs have ended with `code`.
    func exitCode(_ code: Int32, after runs: [RunRecord], _ output: CommandOutput) -> Int32 {
        guard !output.isOneOfSeveral else { return code }
        if code == 0, failsOnAttention, runs.contains(where: { !$0.alerts.isEmpty }) {
            output.console.say("The run has succeeded, but needs attention, so the exit code is \(Self.attention).")
            return Self.attention
        }
        // Each attempt would save another snapshot, and retention would delete an older backup for it.
        let invitesRetry = [Verdict.unreachable, .locked].contains { $0.exitCode == code }
        guard limitsRetries, invitesRetry, runs.contains(where: \.hasSavedSnapshot) else { return code }
        output.console.say(
            "A snapshot was saved, so the exit code is 1 instead of \(code), and the job is not retried.")
        return Verdict.failed.exitCode
    }
}
