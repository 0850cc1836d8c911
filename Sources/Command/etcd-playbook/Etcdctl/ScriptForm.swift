import ArgumentParser
import EtcdClient
import Glibc
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import PlaybookReports

/// The form for existing scripts: `etcd-playbook etcdctl …`, or a link named `etcdctl`. It has the defaults, the output and
/// the failures of etcdctl. Only a guard makes a difference.
enum ScriptForm {
    /// The release of etcdctl that is the reference.
    static let version = ["etcdctl version: 3.5.16", "API version: 3.5"]

    static let isChosen = isLink || EtcdctlLine.isFirstWord("etcdctl", of: EtcdPlaybookCommand.typedArguments)
    private static let isLink = EtcdPlaybookCommand.programName.split(separator: "/").last == "etcdctl"

    /// The arguments that etcdctl would get.
    static var arguments: [String] {
        var words = EtcdPlaybookCommand.typedArguments
        if !isLink, let own = words.firstIndex(of: "etcdctl") { words.remove(at: own) }
        return words
    }

    /// etcdctl takes these switches with every command.
    static func accepts(switch name: String) -> Bool { isChosen && ["debug", "hex"].contains(name) }

    /// A failure, in the words that follow `Error:`.
    struct Failure: Error {
        var message: String
        var code: Int32 = 1
    }

    /// - Returns: the exit code, unless it is 0.
    static func run() async -> ExitCode? {
        let failure: Failure
        do {
            guard let line = try parsedLine() else {
                try write(help)
                return nil
            }
            try await line.runForScript()
            return nil
        } catch let error as ValidationError {
            failure = Failure(message: error.message, code: 128)
        } catch let error as SessionFailure {
            failure = Failure(message: error.failure.message, code: error.verdict == .usage ? 128 : 1)
        } catch is DirectRead.EndpointsFailed {
            return .failure
        } catch let error as Failure {
            failure = error
        } catch let code as ExitCode where code.rawValue == Verdict.denied.exitCode {
            failure = Reply.rejection("permission denied")
        } catch let code as ExitCode {
            let isUnknown = code.rawValue == Verdict.unknown.exitCode
            failure = Failure(
                message: isUnknown ? "the outcome is unknown" : "etcd-playbook has not completed this command")
        } catch {
            failure = Failure(message: "\(error)")
        }
        Console(Redactor()).show("Error: \(failure.message)\n")
        return ExitCode(failure.code)
    }

    static func write(_ lines: [String]) throws {
        _ = try Console(Redactor()).write(data: Array(lines.map { $0 + "\n" }.joined().utf8))
    }

    /// Nil for a request for help.
    private static func parsedLine() throws -> EtcdctlLine? {
        guard ["", "3"].contains(HostEnvironment.current()["ETCDCTL_API"] ?? "") else {
            throw Failure(message: "etcd-playbook supports only ETCDCTL_API=3; use the real etcdctl for this command")
        }
        let word = EtcdctlLine.firstWord(of: arguments).first
        if word == "help" || word == nil && arguments.allSatisfy(["-h", "--help"].contains) { return nil }
        guard let word, Spelling.commands.contains(word), word != "status" else {
            // A word after an unknown flag may be its value, such as a token.
            let name = word.flatMap { $0.wholeMatch(of: /[a-z-]{1,16}/) }.map { "the command \($0.output)" }
            throw Failure(
                message: "etcd-playbook does not support \(name ?? "this command line"); use the real etcdctl for it")
        }
        return try EtcdctlLine(arguments)
    }

    private static var help: [String] {
        ["This is etcd-playbook in the place of etcdctl 3.5. A guard can refuse a change.", "", "COMMANDS:"]
            + Spelling.all.filter { $0.name != "status" }.map { "  " + $0.usage }
    }
}

