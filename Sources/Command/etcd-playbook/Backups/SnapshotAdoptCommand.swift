import ArgumentParser
import BackupStorage
import ClusterBackup
import EtcdSnapshot
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `snapshot adopt`: records that the clusters of a directory are one.
struct SnapshotAdoptCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Record that the backups in a directory belong to one cluster, as after a restore.",
        discussion: """
            Examples:
              etcd-playbook snapshot adopt /var/backups/etcd
              etcd-playbook snapshot adopt s3://backups/etcd/prod --yes
              etcd-playbook snapshot adopt backups \\
                etcd-20270104T023000Z.db etcd-20270105T023000Z.db

            A restore gives a cluster new IDs, so its earlier backups look like those of another cluster. After the \
            adoption, commands take the newest of all these backups, and keep deletes the older ones. The command shows \
            the clusters, warns if their backups overlap in time or show a loss of data, and asks.

            It only adds hidden files, and needs neither a cluster nor the key of encrypted backups. To take an \
            adoption back, delete the file that it names.

            Exit codes: 0 adopted, or there was only one cluster, 3 not confirmed, 64 wrong flags, 66 the directory \
            cannot be read, or lacks a named cluster, 73 it cannot be written, 77 access denied.
            """
    )

    @ArgumentParser.Argument(
        help: "The directory, s3://BUCKET/NAME or rclone:REMOTE:PATH.", completion: .directory, transform: backupOption)
    var directory: String

    @ArgumentParser.Argument(
        help: ArgumentHelp(
            "A cluster to adopt: one of its backups, its ID or its context. By default, all clusters in the directory.",
            valueName: "cluster"))
    var clusters: [String] = []

    @Option(
        help: ArgumentHelp(
            "Also adopt a cluster that has no backup yet: its cluster ID, and then the IDs of its members.",
            valueName: "id,…"), transform: Self.owner)
    var new: BackupOwner?

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    @OptionGroup
    var decryption: DecryptionOptions

    @OptionGroup(title: "Output")
    var options: ResultOptions

    static let pathOperands = 1
    var output: OutputChoice { options.choice }

    func validate() throws {
        guard clusters.count != 1 || new != nil else {
            throw ValidationError("name at least two clusters, or none to adopt all clusters of the directory")
        }
    }

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        let record: AdoptionRecord
        do throws(SessionFailure) {
            let source = BackupSource(directory, try decryption.reader(output))
            let proposal = try await output.untilStopped { () async throws(SessionFailure) in
                try await SessionFailure.wrapping { () async throws(BackupProblem) in
                    try await AdoptionProposal(source, naming: clusters, new: new, output)
                }
            }
            if proposal.isNeeded { try confirm(proposal.record, output) }
            do throws(BackupProblem) { record = try await proposal.carryOut() } catch {
                throw SessionFailure(writing: .init(error))
            }
        } catch { throw CommandExit(await output.deliver(error)) }
        try await output.finish(record, 0) { Page($0) }
    }

    private func confirm(_ proposal: AdoptionRecord, _ output: CommandOutput) throws(SessionFailure) {
        if yes, output.isQuiet { return proposal.warnings.forEach(output.warnEvenIfQuiet) }
        let text = try? ReportFormat.text.render(proposal, output.redactor, style: output.messageStyle) {
            Page(proposing: $0)
        }
        output.console.show(text ?? "")
        guard !yes else { return }
        guard output.environment.inputIsTerminal, output.environment.errorIsTerminal else {
            throw SessionFailure(
                .refused, "nothing was adopted, because there is no terminal to ask at",
                help: "if these are one cluster, add --yes")
        }
        let answer = TerminalQuestion.ask("Are these one cluster? [y/N]", output.console)?.lowercased()
        guard answer == "y" || answer == "yes" else { throw SessionFailure(.refused, "nothing was adopted") }
    }

    private static func owner(_ text: String) throws -> BackupOwner {
        let ids = text.split(separator: ",").map { UInt64($0, radix: 16) }
        guard let cluster = ids.first, !ids.contains(nil) else {
            throw ValidationError("write hexadecimal IDs with commas between them, as snapshot restore prints them")
        }
        return BackupOwner(cluster: cluster, members: Set(ids.dropFirst().compactMap(\.self)))
    }
}
