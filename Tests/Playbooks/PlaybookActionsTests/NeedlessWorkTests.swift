import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Work that gains nothing is not done", .startsProcesses)
    struct NeedlessWork {
        private static let defragment = "- {action: defragment, with: {allow-downtime: true}}"

        @Test("A member is not blocked for a few kilobytes, unless the step asks for it")
        func smallGain() async throws {
            try await withEtcdCluster(.one) { cluster in
                let record = try await Rig.run(Self.defragment, on: cluster)
                #expect(record.verdict == .done && record.steps[0].effects.isEmpty, "\(record.problems)")
                #expect(record.steps[0].notes.contains { $0.contains("min-reclaim to 0B") })
                let forced = try await Rig.run(
                    Self.defragment.replacing("true", with: "true, min-reclaim: 0B"), on: cluster)
                #expect(forced.steps[0].changed)
            }
        }

        @Test(
            "Space that a compaction has just freed is reclaimed, although etcd does not show it",
            arguments: [true, false])
        func afterCompaction(isOwn: Bool) async throws {
            try await withEtcdCluster(.one) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    for _ in 0..<60 { try await client.put("large", String(repeating: "x", count: 50_000)) }
                }
                if !isOwn { _ = try await Rig.run("- {action: compact, with: {revision: 61}}", on: cluster) }
                let steps = (isOwn ? "- {action: compact, with: {keep-revisions: 10}}\n" : "") + Self.defragment
                #expect(try await Rig.plan(steps, on: cluster).steps.last?.effects.count == 1)
                let record = try await Rig.run(steps, on: cluster)
                #expect(record.steps.last?.changed == true, "\(record.problems)")
            }
        }

        @Test("get lists very many keys only if something uses the list")
        func manyKeys() async throws {
            try await withEtcdCluster(ClusterOptions(members: 1, unsafeNoFsync: true)) { cluster in
                try await cluster.fill(keys: 100_001, valueBytes: 1)
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    for (use, isReported, isListed) in [
                        ("steps.g.outputs.count", false, false), ("len(steps.g.outputs.keys)", false, true),
                        ("steps.g.outputs.count", true, true),
                    ] {
                        var planned = try await PlaybookSession(client: client).plan(
                            "- {id: g, action: get, with: {prefix: sandbox/}, timeout: 5m}\n"
                                + "- {action: assert, with: {that: [\(use) == 100001]}}")
                        planned.setting.reporting.reportsAllOutputs = isReported
                        let record = await planned.run()
                        #expect(record.verdict == .done, "\(record.problems)")
                        #expect(record.steps[0].outputs.map(\.name).contains("keys") == isListed, "\(use)")
                    }
                    // The report of a run does not show what its plan has read.
                    for isShown in [false, true] {
                        let step = "- {action: get, with: {prefix: sandbox/}, timeout: 5m}"
                        let plan = try await PlaybookSession(client: client).plan(step, isOnlyPlanned: isShown).record
                        #expect(plan.steps[0].outputs.map(\.name).contains("keys") == isShown)
                    }
                }
            }
        }
    }
}
