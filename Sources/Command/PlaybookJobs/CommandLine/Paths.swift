import BackupStorage
package import PlaybookHost
import PlaybookLanguage

/// The paths on a command line.
extension HostEnvironment {
    /// The path of a file. Shells expand `~` only at the start of a word, and systemd and cron do not use a shell, so
    /// it is expanded here too.
    package func path(_ text: String) throws(UsageError) -> String {
        if let problem = ScalarProblem.address(text) { throw UsageError(problem) }
        do { return try HomeFolder(self).expand(text) } catch {
            throw UsageError("\(error.reason); write ./\(text) if the file name begins with ~")
        }
    }

    /// The address of a backup: a path, or `s3://BUCKET/NAME`.
    package func backupAddress(_ text: String) throws(UsageError) -> String {
        if let problem = ScalarProblem.address(text, mayBeObject: true) { throw UsageError(problem) }
        guard case .file = BackupAddress(text) else { return text }
        return try path(text)
    }
}

extension UsageError {
    fileprivate init(_ problem: ScalarProblem) {
        self.init([problem.message, problem.help].compactMap(\.self).joined(separator: "; "))
    }
}
