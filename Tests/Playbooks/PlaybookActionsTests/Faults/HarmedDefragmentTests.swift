import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookEngine
import PlaybookRecord
import Synchronization
import SystemTools
import TestSupport
import Testing

extension OnRealClusters {
    /// Members that die, hang or are replaced while they are defragmented.
    @Suite("Defragmentations that are harmed", .startsProcesses, .serialized)
    struct HarmedDefragment {
        private func onThree(_ body: (EtcdCluster) async throws -> Void) async throws {
            try await withEtcdCluster(.three(.lane), body)
        }

        /// Runs steps with a log, and a journal if there is one.
        private func run(
            _ steps: String, on cluster: EtcdCluster, log: RunLog, journal: DyingJournal? = nil,
            configure: (inout EtcdConfiguration) -> Void = { _ in }
        ) async throws -> RunRecord {
            var configuration = cluster.clientConfiguration
            configure(&configuration)
            return try await withEtcdClient(configuration) { client in
                var planned = try await PlaybookSession(client: client).plan(steps)
                planned.setting.log = log
                planned.setting.journal = journal
                return await planned.run()
            }
        }

        @Test("A member that is killed while it rewrites its database ends the step, and no other is touched")
        func killed() async throws {
            try await onThree { cluster in
                try await cluster.fill(keys: 600, valueBytes: 100_000)
                let harmed = Mutex<ClusterMember?>(nil)
                let log = Harm.beforeOccupying(cluster) { member in
                    harmed.withLock { $0 = member }
                    Task.detached { try await killWhileRewriting(member) }
                }
                let journal = DyingJournal()
                let steps = "- id: only\n  action: defragment\n  with: {min-reclaim: 0B}"
                let record = try await run(steps, on: cluster, log: log, journal: journal)
                #expect(record.verdict == .unknown, "\(record.problems)")
                #expect(record.outcomes(ofStep: 1) == [.unknown, .notReached, .notReached], "\(record.problems)")
                let member = try #require(harmed.withLock { $0 })
                // Its connections are closed before it is gone.
                try await eventually("its process is gone") { member.exitStatus != nil }
                #expect(member.exitStatus == .signalled(9))
                #expect(try !rewritten(member).isEmpty, "it was killed before its new file was in place")

                let early = try await Rig.run(steps, on: cluster)
                #expect(early.verdict == .refused, "\(early.problems)")
                #expect(early.error?.message.contains(member.name) == true, "\(early.problems)")
                try await member.restart()
                if EtcdRelease.lane.version < "3.7" {
                    #expect(try rewritten(member) == [], "etcd clears away what is left when it starts")
                }
                try await OnRealClusters.withSession(cluster) { session in
                    let resumed = try await session.run(steps, with: journal)
                    #expect(resumed.verdict == .done, "\(resumed.problems)")
                    #expect(resumed.outcomes(ofStep: 1) == [.done, .done, .done], "\(resumed.problems)")
                }
                let check = try await Rig.run("- action: check-hash\n- action: check-health", on: cluster)
                #expect(check.verdict == .done, "\(check.problems)")
            }
        }

        @Test(
            "A member that stands still while it is defragmented is unknown, and stays the last one until it answers"
        )
        func stopped() async throws {
            try await onThree { cluster in
                let stopped = Mutex<ClusterMember?>(nil)
                let log = Harm.beforeOccupying(cluster) { member in
                    try member.pause()
                    stopped.withLock { $0 = member }
                }
                let journal = DyingJournal()
                let steps = "- id: only\n  action: defragment\n  with: {min-reclaim: 0B, member-timeout: 1s}"
                let record = try await run(steps, on: cluster, log: log, journal: journal)
                let member = try #require(stopped.withLock { $0 })
                defer { try? member.resume() }
                #expect(record.verdict == .unknown, "\(record.problems)")
                #expect(record.outcomes(ofStep: 1) == [.unknown, .notReached, .notReached], "\(record.problems)")

                let other = try await Rig.run(steps, on: cluster, client: alert(cluster))
                #expect(other.verdict == .refused, "\(other.problems)")
                #expect(other.error?.message.contains(member.name) == true, "\(other.problems)")

                let again = try await resume(steps, journal, on: cluster, waking: member)
                #expect(again.verdict == .done, "\(again.problems)")
                #expect(again.outcomes(ofStep: 1) == [.done, .done, .done], "\(again.problems)")
            }
        }

        /// What tells a silent server in a second or two.
        private func alert(_ cluster: EtcdCluster) -> EtcdConfiguration {
            var configuration = cluster.clientConfiguration
            configuration.dialKeepAliveTime = .milliseconds(500)
            configuration.dialKeepAliveTimeout = .milliseconds(500)
            return configuration
        }

