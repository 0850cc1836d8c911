import Foundation
import SystemTools
import TestSupport
import Testing
import YAMLSyntax

/// No server runs in these tests. The state is a file that `record-state` has written.
@Suite("Plans without a cluster", .startsProcesses)
struct WithoutClusterTests {
    private let folder: PlaybookFolder
    private let state: String

    init() throws {
        folder = try PlaybookFolder()
        state = try String(
            contentsOfFile: "\(DocumentedPage.root)/Tests/StoredFiles/recorded-state.yaml", encoding: .utf8)
        try folder.write(state, to: "states/production.yaml")
        try FileManager.default.copyItem(atPath: "\(DocumentedPage.root)/playbooks", toPath: folder.file("playbooks"))
    }

    private func plan(_ steps: String, _ flags: String...) async throws -> Ended {
        try folder.write(
            "version: 2\nname: change\ninputs: {tenant: {type: string, default: blue}}\nsteps:\n\(steps)\n",
            to: "p.yaml")
        return try await folder.run(["plan", "p.yaml"] + flags)
    }

    @Test("The recorded states of several clusters need no contexts file")
    func fleet() async throws {
        for name in ["prod-a", "prod-b", "staging"] { try folder.write(state, to: "states/\(name).yaml") }
        let steps = "  - {action: put, with: {key: /config/a, value: b}}"
        let planned = try await plan(steps, "--context", "prod-*", "--against", "states/{context}.yaml")
        planned.expect(0, "prod-a", "prod-b")
        #expect(!planned.description.contains("staging"))
        (try await plan(steps, "--context", "prod-a,prod-c", "--against", "states/{context}.yaml")).expect(66, "prod-c")
        (try await plan(steps, "--context", "test-*", "--against", "states/{context}.yaml")).expect(66, "test-*")
    }

    @Test("The documented job of a pull request runs")
    func documented() async throws {
        let page = try DocumentedPage("ci.md")
        let job = try #require(DocumentedJob.gitHub(try DocumentedPage.pipeline("github-actions.yaml")).first)
        #expect(job.environment.isEmpty)
        func run(_ line: some StringProtocol) async throws -> Ended {
            try await folder.shell("export PATH=\"${ETCD_PLAYBOOK%/*}:$PATH\"; \(line)")
        }
        for line in try #require(page.blocks("sh").first).split(separator: "\n") { (try await run(line)).expect(0) }
        (try await run(job.command)).expect(0, "The state in states/production.yaml is")
    }

    @Test("Of the shipped playbooks that need no operator, at most one step in ten is unknown")
    func shipped() async throws {
        // The cluster had no other keys.
        try folder.write(state.replacing("prefixes: [/config/]", with: "prefixes: ['']"), to: "states/production.yaml")
        var steps = 0
        var unknown = 0
        for name in [
            "application-users", "auth-bootstrap", "backup", "check-control-plane", "rehearse-backup", "health-check",
            "kubeadm-weekly",
            "rolling-defragmentation",
            "space-recovery",
        ] {
            let inputs = name == "kubeadm-weekly" ? ["--set", "backups=backups"] : []
            let plan = try await folder.run(
                ["plan", "playbooks/\(name).yaml", "--against", "states/production.yaml", "-w", "json"] + inputs)
            #expect([0, 1].contains(plan.code), "\(plan)")
            #expect(try await JSONSchemaCheck.problems(in: [plan.output], against: "report.schema.json") == [])
            steps += plan.output.ranges(of: "\"action\": ").count
            unknown += plan.output.ranges(of: "the recorded state does not contain").count
        }
        #expect(steps > 20 && 10 * unknown <= steps, "\(unknown) of \(steps)")
    }

