package import ArgumentParser
package import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports
import SystemTools

/// `init`: writes a starter playbook.
struct InitCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create a playbook from a built-in template.",
        discussion: """
            Examples:
              etcd-playbook init
              etcd-playbook init backup
              etcd-playbook init auth-bootstrap playbooks/users.yaml

            An existing file is never replaced.
            """
    )

    @ArgumentParser.Argument(help: "The name of the template. If you omit it, all templates are listed.")
    var job: Starter?

    @ArgumentParser.Argument(help: "The file to write, or - for standard output (default: NAME.yaml).")
    var file: String?

    func run(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed)
        guard let job else { return try output.finish(showing: Self.list(output.style)) }
        let path = file ?? "\(job.name).yaml"
        guard path != "-" else { return try output.finish(showing: job.text) }
        do throws(FileProblem) {
            let file = try await AtomicFile.create(path, replacing: false, .everyone)
            try await file.write(Array(job.text.utf8))
            try await file.commit()
        } catch {
            let failure = SessionFailure(.outputUnwritable, "\(error)")
            output.show(failure)
            throw CommandExit(failure.verdict.exitCode)
        }
        let inputs = job.requiredInputs.map { " --set \($0)=\($0.uppercased())" }.joined()
        output.console.say(
            "Wrote \(path). To see what it would do: etcd-playbook plan \(CommandWords.quoted(CommandWords.path(path)))\(inputs)"
        )
    }

    private static func list(_ style: ReportStyle) -> String {
        MessageText.list(Starter.shipped.map { ($0.name, $0.summary) }, style: style)
    }
}

extension Starter: ExpressibleByArgument {
    package init?(argument: String) {
        guard let starter = Self.named(argument) else { return nil }
        self = starter
    }

    package static var allValueStrings: [String] { shipped.map(\.name) }
    package static var defaultCompletionKind: CompletionKind { .list(allValueStrings) }
}
