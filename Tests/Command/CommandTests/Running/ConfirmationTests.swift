import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

@Suite("Confirmations", .cluster(.one), .serialized)
struct ConfirmationTests {
    private let folder: PlaybookFolder
    private let environment: [String: String]

    init() throws {
        folder = try PlaybookFolder()
        environment = [
            "ETCDCTL_ENDPOINTS": try TestCluster.current.endpoints[0], "XDG_STATE_HOME": folder.file("state"),
        ]
    }

    private func run(_ line: some StringProtocol) async throws -> Ended {
        let words: [String] = String(line).split(whereSeparator: \.isWhitespace).map { String($0) }
        return try await folder.run(words, environment: environment)
    }

    /// Runs `body` with a key below a prefix; returns whether the key is still there.
    private func keeps(_ prefix: String, _ body: () async throws -> Void) async throws -> Bool {
        try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
            try await client.put(prefix + "key", "value")
            try await body()
            return try await client.get(prefix + "key") != nil
        }
    }

    @Test("The command that a saved plan prints works as printed")
    func savedPlan() async throws {
        try folder.playbook("tidy", "  - {action: delete, with: {prefix: saved/}}")
        let isKept = try await keeps("saved/") {
            let planned = try await run("plan tidy.yaml --out tidy.plan")
            planned.expect(0, "A run needs --confirm tidy.")
            let command = try #require(planned.errors.firstMatch(of: /To apply it: etcd-playbook (.+)/)).1
            (try await run(command)).expect(0)
        }
        #expect(!isKept)
    }

    @Test("The command that an unconfirmed run prints works, although its backup exists by then")
    func afterBackup() async throws {
        try folder.playbook(
            "job", "  - {action: snapshot, with: {to: before.db}}\n  - {action: delete, with: {prefix: old/}}")
        let isKept = try await keeps("old/") {
            let refused = try await run("run job.yaml")
            refused.expect(3)
            let advice = /etcd-playbook\s+(resume\s+\S+\s+--confirm\s+job)/
            (try await run(try #require((refused.output + refused.errors).firstMatch(of: advice)).1)).expect(0)
        }
        #expect(!isKept)
    }

    @Test(
        "resume refuses after an edit of a remaining step that can destroy something, and only then",
        arguments: [
            ("inputs.year }}/", "inputs.year }}/old/", 3), ("default: all", "default: old", 3),
            ("{block:", "{when: 1 > 2, block:", 3), ("timeout: 3s", "timeout: 9s", 0), ("done/", "other/", 0),
            ("steps:", "# A comment.\nsteps:", 0),
        ] as [(String, String, Int32)])
    func edited(old: String, new: String, code: Int32) async throws {
        let name = "edited-\(UUID())"
        try folder.playbook(
            "job", inputs: "inputs: {year: {type: string, default: all}}\n",
            """
              - {action: delete, with: {prefix: \(name)/done/}}
              - {action: watch, with: {key: \(name)/go, from-revision: 1}, timeout: 3s}
              - {block: [{action: delete, with: {prefix: "\(name)/${{ inputs.year }}/"}}]}
            """)
        let isKept = try await keeps("\(name)/all/") {
            (try await run("run job.yaml --confirm job")).expect(1)
            let text = try folder.read("job.yaml")
            try #require(text.contains(old))
            try folder.write(text.replacing(old, with: new), to: "job.yaml")
            _ = try await withEtcdClient(TestCluster.current.clientConfiguration) {
                try await $0.put("\(name)/go", "now")
            }
            let resumed = try await run("resume --confirm job")
            resumed.expect(code, code == 0 ? "run uses the earlier contents" : "was edited after the run began")
        }
        #expect(isKept == (code == 3))
    }
}
