import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

extension Command {
    @Suite("Files, passwords and processes of fleets", .cluster(.one), .serialized)
    struct Fleets {
        private let folder: PlaybookFolder
        private let environment: [String: String]

        init() throws {
            folder = try PlaybookFolder()
            let endpoints = "endpoints: [\"\(try TestCluster.current.endpoints[0])\"]"
            try folder.write(
                """
                contexts:
                  a: {\(endpoints)}
                  b: {\(endpoints)}
                  other: {\(endpoints), username: root, password: {env: OTHER_PASSWORD}}
                """, to: "etcd-playbook/contexts.yaml")
            environment = ["XDG_CONFIG_HOME": folder.path, "XDG_STATE_HOME": folder.file("state")]
        }

        private func run(_ arguments: String...) async throws -> Ended {
            try await folder.run(arguments + ["--context", "a,b"], environment: environment)
        }

        @Test("Each cluster gets its own file, and no cluster replaces that of another")
        func files() async throws {
            try await run("do", "put", "key=fleet/{context}", "value=x").expect(0)
            try await run("do", "export", "prefix=fleet/", "to=out/{context}.json").expect(0)
            // Only paths have the name of the context.
            #expect(
                try folder.read("out/a.json").contains("fleet/{context}") && isRegularFile(folder.file("out/b.json")))
            try folder.playbook(
                "same", "  - {action: export, with: {prefix: fleet/, to: new/one.json, overwrite: true}}")
            try await run("run", "same.yaml").expect(73, "new/one.json is the output file for the context a")
        }

        @Test("The commands that only read take a fleet, and write a report for each cluster or for all")
        func checks() async throws {
            for command in ["health", "usage"] {
                try await run(
                    command, "--parallel", "1", "--report", "json=\(command)-{context}", "--report", "json=all"
                )
                .expect(0, "2 of 2 OK")
                let reports = try ["\(command)-a", "\(command)-b", "all"].map(folder.read)
                #expect(reports.map { $0.contains("\"clusters\"") } == [false, false, true])
                #expect(try await JSONSchemaCheck.problems(in: reports, against: "report.schema.json") == [])
            }
            try await run("lock", "show").expect(0, "a not locked b not locked")
        }

        @Test("A command gets no password of another context")
        func passwords() async throws {
            let secret = "{command: [sh, -c, 'env > variables; echo some-long-password']}"
            try folder.playbook("user", "  - {action: user-add, with: {user: fleet, password: \(secret)}}")
            let variables = environment.merging(["OTHER_PASSWORD": "of-the-other", "KEPT": "yes"]) { $1 }
            try await folder.run("run", "user.yaml", "--context", "a", "--allow-command", environment: variables)
                .expect(0)
            #expect(
                try folder.read("variables").contains("KEPT=yes") && !folder.read("variables").contains("of-the-other"))
        }

        @Test("If the command is killed, the run that it has started stops")
        func killed() async throws {
            try folder.playbook("wait", "  - {action: watch, with: {key: never}, timeout: 1h}")
            let parent = try await BuiltCommand.start(
                ["run", "wait.yaml", "--context", "a,b", "--events", "{context}.jsonl"], environment: environment,
                folder: folder.path)
            try await eventually("the run waits") { (try? folder.read("a.jsonl"))?.contains("waiting") == true }
            _ = try await folder.shell("kill -9 \(parent.pid)")
            try await eventually("the run has stopped") {
                (try? folder.read("a.jsonl"))?.contains("terminated") == true
            }
        }
    }
}