    @Test(
        "The documented policy accepts only what is known to stay below its prefix",
        arguments: [
            ("put, with: {key: /config/a, value: b}", 0), ("put, with: {key: /other, value: b}", 1),
            ("delete, with: {prefix: /config/}", 1), ("role-add, with: {role: new}", 1),
        ] as [(String, Int32)])
    func policy(step: String, code: Int32) async throws {
        let policy = try #require(
            DocumentedPage("ci.md").blocks("sh").joined().split(separator: "\n").first { $0.hasPrefix("jq") })
        let plan = try await plan("  - {action: \(step)}", "--against", "states/production.yaml", "-w", "json")
        try folder.write(plan.output, to: "plan.json")
        (try await folder.shell(String(policy))).expect(code)
    }

    @Test("An offline plan shows what steps intend, and checks their files")
    func offline() async throws {
        let steps = """
              - {action: delete, with: {prefix: "/tenants/${{ inputs.tenant }}/"}}
              - {action: user-add, with: {user: ann, password: {env: PASSWORD_OF_ANN}}}
              - {action: put, with: {key: /config/tenant, value: "${{ inputs.tenant }}x"}}
              - {action: sync, with: {prefix: /config/, from: keys.yaml}}
            """
        let missing = try await plan(steps, "--offline")
        missing.expect(
            0, "prefix: /tenants/blue/", "irreversible", "user: ann", "warning: keys.yaml does not exist",
            "--confirm change")
        #expect(!missing.output.contains("bluex"))
        try folder.write("/config/mode: green\n", to: "keys.yaml")
        (try await plan(steps, "--offline")).expect(0, "keys.yaml has 1 key: /config/mode")
        try folder.write("/config/mode: [green\n", to: "keys.yaml")
        (try await plan(steps, "--offline")).expect(1, "keys.yaml cannot be imported")
        try folder.write("/other: green\n", to: "keys.yaml")
        (try await plan(steps, "--offline")).expect(1, "not under /config/")
        (try await plan("  - {action: delete, with: {key: a}}", "--offline")).expect(0, "unless you pass --yes")
        (try await plan("  - {action: check-health}", "--offline")).expect(0, "None of them changes the cluster")
    }

    @Test("Keys are compared by their digests, and others are unknown, not absent")
    func keys() async throws {
        func put(_ key: String, _ value: String) async throws -> Ended {
            try await plan(
                "  - {action: put, with: {key: \(key), value: '\(value)'}}", "--against", "states/production.yaml",
                "--detailed-exitcode")
        }
        (try await put("/config/limit", "8")).expect(0, "no change to the cluster")
        (try await put("/config/limit", "9")).expect(2, "~ key /config/limit", "+ 9")
        let other = try await put("/other", "9")
        other.expect(2, "the recorded state does not contain the key /other", "key: /other, value: 9")
        #expect(!other.output.contains("+ key"))
    }

    @Test(
        "An edited copy shows what a playbook does then",
        arguments: [
            ("state: up", "state: down", "defragment, with: {min-reclaim: 0B}", 3, "voters-healthy"),
            (
                "alarms: []", "alarms: [{alarm: NOSPACE, member: m1}]", "put, with: {key: /config/a, value: b}", 1,
                "NOSPACE"
            ),
            (
                "alarms: []", "alarms: [{alarm: CORRUPT, member: m1}]", "delete, with: {key: /config/mode}", 1,
                "corrupt cluster"
            ),
            ("state: up", "state: dwn", "status", 65, "state must be one of up,"),
            ("state: up", "stat: up", "status", 65, "did you mean \"state\"?"),
            ("etcd-state: 1", "etcd-state: 2", "status", 65, "a format version other than"),
        ] as [(String, String, String, Int32, String)])
    func edited(old: String, new: String, step: String, code: Int32, words: String) async throws {
        try folder.write(state.replacing(old, with: new, maxReplacements: 1), to: "copy.yaml")
        (try await plan("  - {action: \(step)}", "--against", "copy.yaml", "--verbose")).expect(code, words)
    }

    @Test("Without a majority there is no leader, and a wrong file or flag is named")
    func wrong() async throws {
        let step = "  - {action: put, with: {key: /config/a, value: b}}"
        try folder.write(state.replacing("state: up", with: "state: down", maxReplacements: 2), to: "copy.yaml")
        (try await plan(step, "--against", "copy.yaml")).expect(69, "has no quorum")
        (try await plan(step, "--against", "none.yaml")).expect(66, "record-state")
        (try await plan(step, "--against", "p.yaml")).expect(65, "neither a recorded state nor a snapshot")
        (try await plan(step, "--against", "copy.yaml", "--out", "p.plan")).expect(64, "--against")
    }
}
