import PlaybookEngine
package import PlaybookRecord

extension JournalSummary {
    /// The summary of a run from its journal.
    package init?(_ run: String, in folder: StateFolder) throws(SessionFailure) {
        let path = folder.path(of: run)
        guard let history = ParsedJournal(try folder.read(run).records) else { return nil }
        let unfinished = JournalFile.isInUse(path) ? JournalSummary.running : JournalSummary.cutOff
        self.init(
            run: run, playbook: history.header.playbook.name, path: history.header.playbook.path,
            cluster: history.header.cluster?.id, started: history.header.run.started, ended: history.end?.ended,
            state: history.end?.verdict.rawValue ?? unfinished,
            changes: history.steps.count { $0.changed && $0.action != StepRecord.groupAction },
            resumed: history.resumptions.count)
        // A cluster that was not reached has no record.
        context = history.header.cluster.map(\.context) ?? history.header.origin.connection.context
        error = history.end?.error ?? (hasFailed ? history.steps.last { $0.status == .failed }?.error : nil)
        let person = history.header.origin.person
        user = person.user.isEmpty ? nil : person.user
        actor = person.actor
        commit = person.commit
    }
}
