import EtcdClient
import EtcdSandbox
import PlaybookActions
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

@Suite("Behind a load balancer", .startsProcesses)
struct BalancersOnClusters {
    @Test("The leader's own metrics are not taken for a follower's report that the leader is down")
    func healthyLeader() async throws {
        var options = ClusterOptions.three
        // Nothing listens there, so the balancer is the only way to the members.
        options.extraArguments += ["--advertise-client-urls=http://127.0.0.1:1"]
        try await withEtcdCluster(options) { cluster in
            let (leader, follower) = (try await cluster.leader(), try await cluster.followers()[0])
            // The worst turns of a balancer: gRPC reaches a follower, and each request for a page the leader.
            let balancer = try RawServer { connection in
                guard let first = connection.read(exactly: 3) else { return }
                connection.relay(first, to: first == Array("PRI".utf8) ? follower.clientURL : leader.clientURL)
            }
            defer { withExtendedLifetime(balancer) {} }
            try await withEtcdClient(EtcdConfiguration(endpoints: ["http://127.0.0.1:\(balancer.port)"])) { client in
                let view = try await ClusterObserver(client).observe(peers: true)
                let hidden = try #require(view.members.first { $0.name == leader.name })
                #expect(!hidden.isReachable && hidden.peerReport == .heard)

                let record = try await PlaybookSession(client: client, catalog: .all).run(
                    "- {action: member-remove, with: {member: \(leader.name)}}")
                #expect(record.verdict == .refused, "\(record.problems)")
                #expect(record.steps[0].guards.contains { $0.name == "removable" && $0.ruling == .refuses })
                #expect(try await client.memberList().members.count == 3)
            }
        }
    }
}
