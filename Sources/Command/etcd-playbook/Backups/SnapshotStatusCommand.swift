import ArgumentParser
import BackupStorage
import ClusterBackup
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `snapshot status`: shows what a snapshot contains.
struct SnapshotStatusCommand: ReportingCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the contents of a snapshot, or of a stopped member's data directory.",
        discussion: """
            Examples:
              etcd-playbook snapshot status backup.db
              etcd-playbook snapshot status backup.db --format json
              etcd-playbook snapshot status /var/lib/etcd
              etcd-playbook snapshot status s3://backups/etcd.db.age --decrypt-with age.key

            The whole file is read and checked, and nothing is changed. It can be compressed with gzip, zstd or zip. \
            In the data directory of a stopped member, the write-ahead log is read, too. The hash is the same as in \
            etcdutl snapshot status.

            Exit codes: 0 the file is valid, 1 it is corrupt or does not match its checksum, 3 a running member uses \
            it, 66 it cannot be read, 73 no space (TMPDIR) to decompress it.
            """
    )

    @ArgumentParser.Argument(help: backupHelp, completion: .file(), transform: backupOption)
    var file: String

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    static let pathOperands = 1

    func record(_ typed: TypedLine, _ output: CommandOutput) async throws(SessionFailure) -> SnapshotStatus {
        try await output.status(of: backups.source(file, output))
    }

    func page(_ record: SnapshotStatus) -> Page { Page(record) }

    func failure(in record: SnapshotStatus) -> SessionFailure? {
        record.error.map { SessionFailure(.failed, $0.message, help: $0.help) }
    }
}
