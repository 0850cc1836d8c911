package import PlaybookRecord
package import SystemTools

/// The journal of a run. Lines are written in the order of the calls.
package protocol Journal: Sendable {
    /// Writes a line and returns when it survives the end of this process; if `durably`, when it survives a crash of
    /// the host.
    func write(_ record: JournalRecord, durably: Bool) async throws(FileProblem)
    /// Appends a line and returns immediately; the next `write` reports a failure.
    func append(_ record: JournalRecord)
    /// Deletes the journal of a run that does not start after all. A journal that an earlier process has started is
    /// kept.
    func withdraw() async
}

extension Journal {
    package func withdraw() async {}
}
