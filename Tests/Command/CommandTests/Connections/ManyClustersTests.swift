import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

@Suite("Folders of playbooks, and many clusters", .startsProcesses)
struct ManyClustersTests {
    private let folder: TemporaryFolder
    private static let good = "version: 2\nname: good\nsteps:\n  - action: check-health\n"

    init() throws { folder = try TemporaryFolder(prefix: "many") }

    private func write(_ name: String, _ text: String) throws {
        try FileManager.default.createDirectory(
            atPath: parentFolder(of: folder.file(name)), withIntermediateDirectories: true)
        try writeFile(folder.file(name), Array(text.utf8))
    }

    private func run(_ arguments: String...) async throws -> ToolRun {
        try await BuiltCommand.run(
            arguments, environment: ["XDG_CONFIG_HOME": folder.file("config"), "XDG_STATE_HOME": folder.file("state")],
            folder: folder.path)
    }

    @Test("validate checks the playbooks of subfolders, and says which files are none")
    func subfolders() async throws {
        try write("p/main.yaml", Self.good + "  - include: common/steps.yaml\n  - include: beside.yaml\n")
        try write("p/common/steps.yaml", "version: 2\nsteps:\n  - action: check-hash\n")
        try write("p/beside.yaml", "version: 2\nsteps:\n  - action: check-hash\n")
        try write("p/inputs.yaml", "keep: 8\n")
        try write("p/keys/config.yaml", "/config:\n  version: 2\n")
        try write("p/chart/template.yaml", "{{ if .Values.x }}\n")
        try write("p/team/other.yaml", Self.good)
        let good = try await run("validate", "--strict", "p")
        #expect(good.status == .exited(0) && good.outputText.contains("2 of 2 playbooks valid"), "\(good.outputText)")
        let skipped = good.outputText.matches(of: /(\S+): skipped/).map { String($0.1) }
        #expect(skipped == ["p/chart/template.yaml", "p/inputs.yaml", "p/keys/config.yaml"])
        let json = try await run("validate", "p", "--format", "json").outputText
        #expect(try await JSONSchemaCheck.problems(in: [json], against: "report.schema.json") == [])
        for (name, text) in [
            ("p/team/wrong.yaml", Self.good + "  - action: nothing\n"), ("p/team/broken.yaml", Self.good + "  - [\n"),
            ("p/team/step.yaml", Self.good.replacing("steps", with: "step")),
            ("p/team/old.yaml", Self.good.replacing("version: 2\n", with: "")),
            ("p/misspelt.yaml", "version: 2\nname: a\nstep: []\n"),
        ] {
            try write(name, text)
            #expect(try await run("validate", "p").status == .exited(65), "\(name)")
            try FileManager.default.removeItem(atPath: folder.file(name))
        }
    }

