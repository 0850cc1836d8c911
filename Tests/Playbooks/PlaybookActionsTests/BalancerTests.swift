import ClusterObservation
import ClusterReading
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
            let leader = try await cluster.leader()
            let follower = try await cluster.followers()[0]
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

    @Test("Through one forwarded port, checks pass, and work on each member says what it needs")
    func forwardedPort() async throws {
        try await withEtcdCluster(.three) { cluster in
            for (index, member) in cluster.members.enumerated() {
                // Nothing listens there.
                try await member.restart(extraArguments: ["--advertise-client-urls=http://127.0.0.1:\(index + 1)"])
            }
            let leader = try await cluster.leader()
            let down = try await cluster.followers()[0]
            try await withEtcdClient(EtcdConfiguration(endpoints: [leader.clientURL])) { client in
                let session = PlaybookSession(client: client, catalog: .all)
                let health = try await session.run("- action: check-health")
                #expect(health.verdict == .done, "\(health.problems)")
                #expect(health.steps[0].notes.count { $0.contains("could not be checked directly") } == 2)
                let work = try await session.run("- {action: defragment, with: {min-reclaim: 0B}}")
                #expect(
                    work.verdict == .refused && work.problems.contains("this host cannot reach"), "\(work.problems)")
                func heard() async throws -> Set<String> {
                    let view = try await ClusterObserver(client).observe(quotas: true)
                    return Set(view.members.map { MemberRecord($0, in: view) }.filter(\.worksOutOfReach).map(\.name))
                }
                #expect(try await heard().count == 2)
                await down.kill()
                #expect(try await heard() == Set(cluster.members.map(\.name)).subtracting([leader.name, down.name]))
                let later = try await session.run("- action: check-health")
                #expect(later.verdict == .failed && later.problems.contains(down.name), "\(later.problems)")
            }
        }
    }

    @Test("A member is worked on at its own URL, whichever member a balancer leads to")
    func ownAddresses() async throws {
        try await withEtcdCluster(.three) { cluster in
            let first = cluster.members[0]
            let balancer = try RawServer { connection in
                if let start = connection.read(exactly: 3) { connection.relay(start, to: first.clientURL) }
            }
            defer { withExtendedLifetime(balancer) {} }
            try await withEtcdClient(EtcdConfiguration(endpoints: ["http://127.0.0.1:\(balancer.port)"])) { client in
                let view = try await ClusterObserver(client).observe()
                #expect(Set(view.members.compactMap { $0.endpoint?.description }) == Set(cluster.endpoints))
                #expect(!view.isIndirect)
            }
        }
    }
}