extension EtcdctlLine {
    fileprivate func runForScript() async throws {
        // A script must not follow the current context, or find the etcd of this node by itself.
        unsetenv("ETCD_PLAYBOOK_CONTEXT")
        let environment = HostEnvironment.current()
        let hasVariable = ["ETCDCTL_ENDPOINTS", "ETCDCTL_DISCOVERY_SRV"].contains { environment[$0]?.isEmpty == false }
        if !namesCluster, !hasVariable { setenv("ETCDCTL_ENDPOINTS", "127.0.0.1:2379", 1) }
        guard !has("count-only") || format == "fields" else { throw ValidationError("--count-only needs -w fields") }
        if let request = spelling.request, !has("dry-run") {
            guard settings.isEmpty else { throw ValidationError("write etcdctl \(spelling.usage)") }
            return try await ask(parse(ConnectionOptions.self)) { try await request(self, $0) }
        }
        switch try spelling.meaning(self) {
        case .step(let step): try await changeForScript(step)
        case .local(let work) where !has("dry-run"): try await work()
        default: throw ValidationError("\(spelling.name) has no flag --dry-run")
        }
    }

    private func changeForScript(_ step: SingleStep) async throws {
        var step = step
        var flags = try parse(
            StepOptions.self, has("dry-run") ? [] : ["--quiet", "--confirm", step.action, "--ci", "none"])
        guard let reply = spelling.reply, !has("dry-run") else {
            try await step.run(flags.confirmation, flags.surroundings)
            return
        }
        let connection = flags.surroundings.connection
        let before = try await ask(connection) { try await reply.check(self, $0) }
        if step.action == "role-grant-permission", operands[0] == "root", let kind = Permission.Kind(operands[1]) {
            // Many scripts do this. The action rejects it, because it has no effect on what root may do.
            let permission = Permission(kind, try range(at: 2))
            let header = try await ask(connection) { try await $0.client.roleGrantPermission("root", permission) }
            let json = JSONValue.message(["header": header.json])
            return try ScriptForm.write([format == "json" ? json.line : "Role root updated"])
        }
        if before.needsDowntime, !step.has("allow-downtime") { step.add("allow-downtime", .bool(true)) }
        step.warnings = []
        step.needsLock = false
        // The same cron job may run on every host.
        flags.surroundings.limits.lockTimeout = flags.surroundings.limits.lockTimeout ?? .minutes(10)
        flags.surroundings.state.stateDir = flags.surroundings.state.stateDir ?? Self.spareStateDirectory
        let record = try await StandardOutput.sentToErrors {
            try await step.run(flags.confirmation, flags.surroundings)
        }
        guard let record, let lines = reply.lines(self, record) else {
            // Another client was faster, so the check has its error now.
            _ = try await ask(connection) { try await reply.check(self, $0) }
            throw ScriptForm.Failure(message: reply.unchanged)
        }
        let json = format == "json" ? before.json?(record) : nil
        try ScriptForm.write(json.map { [$0.line] } ?? before.lines ?? lines)
        if let failure = before.failure { throw failure }
    }

    /// A place for the journal if the usual one cannot be written, as in many containers; nil otherwise.
    private static var spareStateDirectory: String? {
        let environment = HostEnvironment.current()
        if let folder = try? StateFolder(nil, environment), (try? folder.make()) != nil, access(folder.runs, W_OK) == 0
        {
            return nil
        }
        // Other users can write to the parent, so only a private directory of this user will do. A container with a
        // read-only root still has /dev/shm.
        return [environment["TMPDIR"] ?? "/tmp", "/dev/shm"].map { "\($0)/etcd-playbook-state-\(geteuid())" }
            .first { (try? StateFolder.makePrivate($0)) != nil }
    }

    /// Calls the cluster, and throws its errors in the words of etcdctl.
    private func ask<Value>(_ connection: ConnectionOptions, _ body: (DirectRead) async throws -> Value) async throws
        -> Value
    {
        let output = CommandOutput(silentFor: connection)
        let printer = try printer(output)
        let client = try await connection.client(output)
        defer { client.close() }
        do { return try await body(direct(client, printer)) } catch {
            guard let failure = error as? EtcdError else { throw error }
            // etcdctl logs the cause before its last line, too.
            if failure.asInEtcdctl != failure.message { output.console.say("\(failure)") }
            // etcdctl logs in before it starts the command.
            guard let prefix = spelling.reply?.errorPrefix, failure.code != .authFailed else {
                throw ScriptForm.Failure(message: failure.asInEtcdctl)
            }
            throw ScriptForm.Failure(message: "\(prefix) (\(failure.asInEtcdctl))")
        }
    }
}
