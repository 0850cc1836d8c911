import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Members that are frozen, and keep their connections", .startsProcesses)
    struct FrozenMembers {
        @Test(
            "A frozen member is not healthy, no voter is added beside it, and it can be removed")
        func guards() async throws {
            try await withEtcdCluster(Self.hidden(3, .lane)) { cluster in
                let frozen = try await cluster.followers()[0]
                let others = cluster.members.filter { $0 !== frozen }
                try frozen.pause()
                try await withEtcdClient(Self.configuration(others)) { client in
                    let view = try await ClusterObserver(client).observe(peers: true)
                    #expect(!HealthRecord(ClusterAssessment(view)).healthy)

                    let session = PlaybookSession(client: client)
                    let url = try cluster.freePeerURL()
                    let addition = try await session.run(
                        "- {action: member-add, with: {name: m4, peer-urls: ['\(url)'], learner: false}}")
                    try #require(addition.verdict == .refused, "\(addition.problems)")
                    #expect(addition.problems.contains("\(frozen.name) ("), "\(addition.problems)")

                    // etcd accepts this only if the others have been connected for five seconds.
                    try await eventually("the frozen member is removed") {
                        let removal = try await session.run(
                            "- {action: member-remove, with: {member: 'name:\(frozen.name)'}}")
                        try #require(removal.verdict != .refused, "\(removal.problems)")
                        return removal.verdict == .done
                    }
                    try await client.put(PutRequest(key: "k", value: "v"))
                }
            }
        }

        @Test(
            "Through one member, the others count while they work, and a frozen one does not",
            arguments: [(3, true), (3, false), (5, false)])
        func oneWitness(shape: (members: Int, asksLeader: Bool)) async throws {
            try await withEtcdCluster(Self.hidden(shape.members, .lane)) { cluster in
                let followers = try await cluster.followers()
                let witness = shape.asksLeader ? try await cluster.leader() : followers[0]
                let frozen = followers[1]
                try await withEtcdClient(Self.configuration([witness])) { client in
                    func idle() async throws -> [String] {
                        try await ClusterObserver(client).observe(peers: true).members.filter { !$0.isWorking }.map(
                            \.name)
                    }
                    try await eventually("all work") { try await idle().isEmpty }
                    try frozen.pause()
                    #expect(try await idle().contains(frozen.name))
                    try await eventually("the others work") { try await idle() == [frozen.name] }
                    try frozen.resume()
                    try await eventually("all work again") { try await idle().isEmpty }
                }
            }
        }

        @Test("A dead member is known to be down, although the others have never seen it since they started")
        func afterPowerCut() async throws {
            try await withEtcdCluster(.threeElecting) { cluster in
                for member in cluster.members { await member.kill() }
                let others = Array(cluster.members.prefix(2))
                for member in others { try await member.start() }
                for member in others { try await member.waitUntilHealthy() }
                try await withEtcdClient(Self.configuration(others)) { client in
                    try await eventually("the leader tells") {
                        try await ClusterObserver(client).observe(peers: true).members.compactMap(\.peerReport)
                            == [.disconnected]
                    }
                }
            }
        }

        /// A cluster whose members this host reaches only at the endpoints that it is given.
        private static func hidden(_ members: Int, _ release: EtcdRelease) -> ClusterOptions {
            ClusterOptions(
                members: members, etcd: release.binary, unsafeNoFsync: true,
                extraArguments: ["--advertise-client-urls", "http://127.0.0.1:1"])
        }

        private static func configuration(_ members: [ClusterMember]) -> EtcdConfiguration {
            var configuration = EtcdConfiguration(endpoints: members.map(\.clientURL))
            configuration.requestTimeout = .seconds(60)
            return configuration
        }
    }
}
