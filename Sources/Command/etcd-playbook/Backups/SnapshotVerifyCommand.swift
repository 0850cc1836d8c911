import ArgumentParser
import ClusterBackup
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `snapshot verify`: checks that snapshots can be restored.
struct SnapshotVerifyCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify the checksum and integrity of snapshots.",
        discussion: """
            Examples:
              etcd-playbook snapshot verify backup.db
              etcd-playbook snapshot verify /var/backups/etcd
              etcd-playbook snapshot verify s3://backups/nightly/

            The command reads every page and every key, and checks that no revision is missing. In a directory, it \
            checks all snapshots, compressed or not, and all files whose names end in .db. The data directory of a \
            stopped member is checked as one snapshot. A file without a checksum, such as a copy of a member's \
            database, can still be valid. For a continuous backup, the latest point in time is restored and checked. \
            The check fails if the backup contains later changes that cannot be restored.

            Exit codes: 0 all files are valid, 1 a file is corrupt, 3 a running member uses a file, 66 a file cannot \
            be read, or a directory contains no backup, 73 no space (TMPDIR) to decompress a file.
            """
    )

    @ArgumentParser.Argument(
        help: "The snapshot files, or directories that contain them.", completion: .file(), transform: backupOption)
    var files: [String]

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    static let pathOperands = Int.max
    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        let checks: SnapshotChecks
        do throws(SessionFailure) {
            let reader = try backups.decryption.reader(output)
            checks = try await SnapshotChecks(files.map { BackupSource($0, at: backups.moment, reader) }, output)
        } catch {
            throw CommandExit(await output.deliver(error))
        }
        try await output.finish(checks, checks.exitCode) { Page($0) }
    }
}

/// `snapshot`: the commands for snapshot files.
struct SnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Save, list, verify and restore backups.",
        subcommands: [
            SnapshotSaveCommand.self, SnapshotStatusCommand.self, SnapshotVerifyCommand.self,
            SnapshotRestoreCommand.self,
            SnapshotExportCommand.self, SnapshotListCommand.self, SnapshotChangesCommand.self,
            SnapshotAdoptCommand.self, SnapshotFetchCommand.self,
        ])
}
