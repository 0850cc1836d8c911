import ArgumentParser
import EtcdctlDialect

/// The help, the man page and the completion of a command of etcdctl. ``EtcdctlCommand`` runs the command.
private struct EtcdctlHelp<Topic: EtcdctlTopic>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: Topic.help.0, abstract: Topic.help.1,
            discussion: EtcdctlManual.text(of: Topic.help.0), shouldDisplay: !ShortHelp.isShown)
    }

    @Argument(help: ArgumentHelp("One of the forms above.", valueName: "arguments"), completion: .etcdctlWord)
    var words: [String] = []

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions
}

/// The parser needs a type for each command.
private protocol EtcdctlTopic: Sendable {
    /// The name, and the abstract.
    static var help: (String, String) { get }
}

enum EtcdctlTopics {
    static let commands: [any ParsableCommand.Type] = [
        EtcdctlHelp<Get>.self, EtcdctlHelp<Put>.self, EtcdctlHelp<Del>.self, EtcdctlHelp<Watch>.self,
        EtcdctlHelp<Lease>.self, EtcdctlHelp<Status>.self, EtcdctlHelp<Endpoint>.self, EtcdctlHelp<Member>.self,
        EtcdctlHelp<Alarm>.self, EtcdctlHelp<Defrag>.self, EtcdctlHelp<Compaction>.self, EtcdctlHelp<MoveLeader>.self,
        EtcdctlHelp<User>.self, EtcdctlHelp<Role>.self, EtcdctlHelp<Auth>.self,
    ]

    private enum Get: EtcdctlTopic { static let help = ("get", "Print keys and their values.") }
    private enum Put: EtcdctlTopic { static let help = ("put", "Write a value, or standard input, to a key.") }
    private enum Del: EtcdctlTopic { static let help = ("del", "Delete a key, or a range of keys.") }
    private enum Watch: EtcdctlTopic { static let help = ("watch", "Print the changes of keys as they happen.") }
    private enum Lease: EtcdctlTopic { static let help = ("lease", "Grant, renew, list and revoke leases.") }
    private enum Status: EtcdctlTopic { static let help = ("status", "Check every member, like health.") }
    private enum Endpoint: EtcdctlTopic { static let help = ("endpoint", "Check the members.") }
    private enum Member: EtcdctlTopic { static let help = ("member", "List and change the members.") }
    private enum Alarm: EtcdctlTopic { static let help = ("alarm", "List and disarm alarms.") }
    private enum Defrag: EtcdctlTopic { static let help = ("defrag", "Defragment members, one at a time.") }
    private enum Compaction: EtcdctlTopic { static let help = ("compaction", "Discard old revisions.") }
    private enum MoveLeader: EtcdctlTopic { static let help = ("move-leader", "Transfer leadership.") }
    private enum User: EtcdctlTopic { static let help = ("user", "List and change users.") }
    private enum Role: EtcdctlTopic { static let help = ("role", "List and change roles.") }
    private enum Auth: EtcdctlTopic { static let help = ("auth", "Enable or disable authentication.") }
}
