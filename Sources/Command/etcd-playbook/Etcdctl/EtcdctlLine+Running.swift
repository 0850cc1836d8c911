import ArgumentParser
import EtcdClient
import Glibc
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import PlaybookReports

extension EtcdctlLine {
    var format: String { self["format"] ?? getenv("ETCDCTL_WRITE_OUT").map { String(cString: $0) } ?? "simple" }
    private var isText: Bool { ["simple", "table", "text"].contains(format) }

    /// Runs a command of etcdctl, and throws its exit code unless it is 0.
    ///
    /// - Returns: false if the arguments are for another command.
    static func run(_ arguments: [String]) async throws -> Bool {
        do {
            guard let line = try EtcdctlLine(arguments) else { return false }
            try await line.run()
            return true
        } catch let error as ValidationError {
            throw ExitCode(CommandOutput(.auto).fail(SessionFailure(.usage, error.message)))
        }
    }

    private func run() async throws {
        if let value = self["insecure-transport"] { setenv("ETCDCTL_INSECURE_TRANSPORT", value, 1) }
        if self["insecure-skip-tls-verify"] == "false" { unsetenv("ETCDCTL_INSECURE_SKIP_TLS_VERIFY") }
        if let password = self["password"] {
            guard self["user"] != nil || getenv("ETCDCTL_USER") != nil else {
                throw ValidationError("--password needs --user")
            }
            setenv("ETCDCTL_PASSWORD", password, 1)
            if !has("quiet") { CommandOutput(.auto).warn(Self.visiblePassword) }
        }
        switch try spelling.meaning(self) {
        case .step(let step): try await run(step)
        case _ where !settings.isEmpty: throw ValidationError("write etcd-playbook \(spelling.usage)")
        case .health(let flags): try await parse(HealthCommand.self, flags + ["--format", format]).run()
        case .read(let read): try await run(read)
        }
    }

    private func run(_ step: SingleStep) async throws {
        var (step, flags) = (step, try parse(StepOptions.self, ["--format", format]))
        if ["put", "del", "lease"].contains(spelling.command) {
            // Applications write at the same time, and as users who may access only their own keys.
            step.needsLock = false
            flags.surroundings.limits.lockTimeout = flags.surroundings.limits.lockTimeout ?? .seconds(10)
            // Irreversible changes, such as the deletion of a range, still ask.
            if spelling.name != "lease revoke" { flags.confirmation.yes = true }
        }
        if has("prev-kv") {
            guard isText, self["single-context"] == nil else {
                throw ValidationError("--prev-kv works only with text output and one cluster; use get --rev instead")
            }
            let range = spelling.name == "put" ? KeyRange.key(operands[0]) : try range()
            step.afterwards = { record, client, output in
                try await DirectRead(client, KeyPrinter(.simple, output)).previous(range, of: record)
            }
        }
        try await step.run(flags.confirmation, flags.surroundings)
    }

    private func run(_ read: (DirectRead) async throws -> Void) async throws {
        guard let form = isText ? .simple : KeyPrinter.Format(rawValue: format), has("count-only") || form != .fields
        else {
            throw ValidationError("\(spelling.name) has no format \(format); use -w simple or -w json")
        }
        if !isText, let flag = ["print-value-only", "hex"].first(where: has) {
            throw ValidationError("--\(flag) works only with -w simple")
        }
        // Errors are never printed as JSON here, where a script would take them for data.
        let (connection, output) = (try parse(ConnectionOptions.self), CommandOutput(.auto))
        var printer = KeyPrinter(form, output)
        (printer.isHex, printer.omitsKeys) = (has("hex"), has("print-value-only"))
        do throws(SessionFailure) {
            try await connection.withClient(output) { try await read(DirectRead($0, printer)) }
        } catch { throw ExitCode(output.fail(error)) }
    }

    private func parse<Options: ParsableArguments>(_ type: Options.Type, _ more: [String] = []) throws -> Options {
        do { return try type.parse(shared + more) } catch {
            throw ValidationError("\(type.message(for: error)); see etcd-playbook \(spelling.command) --help")
        }
    }
}

/// The flags of `do`. The parser is faster for a command than for plain arguments.
private struct StepOptions: ParsableCommand {
    @OptionGroup var confirmation: ConfirmationOptions
    @OptionGroup var surroundings: RunSurroundings

    func validate() throws { try confirmation.check(surroundings.options) }
}
