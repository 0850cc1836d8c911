import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("The output flags of commands that only read", .cluster(.one))
    struct ResultOptions {
        private let folder: PlaybookFolder
        private let reach: [String]

        init() async throws {
            folder = try PlaybookFolder()
            reach = ["--endpoints", try TestCluster.current.endpoints[0]]
            try await folder.run(["snapshot", "save", "backups/a.db"] + reach).expect(0)
        }

        @Test(
            "Each is quiet, and writes reports",
            arguments: [
                "health", "usage", "diff backups", "snapshot verify backups", "snapshot status backups",
                "snapshot list backups",
            ])
        func reports(command: String) async throws {
            let words = command.split(separator: " ").map(String.init) + (command.hasPrefix("snapshot") ? [] : reach)
            let ended = try await folder.run(words + ["-q", "--report", "json=r.json", "--report", "html=r.html"])
            #expect(ended.code == 0 && ended.output + ended.errors == "", "\(ended)")
            #expect(
                try await JSONSchemaCheck.problems(in: [folder.read("r.json")], against: "report.schema.json") == [])
            #expect(try folder.read("r.html").hasPrefix("<!DOCTYPE html>"))
        }

        @Test("A report replaces no backup, and after a failure no good news remains in it")
        func failures() async throws {
            try await folder.run("usage", "backups/a.db", "--report", "json=backups/a.db").expect(73, "would replace")
            try await folder.run("usage", "backups/a.db", "--report", "json=r.json").expect(0)
            try await folder.run("usage", "none.db", "-q", "--report", "json=r.json").expect(66, "none.db")
            #expect(try folder.read("r.json").contains("\"kind\": \"error\""))
        }

        @Test("IDs appear only with --verbose, and in a list of members")
        func verbose() async throws {
            let member = String(try await TestCluster.current.members[0].id(), radix: 16)
            try await folder.run(["do", "status"] + reach).expect(0, member, "peer urls")
            for words in [["health"], ["snapshot", "save", "${{ run.id }}.db"]] {
                #expect(try await !folder.run(words + reach).output.contains(member))
                try await folder.run(words + reach + ["--verbose"]).expect(0, member)
            }
        }
    }
}
