import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Names on the command line", .cluster(.one))
    struct TypedNames {
        @Test("An argument of do and an input of --set can have hyphens or underscores", arguments: ["-", "_"])
        func separators(_ separator: String) async throws {
            let folder = try PlaybookFolder()
            let flags = ["--endpoints", try TestCluster.current.endpoints[0]]
            try await folder.run(["do", "snapshot", "to=a.db", "keep\(separator)daily=x"] + flags)
                .expect(65, "keep-daily")
            try await folder.run(["do", "status", "show\(separator)values=true"] + flags).expect(0)
            try await folder.run(["run", "backup", "--set", "second\(separator)folder=copies"] + flags).expect(0)
            #expect(folder.names.contains("copies"))
        }

        @Test("rehearse takes the name of a built-in playbook")
        func builtIn() async throws {
            let folder = try PlaybookFolder()
            let flags = ["--endpoints", try TestCluster.current.endpoints[0]]
            try await folder.run(["put", "a", "1"] + flags).expect(0)
            try await folder.run(["snapshot", "save", "a.db"] + flags).expect(0)
            try await folder.run("rehearse", "rehearse-backup", "--snapshot", "a.db").expect(0, "Rehearsal: done")
        }
    }
}
