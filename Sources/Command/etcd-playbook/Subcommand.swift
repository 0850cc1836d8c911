import ArgumentParser
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// One of the tool's own commands. It declares its flags and operands, and gets the rest of the line as a value.
protocol Subcommand: ParsableCommand, Sendable {
    /// How many of its first operands are paths.
    static var pathOperands: Int { get }
    /// Whether it gives a playbook the inputs of `ETCD_PLAYBOOK_INPUT_…`.
    static var readsInputVariables: Bool { get }
    var output: OutputChoice { get }

    /// Throws the exit code unless it is 0.
    func run(_ typed: TypedLine) async throws
}

extension Subcommand {
    static var pathOperands: Int { 0 }
    static var readsInputVariables: Bool { false }
    var output: OutputChoice { OutputChoice() }
}

/// A command that takes the connection flags.
protocol ClusterCommand: Subcommand {
    var connection: ConnectionOptions { get }
    /// False if its other arguments make it work on files only.
    var contactsCluster: Bool { get }
}

extension ClusterCommand {
    var contactsCluster: Bool { true }
}

/// A command that makes one record and shows it. A signal cancels it, and an error is shown in the chosen format.
protocol ReportingCommand: Subcommand {
    associatedtype Record: Codable & Sendable

    var options: ResultOptions { get }
    func record(_ typed: TypedLine, _ output: CommandOutput) async throws(SessionFailure) -> Record
    func page(_ record: Record) -> Page
    /// Why a record that is shown is bad news; nil if it is not.
    func failure(in record: Record) -> SessionFailure?
    /// The exit code of a record that says everything itself.
    func exitCode(of record: Record) -> Int32
}

extension ReportingCommand {
    func failure(in record: Record) -> SessionFailure? { nil }
    func exitCode(of record: Record) -> Int32 { 0 }

    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws { try await report(typed) }

    /// Makes the record, shows it, and throws the exit code unless it is 0.
    func report(_ typed: TypedLine, to output: CommandOutput? = nil) async throws {
        let output = output ?? CommandOutput(typed)
        let record: Record
        do throws(SessionFailure) {
            record = try await output.untilStopped { () async throws(SessionFailure) in
                try await self.record(typed, output)
            }
        } catch { throw CommandExit(await output.deliver(error)) }
        try await output.finish(record, exitCode(of: record), failure: failure(in: record), page: page)
    }
}

extension CommandOutput {
    /// Ends a command that only reads with its result.
    ///
    /// - Parameter failure: why the result is bad news, if it does not say that itself.
    func finish<Record: Codable>(
        _ record: Record, _ exitCode: Int32, failure: SessionFailure? = nil, page: (Record) -> Page
    ) async throws {
        var code = failure?.verdict.exitCode ?? exitCode
        do throws(SessionFailure) {
            try await deliver(record, exitCode: code, page: page)
            if let failure { throw failure }
        } catch {
            let own = fail(error)
            if code == 0 { code = own }
        }
        if code != 0 { throw CommandExit(code) }
    }

    /// Shows a generated text, and ends the command if that fails.
    func finish(showing text: String) throws {
        try finish(0) { () throws(SessionFailure) in try show(text: { () throws in text }) }
    }

    /// Ends the command with `code`, after `show` has shown its result.
    func finish(_ code: Int32, _ show: () throws(SessionFailure) -> Void) throws {
        do throws(SessionFailure) { try show() } catch {
            let own = fail(error)
            throw CommandExit(code == 0 ? own : code)
        }
        if code != 0 { throw CommandExit(code) }
    }
}
