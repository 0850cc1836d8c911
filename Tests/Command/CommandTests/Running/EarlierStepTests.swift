import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Plans that take earlier steps into account", .startsProcesses)
    struct EarlierSteps {
        @Test(
            "The saved plan announces what the first step leaves to do, and runs to its end",
            arguments: [
                (
                    "compact, with: {keep-revisions: 2}", "defragment, with: {min-reclaim: 1MiB, allow-downtime: true}",
                    "unavailable for"
                ),
                (
                    "put, with: {key: new/a, value: x}", "delete, with: {prefix: new/}",
                    "- keys that start with new/: 1 key"
                ),
                (
                    "put, with: {key: new/a, value: x}", "rename, with: {prefix: new/, to: other/}",
                    "- keys that start with new/: 1 key"
                ),
                (
                    "put, with: {key: new/a, value: x}", "txn, with: {then: [{delete: {prefix: new/}}]}",
                    "- keys that start with new/: 1 key"
                ),
                (
                    "put, with: {key: new/a, value: x}",
                    "mirror, with: {prefix: none/, to-prefix: new/, prune: true, allow-empty: true}",
                    "- keys that start with new/: 1 key"
                ),
                ("put, with: {key: new/a, value: x}", "compact, with: {keep-revisions: 42}", "the last 42 revisions"),
            ])
        func pair(first: String, second: String, announcement: String) async throws {
            try await withEtcdCluster(.one) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    for _ in 0..<40 {
                        try await client.put(PutRequest(key: "large", value: String(repeating: "x", count: 100_000)))
                    }
                }
                let folder = try PlaybookFolder()
                try folder.playbook("pair", version: 2, "  - {action: \(first)}\n  - {action: \(second)}")
                let flags = ["--endpoints", cluster.endpoints[0]]
                let plan = try await folder.run(["plan", "pair.yaml", "--out", "pair.plan"] + flags)
                let detailed = try await folder.run(["plan", "pair.yaml", "--verbose"] + flags)
                plan.expect(0, announcement)
                let run = try await folder.run(
                    ["run", "pair.plan", "--confirm", "pair", "--state-dir", "state"] + flags)
                run.expect(0)
                if first.hasPrefix("compact") {
                    #expect(detailed.output.contains(/reclaims\s+about\s+\d[\d.]*MiB/), "\(plan)")
                } else {
                    run.expect(0)
                    #expect(run.output.ranges(of: "  changed, ").count == 2, "\(run)")
                }
            }
        }
    }
}
