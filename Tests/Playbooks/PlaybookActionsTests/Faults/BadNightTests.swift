import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// Scheduled work on a cluster in trouble: it does what can still be done, and leaves the cluster no worse.
    @Suite("The bad night", .startsProcesses)
    struct BadNightTests {
        /// A cluster of three whose last member is down, and a folder for backups.
        private static func withMemberDown(
            _ body: (PlaybookSession, _ backups: String) async throws -> Void
        ) async throws {
            try await withEtcdCluster(.three) { cluster in
                await cluster.members[2].kill()
                _ = try await cluster.leader()
                let folder = try TemporaryFolder(prefix: "backups")
                defer { folder.remove() }
                try await OnRealClusters.withSession(cluster) { try await body($0, folder.path) }
            }
        }

        @Test("A defragmentation that a dead member forbids keeps neither the backup nor the rescue from running")
        func rescued() async throws {
            try await Self.withMemberDown { session, backups in
                let planned = try await session.plan(
                    """
                    - {action: snapshot, with: {to: "\(backups)/etcd.db"}}
                    - block:
                        - {id: health, action: check-health}
                        - {action: defragment, needs: [health]}
                      rescue:
                        - {action: put, with: {key: told, value: x}}
                    """)
                #expect(planned.plan.blocker == nil)
                let record = await planned.run()
                #expect(record.verdict == .failed, "\(record.problems)")
                #expect(FileManager.default.fileExists(atPath: "\(backups)/etcd.db"))
                #expect(try await session.client.get(GetRequest(key: "told")).count == 1)
                #expect(record.steps.first { $0.action == "defragment" }?.status == .notReached)
            }
        }

        @Test("The backup comes before the refusal of a later step, and a change that would be left half done does not")
        func refusedLater() async throws {
            try await Self.withMemberDown { session, backups in
                let defragment = "\n- {action: defragment}"
                let snapshot = "- {action: snapshot, with: {to: \"\(backups)/etcd.db\"}}"
                let backup = try await session.run(snapshot + defragment)
                #expect(backup.verdict == .refused, "\(backup.problems)")
                #expect(FileManager.default.fileExists(atPath: "\(backups)/etcd.db"))
                let change = try await session.run("- {action: put, with: {key: half, value: x}}" + defragment)
                #expect(change.verdict == .refused, "\(change.problems)")
                #expect(try await session.client.get(GetRequest(key: "half")).count == 0)
            }
        }

        @Test("A condition that a backup cannot change is decided by the plan")
        func condition() async throws {
            try await Self.withMemberDown { session, backups in
                let steps = """
                    - {action: snapshot, with: {to: "\(backups)/etcd.db"}}
                    - {action: defragment, when: cluster.healthy}
                    """
                let planned = try await session.plan(steps)
                #expect(planned.plan.steps.map(\.record.status) == [.planned, .skipped])
                #expect(await planned.run().verdict == .done)
            }
        }

        @Test("What runs at the URL of an announced member, and is no member, is named")
        func strangers() async throws {
            try await withEtcdCluster(.one) { cluster in
                try await withEtcdCluster(.one) { other in
                    try await withEtcdClient(cluster.clientConfiguration) { client in
                        let elsewhere = try await withEtcdClient(other.clientConfiguration) { client in
                            try await client.memberList().members[0].peerURLs
                        }
                        func problem() async throws -> String? {
                            try await ClusterObserver(client).observe().members.first { !$0.isStarted }?.problem
                        }
                        try await client.memberAdd(peerURLs: elsewhere, isLearner: true)
                        #expect(try await problem()?.contains("belongs to another cluster") == true)
                        await other.members[0].kill()
                        #expect(try await problem()?.contains("nothing responds at") == true)
                    }
                }
            }
        }

        @Test(
            "A learner that a fault of the server lists as a voter has no vote",
            .only(.lane, from: "3.4", before: "3.5.31"))
        func mislisted() async throws {
            try await withEtcdCluster(.one) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    let url = try cluster.freePeerURL()
                    let id = try await client.memberAdd(peerURLs: [url], isLearner: true).member.id
                    _ = try await cluster.addProcess(name: "m2", peerURL: url)
                    try await eventually("the learner runs") {
                        try await ClusterObserver(client).observe().members.allSatisfy(\.isReachable)
                    }
                    try await client.memberUpdate(id, peerURLs: [url.replacing("127.0.0.1", with: "localhost")])
                    try #require(try await client.memberList().members.allSatisfy { !$0.isLearner })
                    let view = try await ClusterObserver(client).observe(votes: true)
                    #expect(view.voters.map(\.name) == ["m1"])
                    #expect(
                        ClusterAssessment(view).warnings.first?.text.contains("is listed as a voter but has no vote")
                            == true)
                    let session = PlaybookSession(client: client)
                    let record = try await session.run("- action: member-promote\n  with: {member: \"name:m2\"}")
                    #expect(record.problems.contains("has no vote, so etcd refuses"), "\(record.problems)")
                }
            }
        }

        @Test("A member that only this host cannot reach is not removed as dead, and its cluster is led")
        func hiddenMember() async throws {
            var options = ClusterOptions.three
            // Nothing listens where the members tell clients to go.
            options.extraArguments = ["--advertise-client-urls", "http://127.0.0.1:1"]
            try await withEtcdCluster(options) { cluster in
                var configuration = cluster.clientConfiguration
                configuration.endpoints = [cluster.endpoints[0]]
                try await withEtcdClient(configuration) { client in
                    let session = PlaybookSession(client: client)
                    let put = try await session.run("- {action: put, with: {key: a, value: x}}")
                    #expect(put.verdict == .done, "\(put.problems)")
                    let removal = try await session.run("- {action: member-remove, with: {member: \"name:m3\"}}")
                    #expect(removal.verdict == .refused, "\(removal.problems)")
                    #expect(removal.problems.contains("other members are connected to it"), "\(removal.problems)")
                    #expect(try await client.memberList().members.count == 3)
                }
            }
        }
    }
}
