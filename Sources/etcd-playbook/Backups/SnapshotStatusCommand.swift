import ArgumentParser
import BackupPlaces
import ClusterBackup
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `snapshot status`: shows what a snapshot contains.
struct SnapshotStatusCommand: ReportingCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show what a snapshot contains, or the data folder of a stopped member.",
        discussion: """
            Examples:
              etcd-playbook snapshot status backup.db
              etcd-playbook snapshot status backup.db --format json
              etcd-playbook snapshot status /var/lib/etcd
              etcd-playbook snapshot status s3://backups/etcd.db.age --decrypt-with age.key

            The whole file is read and checked, and nothing is changed. It can be compressed with gzip, zstd or zip. In the \
            data folder of a stopped member, the write-ahead log is read, too. The hash is the one that etcdutl shows.

            Exit codes: 0 the file is good, 1 it is damaged or does not match its digest, 3 a running member uses it, 66 \
            it cannot be read, 73 no room (TMPDIR) to decompress it.
            """
    )

    @ArgumentParser.Argument(help: backupHelp, completion: .file(), transform: backupOption)
    var file: String

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    func record(_ output: CommandOutput) async throws(SessionFailure) -> SnapshotStatus {
        let backup = try await output.open(backups.source(file, output))
        let (record, damage) = try await SessionFailure.wrapping { () async throws(BackupProblem) in
            try await SnapshotRecord.checking(backup)
        }
        return SnapshotStatus(
            path: file, record, error: damage.map(SessionFailure.init).map { ($0.verdict, $0.failure) })
    }

    func page(_ record: SnapshotStatus) -> Page { Page(record) }

    func failure(in record: SnapshotStatus) -> SessionFailure? {
        record.error.map { SessionFailure(.failed, $0.message, help: $0.help) }
    }
}
