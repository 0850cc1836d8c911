import ArgumentParser
import BackupStorage
import ClusterBackup
import EtcdClient
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `usage`: shows which keys fill a database.
struct UsageCommand: ReportingCommand, ClusterCommand {
    static let configuration = CommandConfiguration(
        commandName: "usage",
        abstract: "Show which keys use the most space in a cluster or a snapshot.",
        discussion: """
            Examples:
              etcd-playbook usage --endpoints http://127.0.0.1:2379
              etcd-playbook usage backup.db
              etcd-playbook usage backup.db --prefix /registry/secrets/
              etcd-playbook usage s3://backups/etcd.db

            Without a file, a member sends its database, which is kept in a temporary file (TMPDIR) while it is read. \
            Nothing is changed.

            Exit codes: 0 shown, 1 the snapshot is corrupt, 3 a running member uses the file, 66 it cannot be read, \
            69 no member responds, 73 no space for the temporary file, 77 access denied, 78 invalid configuration.
            """
    )

    @ArgumentParser.Argument(
        help: backupHelp, completion: .file(), transform: backupOption)
    var file: String?

    @Option(
        help: ArgumentHelp(
            """
            Filter by key prefix, or by Kubernetes kind and namespace, such as \"secret shop\" or \"namespace shop\".
            """, valueName: "text"))
    var prefix = ""

    @Option(
        name: [.customLong("limit"), .long],
        help: ArgumentHelp("How many of the largest keys to show.", valueName: "number"))
    var largest = 10

    @OptionGroup
    var backups: BackupOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Several clusters")
    var several: SeveralChecks

    @OptionGroup(title: "Output")
    var options: ResultOptions

    static let pathOperands = 1
    var contactsCluster: Bool { file == nil }

    func validate() throws {
        guard (0...1000).contains(largest) else {
            throw ValidationError("--limit or --largest must be a number from 0 to 1000")
        }
    }

    func run(_ typed: TypedLine) async throws {
        guard file == nil else { return try await report(typed) }
        let output = try await several.endCommand(typed) {
            plan, output, cluster throws(SessionFailure) in
            let client = try await plan.client(output)
            defer { client.close() }
            cluster.usage = try await record(of: output.download(client))
            cluster.exitCode = 0
        }
        try await report(typed, to: output)
    }

    func record(_ typed: TypedLine, _ output: CommandOutput) async throws(SessionFailure) -> UsageRecord {
        let backup =
            if let file { try await output.open(backups.source(file, output)) } else {
                try await typed.connection.database(output)
            }
        return try await record(of: backup)
    }

    private func record(of backup: OpenedBackup) async throws(SessionFailure) -> UsageRecord {
        try await SessionFailure.wrapping { () async throws(BackupProblem) in
            try await UsageRecord(backup, of: KeySelection(prefix: prefix), largest: largest)
        }
    }

    func page(_ record: UsageRecord) -> Page { Page(record) }
}
