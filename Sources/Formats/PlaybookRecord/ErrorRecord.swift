/// What a command prints with `--format json` if it has no result.
package struct ErrorRecord: Sendable, Codable {
    /// Raised when a field changes its meaning or is removed.
    package private(set) var schemaVersion = 1
    package private(set) var kind = "error"
    package let verdict: Verdict
    package let exitCode: Int32
    package let error: FailureRecord
    /// The incidents among which `undelete --yes` does not choose.
    package var incidents: [LostKeysRecord.Incident]?

    package init(_ verdict: Verdict, _ error: FailureRecord) {
        self.verdict = verdict
        exitCode = verdict.exitCode
        self.error = error
    }
}
