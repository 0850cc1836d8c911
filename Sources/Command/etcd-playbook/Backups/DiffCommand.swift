import ArgumentParser
import BackupStorage
import ClusterBackup
import ClusterReading
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports
import SystemTools

/// `diff`: shows which keys differ between two states.
struct DiffCommand: ReportingCommand, ClusterCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "Compare the keys in two backups, or in a backup and the live cluster.",
        discussion: """
            Examples:
              etcd-playbook diff backup.db --prefix /config/
              etcd-playbook diff monday.db tuesday.db
              etcd-playbook diff s3://backups/etcd/prod --revision 48212 \\
                --prefix /registry/secrets/

            Each argument is a backup of any kind, or a file written by export. Without a second argument, the command \
            downloads the live cluster's database and compares with that. --at and --revision apply to the first \
            backup. Values are shown only with --show-values.

            Exit codes: 0 shown, 1 a snapshot is corrupt or a change file is missing, 3 the choice of the backup is \
            ambiguous or a file of keys is truncated, 66 a file cannot be read, 69 no member responds, 73 no space for temporary files, 77 access denied, 78 invalid configuration.
            """
    )

    @ArgumentParser.Argument(help: "The backup to compare.", completion: .file(), transform: backupOption)
    var from: String

    @ArgumentParser.Argument(
        help: "The backup to compare with (default: the live cluster).", completion: .file(), transform: backupOption)
    var to: String?

    @Option(
        help: ArgumentHelp(
            "Filter by key prefix, or by Kubernetes kind and namespace, such as \"secret shop\".", valueName: "text"))
    var prefix = ""

    @Flag(name: [.customLong("show-values"), .long], help: "Show the values, too.")
    var values = false

    @Option(help: ArgumentHelp("How many keys to show.", valueName: "number"))
    var limit = 100

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    static let pathOperands = 2
    var contactsCluster: Bool { to == nil }

    func validate() throws {
        guard (0...1_000_000).contains(limit) else {
            throw ValidationError("--limit must be a number from 0 to 1000000")
        }
    }

    func record(_ typed: TypedLine, _ output: CommandOutput) async throws(SessionFailure) -> DiffRecord {
        let source = try backups.source(from, output)
        let first = try await output.openExactly(source)
        let other =
            if let to { try await output.openExactly(output.source(to, source.reader), takesRevision: false) } else {
                try await typed.connection.database(output)
            }
        let sides = await concurrently([first, other]) { backup -> Result<KeySource, SessionFailure> in
            do throws(SessionFailure) { return .success(try await keys(of: backup)) } catch { return .failure(error) }
        }
        let comparison = KeyComparison(try sides[0].get(), try sides[1].get())
        return try await SessionFailure.ofStep { () async throws(StepFailure) in
            try await DiffRecord(comparison, names: (from, to ?? "the cluster"), limit: limit, showsValues: values) {
                output.redactor.redact($0)
            }
        }
    }

    func page(_ record: DiffRecord) -> Page { Page(record) }

    private func keys(of backup: OpenedBackup) async throws(SessionFailure) -> KeySource {
        let selection = KeySelection(prefix: prefix)
        guard !backup.isDatabase else {
            return try await SessionFailure.wrapping { () async throws(BackupProblem) in
                KeySource(try await ExtractedKeys(selection, of: backup, keepsValues: values))
            }
        }
        let keys: ExtractedKeys
        do throws(StepFailure) {
            let file = KeySource(try await KeyFileSource(backup.file, name: backup.name))
            keys = try await ExtractedKeys([file], where: selection, keepsValues: values)
        } catch {
            throw SessionFailure(
                .inputMissing, "\(backup.name) is neither a snapshot nor a file of exported keys: \(error.message)",
                help: "specify a snapshot, or a file written by export")
        }
        guard !keys.isCut else { throw SessionFailure(StepFailure.cut(backup.name)) }
        return KeySource(keys)
    }
}
