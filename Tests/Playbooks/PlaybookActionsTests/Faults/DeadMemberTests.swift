import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Members that are dead when a run begins", .startsProcesses)
    struct DeadMembers {
        @Test("Without quorum, a snapshot with a password fails, and says what works")
        func passwordWithoutQuorum() async throws {
            try await withEtcdCluster(.three) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    try await client.userAdd("root", password: "secret")
                    try await client.userGrantRole("root", role: "root")
                    try await client.authEnable()
                }
                for member in cluster.members.dropFirst() { await member.kill() }
                var configuration = cluster.clientConfiguration
                configuration.username = "root"
                configuration.password = "secret"
                configuration.requestTimeout = .seconds(2)
                let folder = try TemporaryFolder()
                try await withEtcdClient(configuration) { client in
                    let record = try await PlaybookSession(client: client).run(
                        "- {action: snapshot, with: {to: '\(folder.file("s.db"))'}}")
                    // Since 3.5.28, a member shows nothing without a login, so the run cannot begin.
                    let begins = EtcdRelease.lane.version < "3.5.28"
                    #expect(record.verdict == (begins ? .failed : .unreachable), "\(record.problems)")
                    let help = (begins ? record.steps[0].error : record.error)?.help
                    #expect(help?.contains("client certificate") == true, "\(record.problems)")
                }
            }
        }

        @Test("What no earlier step mends is refused before the first of them")
        func compactBefore() async throws {
            try await withEtcdCluster(.three(.lane)) { cluster in
                let dead = try await cluster.followers()[0]
                await dead.kill()
                var configuration = EtcdConfiguration(endpoints: cluster.members.map(\.clientURL))
                configuration.requestTimeout = .seconds(20)
                try await withEtcdClient(configuration) { client in
                    for number in 0..<9 { _ = try await client.put(PutRequest(key: "k", value: "\(number)")) }
                    let steps = """
                        - {action: compact, with: {keep-revisions: 1}}
                        - {action: defragment, with: {allow-risky-release: true}}
                        """
                    let record = try await Rig.run(steps, on: cluster, client: configuration)
                    #expect(record.verdict == .refused, "\(record.problems)")
                    #expect(record.error?.message.contains("\(dead.name) (") == true)
                    #expect(record.steps[0].status == .notReached)
                    var old = GetRequest(key: "k")
                    old.revision = 3
                    #expect(try await client.get(old).keyValues.count == 1, "history is as it was")
                }
            }
        }
    }
}
