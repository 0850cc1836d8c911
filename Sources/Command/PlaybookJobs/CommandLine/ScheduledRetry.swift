import PlaybookHost
import PlaybookRecord

/// Keeps a scheduler from repeating a run that has saved a snapshot. Each attempt would save another one, and retention
/// would delete an older backup for it.
struct ScheduledRetry: Sendable {
    private let isLimited: Bool

    /// - Parameter isRequested: `--no-retry-after-snapshot`. The packaged unit implies that flag, so that an override
    ///   of its command cannot lose it.
    init(isRequested: Bool, _ environment: HostEnvironment) {
        isLimited = isRequested || environment[JobState.unitVariable] != nil
    }

    /// The exit code of the process, after these runs have ended with `code`.
    func exitCode(_ code: Int32, after runs: [RunRecord], _ output: CommandOutput) -> Int32 {
        let invitesRetry = [Verdict.unreachable, .locked].contains { $0.exitCode == code }
        guard isLimited, invitesRetry, !output.isOneOfSeveral, runs.contains(where: \.hasSavedSnapshot) else {
            return code
        }
        output.console.say(
            "A snapshot was saved, so the exit code is 1 instead of \(code), and the job is not retried.")
        return Verdict.failed.exitCode
    }
}
