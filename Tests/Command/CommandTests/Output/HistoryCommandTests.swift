import EtcdSandbox
import Foundation
import PlaybookRecord
import TestSupport
import Testing

@Suite("etcd-playbook history", .startsProcesses)
struct HistoryCommandTests {
    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    @Test(
        "A folder of journals that is there and cannot be read is no empty one",
        arguments: ["history", "resume"])
    func unreadableFolder(command: String) async throws {
        try FileManager.default.createDirectory(atPath: "\(folder.path)/state", withIntermediateDirectories: true)
        try folder.write("", to: "state/runs")
        (try await folder.run(command, "--state-dir", "state")).expect(66, "state/runs cannot be read: Not a directory")
    }

    @Test("A journal that cannot be read is told of, and the others are listed")
    func unreadableJournal() async throws {
        let journal = "state/runs/20300101T000000Z-dead.jsonl"
        try FileManager.default.createDirectory(
            atPath: "\(folder.path)/\(journal)", withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        (try await folder.run("history", "--state-dir", "state")).expect(
            0, "warning: the journal \(journal) cannot be read", "There are no journals of runs here.")
    }
}

extension Command {
    @Suite("Who changed what", .cluster(.one))
    struct HistoryOfChanges {
        @Test("The history has the actor and the commit of a CI job, and can leave out the runs that changed nothing")
        func actorAndCommit() async throws {
            let folder = try PlaybookFolder()
            let state = ["--state-dir", "state"]
            let run = state + ["--endpoints", try TestCluster.current.endpoints[0]]
            try folder.playbook("raise", "  - {action: put, with: {key: /history/limit, value: '9', always: true}}")
            try folder.playbook("look", "  - {action: get, with: {key: /history/limit}}")
            let job = ["GITHUB_ACTOR": "ann", "GITHUB_SHA": "0123456789abcdef"]
            try await folder.run(["run", "raise.yaml"] + run, environment: job).expect(0)
            try await folder.run(["run", "look.yaml"] + run).expect(0)

            let changes = try await folder.run(["history", "--changed"] + state)
            changes.expect(0, "raise done 1 step ann", "0123456")
            #expect(!changes.output.contains("look"))
            let listed = try await folder.run(["history", "--format", "json"] + state)
            let runs = try JSONDecoder().decode([JournalSummary].self, from: Data(listed.output.utf8))
            #expect(runs.count == 2 && runs.allSatisfy { $0.user != nil })
            let id = try #require(runs.first { $0.actor == "ann" }?.run)
            try await folder.run(["history", id] + state).expect(0, "Started by ann in CI", "commit 0123456789abcdef")
            let report = try await folder.run(["history", id, "--format", "json"] + state)
            #expect(try await JSONSchemaCheck.problems(in: [report.output], against: "report.schema.json") == [])
        }
    }
}
