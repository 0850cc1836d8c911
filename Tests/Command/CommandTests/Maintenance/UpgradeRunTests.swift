import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// Real upgrades and downgrades, in which the test restarts the members as an operator would.
extension ShippedPlaybookRunTests {
    /// A 3.5 for tests that need its repairs; nil if the lane's is too old.
    static let newerEtcd = ("3.5.30"..<"3.6").contains(EtcdRelease.v35.version) ? EtcdRelease.v35.binary : nil

    @Test(
        "upgrade leads a cluster from 3.4 to 3.5, the leader last, and is resumed after it was killed",
        .only(.lane, from: "3.4", before: "3.5"), .only(.v35, from: "3.5", before: "3.6"))
    func upgrade() async throws {
        try await withEtcdCluster(.three) { cluster in
            try await cluster.fill(keys: 300, valueBytes: 100)
            try await cluster.fragment()
            let leader = try await cluster.leader().name
            let run = try OperatedRun("upgrade", ["to=3.5"], on: cluster)
            let first = try await run.start(["run", path("upgrade")])
            let one = try await run.restart(EtcdRelease.v35.binary, 1, for: first)
            await first.kill()
            let second = try await run.start(["resume"])
            let rest = try await run.restart(EtcdRelease.v35.binary, 3, for: second)
            let status = await second.wait(within: .seconds(240))
            #expect(status == .exited(0), "\(first.errors)\(second.output)\(second.errors)")
            #expect(
                one.count == 1 && Set(rest).union(one).count == 3 && rest.last == leader, "\(one) \(rest) \(leader)")
            let again = try await run.command(["run", path("upgrade")])
            #expect(again.status == .exited(0), "\(again.outputText)\(again.errorText)")
        }
    }

    @Test(
        "downgrade goes back to an older release of the same minor version", .only(.v35, from: "3.5.2", before: "3.6"),
        .needs(.v351))
    func downgrade() async throws {
        try await withEtcdCluster(.three(.v35)) { cluster in
            let run = try OperatedRun("downgrade", ["to=3.5.1"], on: cluster)
            let command = try await run.start(["run", path("downgrade")])
            let restarted = try await run.restart(EtcdRelease.v351.binary, 3, for: command)
            let status = await command.wait(within: .seconds(240))
            #expect(status == .exited(0), "\(command.output)\(command.errors)")
            #expect(restarted.count == 3)
        }
    }

    @Test("check-upgrade finds a voter that 3.5.1 recorded as a learner, and a newer 3.5 repairs it", .needs(.v351))
    func recordedLearner() async throws {
        try await withEtcdCluster(.three(.v351)) { cluster in
            try await cluster.addPromotedLearner("m4")
            let run = try OperatedRun("upgrade", ["to=\(Self.newerEtcd == nil ? "3.5" : "3.5.30")"], on: cluster)
            let check = ["check-upgrade", "--to", "3.6"]
            let found = try await BuiltCommand.run(check, environment: run.environment)
            #expect(found.status == .exited(1), "\(found.outputText)\(found.errorText)")
            #expect(found.outputText.contains("is a voter, but a learner in the database"), "\(found.outputText)")
            guard let newer = Self.newerEtcd else { return }

            let command = try await run.start(["run", path("upgrade")])
            _ = try await run.restart(newer, 4, for: command)
            let status = await command.wait(within: .seconds(240))
            #expect(status == .exited(0), "\(command.output)\(command.errors)")
            var repaired = try await BuiltCommand.run(check, environment: run.environment)
            // Members that were upgraded after m4 still have the wrong record.
            if repaired.status != .exited(0) {
                #expect(repaired.outputText.contains("restart m4"), "\(repaired.outputText)")
                try await #require(cluster.members.last).restart(etcd: newer)
                try await cluster.waitUntilHealthy()
                repaired = try await BuiltCommand.run(check, environment: run.environment)
            }
            #expect(repaired.status == .exited(0), "\(repaired.outputText)\(repaired.errorText)")
        }
    }

    @Test(
        "check-upgrade finds members that a restore by etcdctl 3.4 left behind",
        .only(.lane, from: "3.4", before: "3.5")
    )
    func leftOverMembers() async throws {
        let folder = try TemporaryFolder(prefix: "left-over")
        let snapshot = folder.file("old.db")
        try await withEtcdCluster(.three) { cluster in
            let bytes = try await withEtcdClient(cluster.clientConfiguration) { client in
                try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
            }
            try Data(bytes).write(to: URL(filePath: snapshot))
        }
        var options = ClusterOptions.one
        options.prepareData = { members in
            let restored = try await ToolRun.run(
                try EtcdBinary.system.tool("etcdctl"),
                [
                    "snapshot", "restore", snapshot, "--name", "m1", "--data-dir", members[0].dataDirectory,
                    "--initial-cluster", "m1=\(members[0].peerURL)", "--initial-advertise-peer-urls",
                    members[0].peerURL,
                ], environment: ["ETCDCTL_API": "3"])
            #expect(restored.status == .exited(0), "\(restored.errorText)")
        }
        try await withEtcdCluster(options) { cluster in
            let found = try await BuiltCommand.run(
                ["check-upgrade", "--to", "3.5", "--endpoints", cluster.endpoints[0], "--format", "json"])
            #expect(found.status == .exited(0), "\(found.outputText)\(found.errorText)")
            #expect(found.outputText.contains("is not in the cluster any more, but still in the database"))
            #expect(try await JSONSchemaCheck.problems(in: [found.outputText], against: "report.schema.json") == [])
        }
    }

    @Test("check-upgrade refuses wrong input, and says why a cluster cannot be checked")
    func wrongInput() async throws {
        let text = try await BuiltCommand.run(["check-upgrade", "--to", "latest"])
        #expect(text.status == .exited(64) && text.errorText.contains("is not an etcd version"), "\(text.errorText)")
        let closed = try ClosedPort()
        let gone = try await BuiltCommand.run(
            ["check-upgrade", "--to", "3.6", "--endpoints", closed.url])
        #expect(gone.status == .exited(69), "\(gone.outputText)\(gone.errorText)")
    }
}

extension EtcdCluster {
    /// Adds a learner, starts it, and promotes it when it has caught up.
    fileprivate func addPromotedLearner(_ name: String) async throws {
        let url = try freePeerURL()
        try await withEtcdClient(clientConfiguration) { client in
            var id: UInt64?
            // The members must have been connected for a while.
            try await eventually("the learner is added") {
                id = try? await client.memberAdd(peerURLs: [url], isLearner: true).member.id
                return id != nil
            }
            _ = try await addProcess(name: name, peerURL: url)
            try await eventually("the learner is promoted", every: .milliseconds(300)) {
                (try? await client.memberPromote(id ?? 0)) != nil
            }
        }
        try await waitUntilHealthy()
    }
}
