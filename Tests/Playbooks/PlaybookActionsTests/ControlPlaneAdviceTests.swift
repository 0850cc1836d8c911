import EtcdClient
import EtcdSandbox
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("The plan of a defragmentation on a control plane", .startsProcesses)
    struct ControlPlaneAdvice {
        @Test("It names the controllers, and advises neither a compaction nor a flag that cannot help")
        func notes() async throws {
            var options = ClusterOptions.three
            options.etcd = EtcdRelease.v35.binary
            try await withEtcdCluster(options) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    let session = PlaybookSession(client: client)
                    let steps = "- {action: defragment, with: {min-reclaim: 0B}}"
                    func notes() async throws -> String {
                        try await session.plan(steps).record.steps.flatMap(\.notes).texts.joined(separator: "\n")
                    }
                    let value = String(repeating: "x", count: 500_000)
                    for _ in 0..<125 { try await client.put("a", value) }
                    try await eventually("the members have written their data") {
                        let members = try await session.plan(steps).record.cluster?.members
                        return members?.allSatisfy { $0.dbSizeInUse ?? 0 > 60_000_000 } == true
                    }
                    let application = try await notes()
                    #expect(application.contains("run compact first") && !application.contains("scheduler"))
                    #expect(application.contains("gRPC health checks") == (EtcdRelease.v35.version >= "3.5.14"))

                    try await client.put("/registry/namespaces/default", "x")
                    let plane = try await notes()
                    #expect(plane.contains("scheduler that use this member can lose their leadership"), "\(plane)")
                    #expect(plane.contains("once the API server has compacted them"), "\(plane)")
                    #expect(!plane.contains("run compact first") && !plane.contains("gRPC"), "\(plane)")
                }
            }
        }
    }
}