        /// Resumes a run, and wakes the member once the run waits for it.
        private func resume(
            _ steps: String, _ journal: DyingJournal, on cluster: EtcdCluster, waking member: ClusterMember
        ) async throws -> RunRecord {
            try await withEtcdClient(alert(cluster)) { client in
                let session = PlaybookSession(client: client)
                var setting = try await session.plan(steps.replacing("1s", with: "2m")).setting
                setting.journal = journal
                setting.history = ParsedJournal(try journal.records)
                setting.log = RunLog { event in
                    if case .waiting(_, let what) = event, what.contains("to respond") { try? member.resume() }
                }
                return await Runner.resume(setting)
            }
        }

        @Test("With keep-alive a member that stands still is told long before its time is over")
        func keepAlive() async throws {
            try await onThree { cluster in
                let log = Harm.beforeOccupying(cluster) { try $0.pause() }
                let record = try await run(
                    "- action: defragment\n  with: {min-reclaim: 0B, member-timeout: 1h}", on: cluster, log: log
                ) { configuration in
                    configuration.dialKeepAliveTime = .seconds(1)
                    configuration.dialKeepAliveTimeout = .seconds(1)
                }
                for member in cluster.members { try? member.resume() }
                #expect(record.verdict == .unknown, "\(record.problems)")
                #expect(record.outcomes(ofStep: 1) == [.unknown, .notReached, .notReached], "\(record.problems)")
            }
        }

        @Test("The leader comes last, whoever leads by then", arguments: [0, 1])
        func leaderLast(membersBefore: Int) async throws {
            try await onThree { cluster in
                let followers = try await cluster.followers().map(\.name)
                let steps = "- action: defragment\n  with: {min-reclaim: 0B, settle: {leader-stable: 0s}}"
                try await OnRealClusters.withSession(cluster) { session in
                    var planned = try await session.plan(steps)
                    // The follower that comes last in the plan, so that the order is another one than foreseen.
                    let order = planned.plan.steps[0].record.effects.compactMap { effect in
                        if case .defragment(let member, _, _) = effect.change { member.name } else { nil }
                    }
                    try #require(order.count == 3)
                    let next = order[1]
                    #expect(followers.contains(next))
                    let move = try await cluster.leadership(to: next)
                    if membersBefore == 0 {
                        try move.meddle()
                    } else {
                        planned.setting.log = Harm.afterOccupying(membersBefore) { try move.meddle() }
                    }
                    let record = await planned.run()
                    #expect(record.verdict == .done, "\(record.problems)")
                    guard case .list(let members)? = record.output(1, "members") else {
                        Issue.record("no members")
                        return
                    }
                    #expect(members.count == 3)
                    #expect(members.last?["name"] == .text(next))
                    #expect(members.last?["leader"] == .bool(true), "without leases, a transfer protects nothing")
                }
            }
        }

        @Test("A leader that is killed between two members stops the run, and running it again does the rest")
        func leaderKilled() async throws {
            try await onThree { cluster in
                let leader = try await cluster.leader()
                let log = Harm.afterOccupying(1) { try leader.signal(SIGKILL) }
                let steps = "- action: defragment\n  with: {min-reclaim: 0B, settle: {leader-stable: 0s, timeout: 2s}}"
                let record = try await run(steps, on: cluster, log: log)
                #expect(record.verdict == .failed, "\(record.problems)")
                #expect(record.outcomes(ofStep: 1) == [.done, .notReached, .notReached], "\(record.problems)")
                #expect(record.error?.message.contains("\(leader.name) (") == true, "\(record.problems)")
                try await eventually("the process is gone") { !leader.isRunning }
                try await leader.restart()
                let again = try await Rig.run(steps, on: cluster)
                #expect(again.verdict == .done, "\(again.problems)")
                #expect(again.outcomes(ofStep: 1) == [.done, .done, .done], "\(again.problems)")
            }
        }

        @Test("Leadership that goes elsewhere at the last moment is handed over by whoever has it then")
        func moveLeader() async throws {
            try await onThree { cluster in
                let followers = try await cluster.followers().map(\.name)
                let target = try #require(followers.first)
                let third = try #require(followers.last)
                let log = try await cluster.leadership(to: third).log { $0.isBeforeAChange }
                let record = try await run(
                    "- action: move-leader\n  with: {to: \"name:\(target)\"}", on: cluster, log: log)
                #expect(record.verdict == .done, "\(record.problems)")
                #expect(try await cluster.leader().name == target)
            }
        }
    }
}

/// Kills a member once it writes its database again.
private func killWhileRewriting(_ member: ClusterMember) async throws {
    while try rewritten(member).isEmpty { try await Task.sleep(for: .milliseconds(1)) }
    try member.signal(SIGKILL)
}

/// The files that a member writes its database to when it is defragmented, which take the place of the old one.
private func rewritten(_ member: ClusterMember) throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: member.dataDirectory + "/member/snap")
        .filter { $0.hasPrefix("db.tmp") }
}

extension EtcdCluster {
    /// Transfers leadership to the member with this name, as another client would.
    fileprivate func leadership(to name: String) async throws -> Meddler {
        let id = try await withEtcdClient(clientConfiguration) { client in
            try #require(try await client.memberList().members.first { $0.name == name }).id
        }
        return Meddler(line: "etcdctl move-leader \(String(id, radix: 16))", cluster: self)
    }
}
