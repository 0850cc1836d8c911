import EtcdClient
import EtcdSandbox
import EtcdV2Client
import TestSupport
import Testing

@Suite("What a saved plan may leave out, and what it may add", .startsProcesses)
struct LeftOutTests {
    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    private func run(_ line: String, on cluster: EtcdCluster) async throws -> Ended {
        let flags = ["--endpoints", cluster.endpoints[0]] + (line.hasPrefix("plan") ? [] : ["--state-dir", "state"])
        return try await folder.run(line.split(separator: " ").map(String.init) + flags)
    }

    @Test("A key of another cluster may be missing only if its lease has ended there")
    func remoteLease() async throws {
        try await withEtcdCluster(.one) { source in
            try await withEtcdCluster(.one) { target in
                let from = "{endpoints: ['\(source.endpoints[0])']}"
                try folder.playbook("copy", version: 2, "  - {action: mirror, with: {prefix: /a/, from: \(from)}}")
                try await withEtcdClient(source.clientConfiguration) { client in
                    let lease = try await client.leaseGrant(ttl: .seconds(3600)).id
                    try await client.put("/a/kept", "x")
                    try await client.put(PutRequest(key: "/a/leased", value: "x", lease: lease))
                    try await run("plan copy.yaml --out copy.plan", on: target).expect(0)
                    try await client.delete(DeleteRequest(key: "/a/leased"))
                    try await run("run copy.plan", on: target).expect(3, "would no longer change key /a/leased")
                    _ = try await client.leaseRevoke(lease)
                    try await run("run copy.plan", on: target).expect(0, "leaves out", "/a/leased")
                }
            }
        }
    }

    @Test("A v2 key may be missing only after its time", .servesV2, arguments: [true, false])
    func v2Expiry(expires: Bool) async throws {
        var options = ClusterOptions.threeWithV2
        options.etcd = EtcdRelease.lane.binary
        try await withEtcdCluster(options) { cluster in
            try folder.playbook("move", version: 2, "  - {action: migrate-v2, with: {path: /a}}")
            try await withEtcdV2Client(cluster.clientConfiguration) { v2 in
                try await v2.set("/a/kept", "x")
                try await v2.set("/a/brief", "x", V2SetOptions(ttl: expires ? 8 : 3600))
                try await run("plan move.yaml --out move.plan", on: cluster).expect(0)
                if !expires { _ = try await v2.delete("/a/brief") }
                try await eventually("the key is gone") { try await v2.get("/a").node?.nodes.count == 1 }
                try await run("run move.plan --confirm move", on: cluster).expect(expires ? 0 : 3)
            }
        }
    }

    @Test(
        "A step that is skipped is excused once someone else has done its work",
        arguments: [
            ("compact, with: {keep-revisions: 1}", "do compact keep-revisions=1 --confirm compact"),
            ("defragment, with: {allow-downtime: true, min-reclaim: 0B}", "do defragment allow-downtime=true"),
        ])
    func skipped(step: String, byHand: String) async throws {
        try await withEtcdCluster(.one) { cluster in
            let steps = """
                  - {id: due, action: get, with: {key: /due}}
                  - {when: steps.due.outputs.count == 1, action: \(step)}
                """
            try folder.playbook("tidy", version: 2, steps)
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for _ in 1...8 { try await client.put("/large", String(repeating: "x", count: 1 << 20)) }
                try await client.delete(DeleteRequest(key: "/large"))
                try await client.put("/due", "")
                try await run("do compact keep-revisions=1 --confirm compact", on: cluster).expect(0)
                try await eventually("the space is free") {
                    try await client.put("/due", "")
                    return try await client.status(of: client.endpoints[0]).dbSizeInUse < 1 << 20
                }
                try await run("plan tidy.yaml --out tidy.plan", on: cluster).expect(0)
                try await client.delete(DeleteRequest(key: "/due"))
                try await run("run tidy.plan --confirm tidy", on: cluster).expect(3, "would no longer change")
                try await run(byHand, on: cluster).expect(0)
                try await run("run tidy.plan --confirm tidy", on: cluster).expect(0, "leaves out")
            }
        }
    }

    @Test("A compaction for space is excused once someone else has reclaimed the space")
    func reclaimed() async throws {
        try await withEtcdCluster(.one) { cluster in
            let step = "  - {when: cluster.leader.db_size > 3MiB, action: compact, with: {keep-revisions: 1}}"
            try folder.playbook("tidy", version: 2, step)
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for _ in 1...8 { try await client.put("/large", String(repeating: "x", count: 1 << 20)) }
                try await client.delete(DeleteRequest(key: "/large"))
                let revision = try await client.put("/small", "").header.revision
                try await eventually("the database has grown") {
                    for _ in 1...3 { try await client.put("/small", "") }
                    return try await client.status(of: client.endpoints[0]).dbSizeInUse > 4 << 20
                }
                try await run("plan tidy.yaml --out tidy.plan", on: cluster).expect(0)
                try await run("do compact revision=\(revision) --confirm compact", on: cluster).expect(0)
                try await run("do defragment allow-downtime=true", on: cluster).expect(0)
                try await run("run tidy.plan --confirm tidy", on: cluster).expect(0, "leaves out")
            }
        }
    }

    @Test("An unknown step makes no irreversible change without --confirm")
    func unconfirmed() async throws {
        try await withEtcdCluster(.one) { cluster in
            let steps = """
                  - {action: put, with: {key: /state, value: asked}}
                  - {action: wait-for, timeout: 1h, with: {until: cluster.leader.db_size > 1MiB}}
                  - {id: answer, action: get, with: {key: /obsolete}}
                  - {when: steps.answer.outputs.count == 1, action: delete, with: {prefix: /old/}}
                """
            try folder.playbook("ask", version: 2, steps)
            try await withEtcdClient(cluster.clientConfiguration) { client in
                try await client.put("/old/a", "x")
                try await run("plan ask.yaml --out ask.plan", on: cluster).expect(0)
                async let ended = run("run ask.plan", on: cluster)
                try await eventually("the run has asked") { try await client.get("/state") != nil }
                try await client.put("/obsolete", String(repeating: "x", count: 1 << 20))
                try await ended.expect(4, "--confirm ask")
                #expect(try await client.get("/old/a") != nil)
                try await run("resume --confirm ask", on: cluster).expect(0)
                #expect(try await client.get("/old/a") == nil)
            }
        }
    }
}
