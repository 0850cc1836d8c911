import ArgumentParser
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import PlaybookReports

/// `lock`: shows the run lock of a cluster, and removes the lock of a dead run.
struct LockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Show or remove the run lock of a cluster.",
        subcommands: [LockShowCommand.self, LockBreakCommand.self])
}

/// `lock show`: shows the holder of the lock.
struct LockShowCommand: ClusterCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show which run holds the lock of a cluster.",
        discussion: """
            Examples:
              etcd-playbook lock show --endpoints http://127.0.0.1:2379
              etcd-playbook lock show --format json

            Exit codes: 0 shown, whether or not it is held, 69 no member responds, 77 access denied or the key cannot \
            be read, 78 invalid configuration.
            """
    )

    @OptionGroup(title: "Lock")
    var lock: LockOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Several clusters")
    var several: SeveralChecks

    @OptionGroup(title: "Output")
    var options: OutputOptions

    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws {
        let output = try await several.endCommand(typed) {
            plan, output, cluster throws(SessionFailure) in
            let client = try await plan.client(output)
            defer { client.close() }
            let key = LockKey(LockSettings.key(below: lock.prefix), client)
            do throws(StepFailure) {
                cluster.lock = try await key.record()
                cluster.exitCode = 0
            } catch {
                throw SessionFailure(error)
            }
        }
        do throws(SessionFailure) {
            let record = try await lock.key(typed, output, readsOnly: true) { key throws(StepFailure) in
                try await key.record()
            }
            try output.show(record) { Page($0) }
        } catch {
            throw CommandExit(output.fail(error))
        }
    }
}

/// `lock break`: removes the lock of one run.
struct LockBreakCommand: ClusterCommand {
    static let configuration = CommandConfiguration(
        commandName: "break",
        abstract: "Remove the lock of a dead run.",
        discussion: """
            Examples:
              etcd-playbook lock break 20261121T030405Z-8f3a

            If the run is still alive, it notices and stops at its next safe point. The lock of a dead run expires by itself \
            after its time to live; resume takes over the lock of the run that it continues.

            Exit codes: 0 no run holds the lock any more, 3 another run holds it, 5 the removal was sent and the response was \
            lost, 69 no member responds, 77 access denied or the key cannot be written, 78 invalid configuration.
            """
    )

    @ArgumentParser.Argument(
        help: """
            The ID of the run that holds the lock, as printed by lock show. If the key was not created by a run, pass \
            the key instead.
            """,
        completion: .runID)
    var id: String

    @OptionGroup(title: "Lock")
    var lock: LockOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Output")
    var options: OutputOptions

    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        do throws(SessionFailure) {
            let id = id
            try typed.connection.oneContext(output.environment)?.expectMeant(forChangeIn: output.environment)
            let told = try await lock.key(typed, output) { key throws(StepFailure) in
                guard let held = try await key.look() else { return "No run holds the lock." }
                guard id == held.holder?.run ?? key.name else { throw .heldByAnother(held.holder, key.name) }
                try await key.end(held)
                return held.holder == nil ? "The key \(key.name) is deleted." : "The lock of run \(id) is removed."
            }
            output.console.say(told)
        } catch {
            throw CommandExit(output.fail(error))
        }
    }
}

/// The lock to use.
struct LockOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The prefix that the playbook sets with lock: {prefix: …}.", valueName: "prefix"))
    var prefix = LockSettings().prefix.value

    func validate() throws {
        if prefix.isEmpty { throw ValidationError("--prefix is empty") }
    }

    /// Calls `body` with the lock's key.
    func key<Result: Sendable>(
        _ typed: TypedLine, _ output: CommandOutput, readsOnly: Bool = false,
        _ body: @Sendable (LockKey) async throws(StepFailure) -> Result
    ) async throws(SessionFailure) -> Result {
        let client = try await typed.connection.client(output, readsOnly: readsOnly)
        defer { client.close() }
        do throws(StepFailure) { return try await body(LockKey(LockSettings.key(below: prefix), client)) } catch {
            throw SessionFailure(error)
        }
    }
}

extension StepFailure {
    fileprivate static func heldByAnother(_ holder: LockHolder?, _ key: String) -> StepFailure {
        guard let holder else {
            return StepFailure(
                .refused, "the lock key was not created by etcd-playbook",
                help: "find out who created it; if it is not needed, run"
            ).then("lock", "break", key)
        }
        return StepFailure(
            .refused, "the lock is held by \(holder.words)", help: "to remove its lock, specify the ID of that run")
    }
}
