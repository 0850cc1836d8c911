import ArgumentParser
import ClusterBackup
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `snapshot verify`: checks that snapshots can be restored.
struct SnapshotVerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check snapshots: their digests, every page and every item, and that no change is missing.",
        discussion: """
            Examples:
              etcd-playbook snapshot verify backup.db
              etcd-playbook snapshot verify /var/backups/etcd
              etcd-playbook snapshot verify s3://backups/nightly/

            In a folder, all snapshots are checked, also compressed ones, and all files whose names end in .db. The data \
            folder of a stopped member is checked as one snapshot. A file without a digest, such as a copy of a member's \
            database, can still be good. Of a continuous backup, the newest moment is restored and checked; it is bad \
            if later changes are stored and cannot be used.

            Exit codes: 0 all files are good, 1 a file is damaged, 3 a running member uses a file, 66 a file cannot be \
            read, or a folder has none, 73 no room (TMPDIR) to decompress a file.
            """
    )

    @ArgumentParser.Argument(help: "Files, or folders with files.", completion: .file(), transform: backupOption)
    var files: [String]

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    @concurrent func run() async throws {
        let output = CommandOutput(options)
        let checks: SnapshotChecks
        do throws(SessionFailure) {
            let reader = try backups.decryption.reader(output)
            checks = try await SnapshotChecks(files.map { BackupSource($0, at: backups.moment, reader) }, output)
        } catch {
            throw ExitCode(await output.deliver(error))
        }
        try await output.finish(checks, checks.exitCode) { Page($0) }
    }
}

/// `snapshot`: the commands for snapshot files.
struct SnapshotCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Save, list, verify and restore backups.",
        subcommands: [
            SnapshotSaveCommand.self, SnapshotStatusCommand.self, SnapshotVerifyCommand.self,
            SnapshotRestoreCommand.self,
            SnapshotExportCommand.self, SnapshotListCommand.self, SnapshotChangesCommand.self,
        ])
}
