import ArgumentParser
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// A command that makes one record and shows it. A signal cancels it, and an error is shown in the chosen format.
protocol ReportingCommand: AsyncParsableCommand, Sendable {
    associatedtype Record: Codable & Sendable

    var options: OutputOptions { get }
    func record(_ output: CommandOutput) async throws(SessionFailure) -> Record
    func page(_ record: Record) -> Page
    /// Why a record that is shown is bad news; nil if it is not.
    func failure(in record: Record) -> SessionFailure?
    /// The exit code of a record that says everything itself.
    func exitCode(of record: Record) -> Int32
}

extension ReportingCommand {
    func failure(in record: Record) -> SessionFailure? { nil }
    func exitCode(of record: Record) -> Int32 { 0 }

    @concurrent func run() async throws { try await report() }

    /// Makes the record, shows it, and throws the exit code unless it is 0.
    func report() async throws {
        let output = CommandOutput(options)
        var code: Int32 = 0
        do throws(SessionFailure) {
            let record = try await output.untilStopped { () async throws(SessionFailure) in
                try await self.record(output)
            }
            try output.show(record, page: page)
            if let failure = failure(in: record) { throw failure }
            code = exitCode(of: record)
        } catch { code = output.fail(error) }
        if code != 0 { throw ExitCode(code) }
    }
}

extension CommandOutput {
    init(_ options: OutputOptions, quiet: QuietOption? = nil, hasReader: Bool = false, origin: PlaybookOrigin? = nil) {
        self.init(
            options.color, format: options.format, isQuiet: quiet?.isQuiet ?? false, hasReader: hasReader,
            origin: origin,
            words: ProgramName.typed)
    }

    init(_ colours: ColourChoice, format: ReportFormat = .text) {
        self.init(colours, format: format, isQuiet: false, hasReader: false, origin: nil, words: ProgramName.typed)
    }

    /// Shows a generated text, and ends the command if that fails.
    func finish(showing text: String) throws {
        try finish(0) { () throws(SessionFailure) in try show(text: { () throws in text }) }
    }

    /// Ends the command with `code`, after `show` has shown its result.
    func finish(_ code: Int32, _ show: () throws(SessionFailure) -> Void) throws {
        do throws(SessionFailure) { try show() } catch {
            let own = fail(error)
            throw ExitCode(code == 0 ? own : code)
        }
        if code != 0 { throw ExitCode(code) }
    }
}
