import ClusterReading
import Glibc
import PlaybookEngine
import PlaybookRecord
import SystemTools

/// Runs the commands that restart and start members: on this host, without a shell, a terminal or secrets.
struct MemberCommands: MemberControl {
    let isAllowed: Bool
    var mayInspect = false
    /// The ID of the run, so that a command which calls this tool does not wait for the lock of that run.
    var run: String?
    let secrets: SecretStore
    let redactor: Redactor
    let isRehearsal = false

    func lacks(_ program: String) -> Bool {
        guard !program.contains("/") else { return access(program, X_OK) != 0 }
        guard let path = secrets.commandEnvironment.variables["PATH"] else { return false }
        return path.split(separator: ":").allSatisfy { access("\($0)/\(program)", X_OK) != 0 }
    }

    func start(
        _ words: [String], for member: String, variables: [String: String]
    ) async throws(StepFailure) -> any StartedCommand {
        try await launch(words, variables, hasPipes: false)
    }

    func open(_ words: [String]) async throws(StepFailure) -> (pipes: ChildProcess, command: any StartedCommand) {
        let running = try await launch(words, [:], hasPipes: true)
        return (running.child, running)
    }

    private func launch(
        _ words: [String], _ variables: [String: String], hasPipes: Bool
    ) async throws(StepFailure) -> Running {
        var environment = secrets.playbookEnvironment.variables
        environment[LockWait.parentVariable] = run
        do throws(FileProblem) {
            // Not a pipe: a program would die at its next line of output once this process has ended.
            let output = try UnnamedFile()
            var launch = ChildLaunch(
                words.first ?? "", Array(words.dropFirst()), environment: environment.merging(variables) { $1 },
                output: output.path, errors: output.path)
            launch.isIndependent = true
            if hasPipes {
                launch.input = .pipe
                launch.output = .pipe
            }
            return Running(child: try await ChildProcess.start(launch), output: output, redactor: redactor)
        } catch {
            let hasSpaces = words.first?.contains(" ") == true
            throw StepFailure(
                .failed, "\(error)",
                help: hasSpaces
                    ? "no shell is used: write each argument as a separate word"
                    : "check the name of the program and PATH; it runs on this host")
        }
    }

    private struct Running: StartedCommand {
        let child: ChildProcess
        let output: UnnamedFile
        let redactor: Redactor

        var process: Int32? { child.pid }
        var status: ExitStatus? { child.exitStatus }

        func lastLines() async -> [String] {
            let bytes = await FileThread.shared.run { [output] in try? output.lastLines(within: 64 << 10) }
            return redactor.redact(String(decoding: bytes ?? [], as: UTF8.self)).split(whereSeparator: \.isNewline)
                .suffix(5).map { String($0.prefix(300)) }
        }

        func stop() async { await child.terminate() }
    }
}

/// Restarts the members of a rehearsal's copy, whatever the command of a step is.
struct CopyControl: MemberControl {
    let restart: @Sendable (_ member: String) async -> String?
    let members: [String: CopiedMember]
    /// Runs the script of `rebuild` on the data directories of the copy.
    let local: MemberCommands
    let isRehearsal = true
    let isAllowed = true

    func copy(named name: String) -> CopiedMember? { members[name] }

    func open(_ words: [String]) async throws(StepFailure) -> (pipes: ChildProcess, command: any StartedCommand) {
        try await local.open(words)
    }

    func start(_ words: [String], for member: String, variables: [String: String]) async -> any StartedCommand {
        Ended(problem: await restart(member))
    }

    private struct Ended: StartedCommand {
        let problem: String?

        var status: ExitStatus? { .exited(problem == nil ? 0 : 1) }
        func lastLines() -> [String] { problem.map { [$0] } ?? [] }
        func stop() {}
    }
}
