import ArgumentParser
import ClusterBackup
import EtcdSandbox
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports
import SystemTools

/// `rehearse`: runs a playbook on a temporary copy of a cluster.
struct RehearseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rehearse",
        abstract: "Run a playbook on a temporary copy of a cluster.",
        discussion: """
            Examples:
              etcd-playbook rehearse weekly.yaml --endpoints http://127.0.0.1:2379
              etcd-playbook rehearse weekly.yaml --down m2
              etcd-playbook rehearse rehearse-backup.yaml --snapshot /var/backups/etcd

            The copy is made from a snapshot, with as many members, as etcd processes on this host. The live cluster only \
            sends its snapshot, and with --snapshot it is not contacted. Steps that write files or contact others are \
            skipped: snapshot, export, record-state, restore, mirror, notify.

            The newest backup of a folder must not be overdue: older than the usual time between its backups and two \
            hours, and older than 26 hours. A playbook can compare run.backup_age itself instead. The backup must also \
            have at least half of the keys of the previous one. For a playbook of version 1, these are warnings.

            Exit codes: those of run, and 1 if the backup is too old, or if the copy differs from the snapshot or cannot be \
            started.
            """
    )

    @ArgumentParser.Argument(help: "The playbook.", completion: .playbook, transform: pathOption)
    var file: String

    @Option(
        help: ArgumentHelp(
            "Use this backup, also s3://BUCKET/NAME; of a folder, the newest one.",
            valueName: "path"),
        completion: .file(), transform: backupOption)
    var snapshot: String?

    @OptionGroup
    var backups: BackupOptions

    @Option(help: ArgumentHelp("How many members the copy has; otherwise as many as the cluster.", valueName: "number"))
    var members: Int?

    @Option(help: ArgumentHelp("Stop this member of the copy before the run; may be repeated.", valueName: "member"))
    var down: [String] = []

    @Option(help: ArgumentHelp("The etcd program to run; otherwise the one on PATH.", valueName: "path"))
    var etcd: String?

    @OptionGroup(title: "Inputs")
    var playbook: PlaybookOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Output")
    var options: RunOutputOptions

    func validate() throws {
        guard (1...9).contains(members ?? 1) else { throw ValidationError("--members takes 1 to 9") }
        guard file != "-" else { throw ValidationError("rehearse reads the playbook twice, and needs a file") }
    }

    @concurrent func run() async throws {
        let output = CommandOutput(options.output, quiet: options.quiet)
        var request = playbook.request(file)
        request.clusterFile = connection.cluster
        var source: CopySource
        let (folder, claim): (TemporaryFolder, FolderClaim)
        do throws(SessionFailure) {
            request.context = try connection.oneContext(output.environment, readsOnly: snapshot == nil)
            request.flags = connection.settings(output)
            let reader = try backups.decryption.reader(output)
            source = CopySource(
                snapshot.map { BackupSource($0, at: backups.moment, reader) }, members: members, etcd: etcd)
            source.down = down
            // Its journal is useless after the copy is deleted, and can have keys of it.
            do throws(SandboxError) {
                folder = try TemporaryFolder()
                claim = try FolderClaim(folder)
                try await claim.deleteAfterKill()
            } catch {
                throw SessionFailure(.outputUnwritable, "\(error)", help: "set TMPDIR to a folder that can be written")
            }
        } catch { throw ExitCode(output.fail(error)) }
        let code = await PlaybookJob(request, options.values, output, state: JobState(folder.path), on: source)
            .run(Confirmations(yes: true, name: nil))
        await claim.deleteNow()
        if code != 0 { throw ExitCode(code) }
    }
}