    @Test("A pattern chooses contexts, and the history says which one has failed, and why")
    func night() async throws {
        try await withEtcdCluster(.one) { cluster in
            let closed = try ClosedPort()
            let url = cluster.endpoints[0]
            try write(
                "config/etcd-playbook/contexts.yaml",
                """
                contexts:
                  prod-a: {endpoints: ["\(url)"]}
                  prod-b: {endpoints: ["\(closed.url)"]}
                  staging: {endpoints: ["\(url)"]}
                """)
            try write("good.yaml", Self.good)
            let night = try await run("run", "good.yaml", "--context", "prod-*", "--keep-going")
            #expect(night.status == .exited(69) && !night.outputText.contains("staging"), "\(night.errorText)")
            #expect(try await run("run", "good.yaml", "--context", "stag*").status == .exited(0))
            #expect(try await run("run", "good.yaml", "--context", "test-*").status == .exited(78))
            func contexts(_ run: ToolRun) -> [String] {
                run.outputText.matches(of: /"context" ?: "([a-z-]+)"/).map { String($0.1) }.sorted()
            }
            #expect(
                contexts(try await run("history", "--since", "1h", "-w", "json")) == ["prod-a", "prod-b", "staging"])
            #expect(
                contexts(try await run("history", "--context", "*-a,staging", "-w", "json")) == ["prod-a", "staging"])
            #expect(contexts(try await run("history", "--since", "2999-01-01T00:00Z", "-w", "json")) == [])
            let failed = try await run("history", "--failed").outputText
            #expect(failed.contains("prod-b") && failed.contains(closed.url) && !failed.contains("prod-a"), "\(failed)")
            #expect(try await run("history", "-w", "html").outputText.contains("✗ failed"))
        }
    }

    @Test(
        "Checks of several clusters have a row for each, and the cause of each failure",
        arguments: ["health", "diagnose", "check-upgrade"])
    func checks(command: String) async throws {
        try await withEtcdCluster(.one) { cluster in
            let closed = try ClosedPort()
            try write(
                "config/etcd-playbook/contexts.yaml",
                "contexts: {a-away: {endpoints: ['\(closed.url)']}, b-there: {endpoints: ['\(cluster.endpoints[0])']}}")
            let words = [command, "--context", "*"] + (command == "check-upgrade" ? ["--to", "3.5"] : [])
            let environment = ["XDG_CONFIG_HOME": folder.file("config")]
            let json = try await BuiltCommand.run(words + ["-w", "json"], environment: environment)
            #expect(json.status == .exited(69), "\(json.outputText)\(json.errorText)")
            #expect(try await JSONSchemaCheck.problems(in: [json.outputText], against: "report.schema.json") == [])
            let field = command == "health" ? "health" : command == "diagnose" ? "diagnosis" : "upgrade"
            #expect(json.outputText.ranges(of: "\"\(field)\": {").count == 1 && json.outputText.contains(closed.url))
            guard command == "health" else { return }
            let text = try await BuiltCommand.run(words, environment: environment).outputText
            #expect(
                text.contains(/a-away +unreachable/) && text.contains(/b-there +OK/) && text.contains(closed.url),
                "\(text)")
        }
    }

    @Test("Backups of several clusters never have the same name, and a state is recorded and planned for each")
    func files() async throws {
        try await withEtcdCluster(.one) { cluster in
            let contexts = ["a", "b", "c"].map { "\($0): {endpoints: ['\(cluster.endpoints[0])']}" }
            try write("config/etcd-playbook/contexts.yaml", "contexts: {\(contexts.joined(separator: ", "))}")
            let backup = "\(DocumentedPage.root)/playbooks/backup.yaml"
            let saved = try await run("run", backup, "--context", "*", "--parallel", "3")
            #expect(saved.status == .exited(0), "\(saved.outputText)\(saved.errorText)")
            #expect(try namesInFolder(folder.file("backups")).count { $0.hasSuffix(".db") } == 3)
            #expect(
                try await run("do", "record-state", "to=${{ run.context }}.yaml", "--context", "*").status == .exited(0)
            )
            #expect(try await run("do", "record-state", "to=a.yaml", "--context", "b").status == .exited(1))
            await cluster.members[0].kill()
            try write(
                "p.yaml", "version: 2\nname: p\nsteps: [{action: role-add, with: {role: 'of-${{ run.context }}'}}]\n")
            let plans = try await run(
                "plan", "p.yaml", "--context", "*", "--against", "{context}.yaml", "-w", "markdown")
            #expect(
                plans.status == .exited(0) && plans.outputText.matches(of: /role of-[abc]/).count >= 3,
                "\(plans.outputText)")
            #expect(try await run("plan", "p.yaml", "--against", "b.yaml").outputText.contains("role of-b"))
            let other = try await run("plan", "p.yaml", "--against", "b.yaml", "--context", "a")
            #expect(other.outputText.contains("was recorded from the context b"), "\(other.outputText)")
        }
    }

    @Test("A store that is away gives 69, so that a service tries again")
    func storeAway() async throws {
        try await withEtcdCluster(.one) { cluster in
            let closed = try ClosedPort()
            try write(
                "b.yaml", "version: 2\nname: b\nsteps: [{action: snapshot, with: {to: 's3://backups/x.db'}}]\n"
            )
            let run = try await BuiltCommand.run(
                [
                    "run", folder.file("b.yaml"), "--endpoints", cluster.endpoints[0], "--state-dir",
                    folder.file("state"),
                ],
                environment: [
                    "AWS_ENDPOINT_URL": closed.url, "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "a-long-secret",
                ])
            #expect(run.status == .exited(69), "\(run.outputText)\(run.errorText)")
            #expect(!run.outputText.contains("the cluster cannot be reached"), "\(run.outputText)")
        }
    }
}
