import ArgumentParser
import CProgramImage

/// The root command; each subcommand has its own file.
struct EtcdPlaybookCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "etcd-playbook",
        abstract: "Run etcd maintenance from a YAML playbook.",
        discussion: """
            Try it on a temporary cluster:
              etcd-playbook sandbox --members 3

            These commands take the arguments of etcdctl:
              get, put, del, watch, lease, user, role, auth
              status, endpoint, member, alarm, defrag, compaction, move-leader
            For existing scripts, "etcd-playbook etcdctl ..." also has its defaults.
            """,
        version: "etcd-playbook \(version)" + (commit.map { " (\($0))" } ?? ""),
        groupedSubcommands: [
            CommandGroup(
                name: "Playbooks",
                subcommands: [
                    RunCommand.self, PlanCommand.self, ValidateCommand.self, InitCommand.self, DoCommand.self,
                    ResumeCommand.self, HistoryCommand.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    HealthCommand.self, DiagnoseCommand.self, UsageCommand.self, CheckUpgradeCommand.self,
                    LockCommand.self,
                    ContextCommand.self, SandboxCommand.self,
                ]),
            CommandGroup(
                name: "Backups",
                subcommands: [
                    SnapshotCommand.self, UndeleteCommand.self, DiffCommand.self, RehearseCommand.self,
                    FollowCommand.self,
                ]),
            CommandGroup(name: "Reference", subcommands: [ExplainCommand.self]),
            CommandGroup(name: "etcdctl", subcommands: EtcdctlTopics.commands),
        ]
    )

    /// The commit that `make build` built; nil in other builds.
    static var commit: String? { program_image_commit().map { String(cString: $0) } }

    /// The first words of all commands.
    static var names: Set<String> {
        Set(configuration.subcommands.compactMap { $0.configuration.commandName } + ["help", "version", "etcdctl"])
    }
}
