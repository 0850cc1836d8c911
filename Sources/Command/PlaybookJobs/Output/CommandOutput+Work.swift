package import BackupStorage
package import ClusterBackup
import ClusterReading
package import EtcdClient
package import EtcdSnapshot
import PlaybookEngine
package import PlaybookHost
package import PlaybookRecord
import PlaybookReports
import SystemTools

extension CommandOutput: WorkDisplay {
    package func tell(_ choice: OpenedBackup.Choice) {
        if !isQuiet { console.say(console.fitted("Using \(choice.record.words)", isProse: true)) }
        for doubt in choice.doubts { warn(doubt.text) }
    }

    /// A backup that the command line names. A refusal offers the same command with another backup.
    package func source(_ name: String, at moment: Moment? = nil, _ reader: BackupReader) -> BackupSource {
        var source = BackupSource(name, at: moment, reader)
        source.naming = { path in
            let word = CommandWords.path(path)
            return invocation.redacted(by: redactor).repeated(with: word, inPlaceOf: name).map(Remedy.line)
                ?? CommandWords.quoted(word)
        }
        return source
    }

    /// Opens a backup, and says which one it is if the address has several.
    package func open(_ source: BackupSource, skipsDamaged: Bool = true) async throws(SessionFailure) -> OpenedBackup {
        let backup = try await SessionFailure.wrapping { () async throws(BackupProblem) in
            try await OpenedBackup.open(source, skipsDamaged: skipsDamaged, self)
        }
        if let choice = backup.choice { tell(choice) }
        return backup
    }

    /// Opens a backup for a command whose result would be wrong with any other: it takes no older one in place of a
    /// damaged one, and refuses an ambiguous choice.
    ///
    /// - Parameter takesRevision: whether `--revision` applies to this backup, and not to an earlier operand.
    package func openExactly(_ source: BackupSource, takesRevision: Bool = true) async throws(SessionFailure)
        -> OpenedBackup
    {
        let backup = try await SessionFailure.wrapping { () async throws(BackupProblem) in
            try await OpenedBackup.open(source, skipsDamaged: false, self)
        }
        if var objection = backup.choice?.objection() {
            if !takesRevision, backup.choice?.moment != nil {
                objection.advice += ". Make it the first backup of the command, because --revision applies to that one"
            }
            throw SessionFailure(objection)
        }
        if let choice = backup.choice { tell(choice) }
        return backup
    }

    /// Reads and checks a whole snapshot.
    package func status(of source: BackupSource) async throws(SessionFailure) -> SnapshotStatus {
        let backup = try await open(source)
        let (record, damage) = try await SessionFailure.wrapping { () async throws(BackupProblem) in
            try await SnapshotRecord.checking(backup)
        }
        return SnapshotStatus(
            path: source.name, record, error: damage.map(SessionFailure.init).map { ($0.verdict, $0.failure) })
    }

    /// Receives the database of a live cluster.
    package func download(_ client: EtcdClient) async throws(SessionFailure) -> OpenedBackup {
        do throws(StepFailure) {
            return try await showing("Receiving the database") { () throws(StepFailure) in
                try await OpenedBackup.download(client, self).backup
            }
        } catch { throw SessionFailure(writing: error) }
    }

    /// Shows on the terminal how far `body` is, if it takes longer than two seconds.
    ///
    /// - Parameter what: what it does: "Checking backup.db".
    package func showing<Value, Failure>(
        _ what: String, _ progress: SnapshotProgress = SnapshotProgress(), _ body: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        guard showsProgress, environment.errorIsTerminal, !environment.terminalIsDumb else { return try await body() }
        return try await withTaskGroup(of: Void.self, returning: Result<Value, Failure>.self) { group in
            group.addTask { await draw(what, progress) }
            defer { group.cancelAll() }
            do throws(Failure) { return .success(try await body()) } catch { return .failure(error) }
        }.get()
    }

    private func draw(_ what: String, _ progress: SnapshotProgress) async {
        let start = ContinuousClock.now
        var isDrawn = false
        while (try? await Task.sleep(for: isDrawn ? .milliseconds(200) : .seconds(2))) != nil {
            guard console.canShow else { continue }
            let seconds = Int((ContinuousClock.now - start) / .seconds(1))
            let percent = progress.fraction.map { "\(Int($0 * 100))%, " } ?? ""
            let progress = ": \(percent)\(seconds)s"
            let room = max((console.columns ?? 80) - 1 - progress.count, 1)
            console.show("\r\u{1B}[K" + Self.shortened(TerminalPrompt.harmless(what), to: room) + progress)
            isDrawn = true
        }
        if isDrawn { console.show("\r\u{1B}[K") }
    }

    /// Leaves out the middle, because the end of a path says the most.
    private static func shortened(_ text: String, to columns: Int) -> String {
        guard text.count > columns else { return text }
        let start = text.prefix { $0 != " " }
        return "\(start) ..\(text.suffix(max(columns - start.count - 3, 0)))"
    }
}

extension BackupStores {
    /// The places of a command.
    package convenience init(_ output: CommandOutput) {
        var choices = StoreChoices()
        choices.warn = { output.warn($0) }
        self.init(choices, environment: ProcessEnvironment.current) { output.warnEvenIfQuiet($0) }
    }
}
