package import PlaybookEngine
package import PlaybookHost
package import PlaybookLanguage
package import PlaybookRecord
import Synchronization

/// The flags that every run has beside its playbook, its connection and its output.
package struct RunFlags: Sendable {
    /// `--dry-run`.
    package var onlyPlans = false
    package var confirmations = Confirmations(yes: false, name: nil)
    package var maxDuration: PlaybookDuration?
    package var lockTimeout: PlaybookDuration?
    /// Nil unless the command is one of etcdctl.
    package var lockWait: LockWait?
    package var several = SeveralClusters.Flags()
    package var noRetryAfterSnapshot = false
    package var failsOnAttention = false
    /// `--wait-reachable`.
    package var contactTimeout: PlaybookDuration?
    package var stateDirectory: String?
    /// Says why a run without a change has failed; nil if such a run succeeds.
    package var failureIfUnchanged: String?

    package init() {}
}

/// A plan and its run, for a command line: on one cluster, or on each of several contexts.
package struct TypedRun {
    /// Gives the playbook, and what to do after the run with its exit code.
    package typealias Preparation =
        (CommandOutput, ConnectionRequest) async throws(SessionFailure) -> (PlaybookRequest, (Int32) -> Void)

    private let typed: TypedLine
    private let flags: RunFlags
    /// The files that the command reads.
    package var inputs: [String] = []
    /// Whether the run on a context has a snapshot step. Other runs are not even started after a context has failed.
    package var hasSnapshot: @Sendable (_ context: String) async -> Bool = { _ in false }
    /// The files that it writes, of which each cluster needs its own.
    var files: [String] = []
    /// Nil unless the command writes the playbook itself.
    var origin: PlaybookOrigin?
    /// False for a run that only reads, and leaves nothing in the state directory.
    var isJournalled = true
    /// See ``PlaybookJob/isTakenOver``.
    var isTakenOver: (@Sendable (RunRecord) async -> Bool)?

    package init(_ typed: TypedLine, _ flags: RunFlags) {
        self.typed = typed
        self.flags = flags
    }

    /// Plans and runs; throws the exit code unless it is 0, or the caller has taken the run over.
    ///
    /// - Returns: the record of the run; nil if it was only planned.
    @discardableResult
    package func run(_ prepare: Preparation) async throws -> RunRecord? {
        let asks = !flags.onlyPlans && !flags.confirmations.yes && flags.confirmations.name == nil
        let exit = ScheduledExit(flags, typed.environment)
        var several = flags.several
        if !flags.onlyPlans { several.runs = SeveralClusters.Runs(hasSnapshot: hasSnapshot, exit: exit) }
        let context = try await SeveralClusters.endCommand(
            typed, several, writing: files, reading: inputs, asks: asks, readsOnly: flags.onlyPlans)
        let output = CommandOutput(typed, origin: origin)
        if !output.isOneOfSeveral { JobPod(typed.environment)?.joinStreams() }
        let connection = ConnectionRequest(
            flags: typed.connection.settings(output), clusterFile: typed.connection.flags.clusterFile, context: context)
        var request: PlaybookRequest
        let finish: (Int32) -> Void
        do throws(SessionFailure) { (request, finish) = try await prepare(output, connection) } catch {
            throw CommandExit(output.fail(error))
        }
        request.connection = connection
        request.otherRuns.sharedFolder = flags.several.stamps
        if let failed = flags.several.failedContext { request.hindrances.append(.failure(ofContext: failed)) }
        let result = Mutex<RunRecord?>(nil)
        var job = PlaybookJob(
            request, typed.output.ofRun, output, state: isJournalled ? JobState(flags.stateDirectory) : .none,
            end: flags.maxDuration.map(RunDeadline.init), lockTimeout: flags.lockTimeout)
        job.collect = { record in result.withLock { $0 = record } }
        job.isTakenOver = isTakenOver
        if let cause = flags.failureIfUnchanged {
            job.shortcoming = { record in
                record.steps.contains(where: \.changed)
                    ? nil : FailureRecord(kind: Verdict.failed.rawValue, message: cause)
            }
        }
        job.lockWait = flags.lockWait
        job.contactTimeout = flags.contactTimeout
        let code = flags.onlyPlans ? await job.plan(detailed: false) : await job.run(flags.confirmations)
        finish(code)
        let record = flags.onlyPlans ? nil : result.withLock { $0 }
        // A run that the caller has taken over has the code 0 whatever its record says.
        let ended = [record].compactMap(\.self).filter { code != 0 || $0.verdict == .done }
        let finalCode = exit.exitCode(code, after: ended, output)
        if finalCode != 0 { throw CommandExit(finalCode) }
        return record
    }
}
