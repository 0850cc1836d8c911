import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

@testable import PlaybookActions
@testable import PlaybookEngine

extension OnRealClusters.Space {
    // The peers are slow, so that a follower hears of a compaction long after the leader has finished it.
    @Test("A compaction ends when each member has discarded the old revisions")
    func everyMemberCompacts() async throws {
        var options = ClusterOptions.three
        options.etcd = EtcdRelease.lane.binary
        options.proxiesPeers = true
        try await withEtcdCluster(options) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for _ in 0..<9 { try await client.put(PutRequest(key: "k", value: "v")) }
                try cluster.delayPeers(by: .milliseconds(100))
                let leader = try await cluster.leader().clientURL
                let endpoints =
                    client.endpoints.filter { $0.description == leader }
                    + client.endpoints.filter { $0.description != leader }
                try await CompactionCalls(to: 8, waits: true, endpoints: endpoints).make(with: ChangingClient(client))
                // The first call discards the revisions before 6, the last one those before 8.
                var old = GetRequest(key: "k")
                old.revision = 5
                old.serializable = true
                for endpoint in endpoints {
                    let error = await #expect(throws: EtcdError.self) {
                        try await client.get(old, options: .endpoint(endpoint))
                    }
                    #expect(error?.code == .compacted)
                }
            }
        }
    }

    @Test("If the last member stops before its call, another one compacts")
    func memberStops() async throws {
        try await withEtcdCluster(.three) { cluster in
            let dead = try await cluster.followers()[0]
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for _ in 0..<9 { try await client.put(PutRequest(key: "k", value: "v")) }
                await dead.kill()
                let endpoints =
                    client.endpoints.filter { $0.description != dead.clientURL }
                    + client.endpoints.filter { $0.description == dead.clientURL }
                try await CompactionCalls(to: 8, waits: true, endpoints: endpoints).make(with: ChangingClient(client))
                var old = GetRequest(key: "k")
                old.revision = 7
                let error = await #expect(throws: EtcdError.self) { try await client.get(old) }
                #expect(error?.code == .compacted)
            }
        }
    }
}
