package import PlaybookHost
package import PlaybookReports

/// What a command prints, and where.
package struct OutputChoice: Sendable {
    /// What standard error gets from a command that succeeds.
    package enum Messages: Sendable {
        /// Progress, notes and warnings.
        case all
        /// Only warnings, so that cron sends no mail for a good run.
        case warnings
        /// `--quiet`: only the trouble that a run has found, and no result.
        case none
    }

    /// Who reads the result.
    package enum Reader: Sendable {
        /// The operator, on standard output.
        case standardOutput
        /// The operator, on standard error, because standard output has the lines of etcdctl.
        case standardError
        /// The process that works on several clusters. It needs the result in any case.
        case parentProcess
    }

    package var format = ReportFormat.text
    package var colours = ColourChoice.auto
    /// Whether a text has all IDs, columns and outputs.
    package var isVerbose = false
    package var messages = Messages.all
    package var reader = Reader.standardOutput
    /// The files that get the result of a command that only reads.
    package var resultFiles: [ReportTarget] = []
    /// What a plan or a run writes beside its result.
    package var ofRun = PlaybookJob.Outputs(reports: [], events: nil, ci: .auto, progress: .auto)

    package init() {}

    /// Text without warnings: a run has shown them already, or a script does not expect them.
    package static var silent: OutputChoice {
        var choice = OutputChoice()
        choice.messages = .none
        return choice
    }
}
