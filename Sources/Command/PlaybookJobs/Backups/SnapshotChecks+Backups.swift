import BackupStorage
package import ClusterBackup
import EtcdSnapshot
package import PlaybookHost
package import PlaybookRecord

extension SnapshotChecks {
    /// Checks backups. Of a folder, it checks each snapshot, and one moment of a followed cluster.
    package init(_ sources: [BackupSource], _ output: CommandOutput) async throws(SessionFailure) {
        var single: [BackupSource] = []
        for var source in sources {
            source.mayBeMixed = true
            let folder = try await output.showing("Looking for backups") { [source] () throws(SessionFailure) in
                try await SessionFailure.wrapping { () async throws(BackupProblem) in try await source.folder() }
            }
            if let folder, source.moment == nil {
                if let note = folder.noteOnAside { output.warn(note) }
                single += folder.backups.map { BackupSource("\($0)", source.reader) }
                guard folder.followed != nil else { continue }
                source.moment = .newest
            }
            single.append(source)
        }
        var files: [File] = []
        for source in single { files.append(await File(source, output)) }
        self.init(files)
    }
}

extension SnapshotChecks.File {
    fileprivate init(_ source: BackupSource, _ output: CommandOutput) async {
        do throws(BackupProblem) {
            let backup = try await OpenedBackup.open(source, output)
            var (record, damage) = try await SnapshotRecord.checking(backup)
            let doubts = backup.choice?.doubts ?? []
            let gaps = (backup.choice?.moment?.history.gaps ?? []).filter { $0.upperBound < record.revision }.map {
                "There is a gap: \(HumanValue.revisions($0)) cannot be restored."
            }
            let others = (backup.choice?.clusters.clusters ?? []).map(\.backups).filter { backups in
                backups.contains(where: \.isHistory) && !backups.contains { $0.identity.path == backup.choice?.path }
            }.map { backups in
                let history = backups.first(where: \.isHistory)?.identity.path ?? ""
                return "The history \(history) is of another cluster, and was not checked. To check it, name it."
            }
            let notes = (record.notes ?? []) + doubts.filter { !$0.isLoss }.map(\.text) + gaps + others
            record.notes = notes.isEmpty ? nil : notes
            let failure = (damage ?? doubts.first(where: \.isLoss).map { BackupProblem(.damaged, $0.text) }).map(
                SessionFailure.init)
            self.init(path: source.name, verdict: failure?.verdict ?? .done, snapshot: record, error: failure?.failure)
        } catch {
            let failure = SessionFailure(error)
            self.init(path: source.name, verdict: failure.verdict, error: failure.failure)
        }
    }
}
