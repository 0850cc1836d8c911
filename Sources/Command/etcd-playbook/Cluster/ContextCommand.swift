import ArgumentParser
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// `context`: the clusters that the user has given names.
struct ContextCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "context",
        abstract: "List, show and select named cluster connections.",
        discussion: """
            The clusters are in contexts.yaml, in the directory XDG_CONFIG_HOME/etcd-playbook or \
            ~/.config/etcd-playbook.
            """,
        subcommands: [ContextListCommand.self, ContextUseCommand.self, ContextShowCommand.self])
}

/// `context list`: all of them.
struct ContextListCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List your contexts. The current context is marked with an asterisk.",
        discussion: """
            Examples:
              etcd-playbook context list

            Exit codes: 0 listed, 78 the file is missing or not valid.
            """
    )

    @OptionGroup(title: "Output")
    var options: OutputOptions

    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        try output.finish(0) { () throws(SessionFailure) in
            let record = ContextsRecord(try ContextFile(output.environment).records())
            try output.show(record) { Page($0) }
        }
    }
}

/// `context use`: makes one the default.
struct ContextUseCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "use",
        abstract: "Use a context by default.",
        discussion: """
            Examples:
              etcd-playbook context use production

            Commands use this cluster unless a flag, an environment variable or the playbook specifies another cluster.

            Exit codes: 0 chosen, 73 the choice cannot be written, 78 there is no such context.
            """
    )

    @ArgumentParser.Argument(help: "The name of the context.", completion: .contextName)
    var name: String

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        do throws(SessionFailure) { try await ContextFile(output.environment).use(name) } catch {
            throw CommandExit(output.fail(error))
        }
        output.console.say("Current context: \(name)")
    }
}

/// `context show`: what is known of one.
struct ContextShowCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show how a context reaches its cluster. Passwords are not shown.",
        discussion: """
            Examples:
              etcd-playbook context show
              etcd-playbook context show production

            Exit codes: 0 shown, 78 there is no such context.
            """
    )

    @ArgumentParser.Argument(help: "The name of the context (default: the current context).", completion: .contextName)
    var name: String?

    @OptionGroup(title: "Output")
    var options: OutputOptions

    var output: OutputChoice { options.choice }

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        try output.finish(0) { () throws(SessionFailure) in
            let record = ContextsRecord([try ContextFile(output.environment).record(of: name)])
            try output.show(record) { Page(details: $0) }
        }
    }
}
