import ArgumentParser
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import SystemTools

/// `init`: writes a starter playbook.
struct InitCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write a commented starter playbook.",
        discussion: """
            Examples:
              etcd-playbook init
              etcd-playbook init backup
              etcd-playbook init auth playbooks/auth.yaml

            An existing file is never replaced.
            """
    )

    @ArgumentParser.Argument(help: "The job. Without it, all jobs are listed.")
    var job: Starter?

    @ArgumentParser.Argument(help: "The file to write; JOB.yaml by default, - for standard output.")
    var file: String?

    @concurrent func run() async throws {
        let output = CommandOutput(.auto)
        guard let job else { return try output.finish(showing: Self.list) }
        let path = file ?? "\(job.rawValue).yaml"
        guard path != "-" else { return try output.finish(showing: job.text) }
        do throws(FileProblem) {
            let file = try await AtomicFile.create(path, replacing: false, .everyone)
            try await file.write(Array(job.text.utf8))
            try await file.commit()
        } catch {
            let failure = SessionFailure(.outputUnwritable, "\(error)")
            output.show(failure)
            throw ExitCode(failure.verdict.exitCode)
        }
        output.console.say("Wrote \(path). Edit it, then run: etcd-playbook validate \(path)")
    }

    private static var list: String {
        let width = Starter.allCases.map(\.rawValue.count).max() ?? 0
        return Starter.allCases.map { job in
            job.rawValue + String(repeating: " ", count: width - job.rawValue.count + 2) + job.summary + "\n"
        }.joined()
    }
}

extension Starter: ExpressibleByArgument {}
