import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

/// Nightly jobs also run when something is wrong: they take the backup if possible, notify someone, and do not make the
/// cluster worse.
@Suite("Nightly work on a cluster in trouble", .startsProcesses)
struct NightlyTests {
    enum Trouble: CaseIterable {
        case memberDown, leaderStandsStill, memberCutOff, quorumLost, nothingAnswers, noSpace, corrupt, lockHeld
        case backupsNotWritable, loginRefused

        var exitCode: Int32 {
            switch self {
            case .nothingAnswers, .quorumLost: 69
            case .lockHeld: 75
            case .loginRefused: 77
            default: 1
            }
        }

        var allowsBackup: Bool { ![.nothingAnswers, .backupsNotWritable, .loginRefused].contains(self) }
    }

    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    private static let playbook = """
        version: 1
        name: nightly
        inputs:
          hook: {type: string, default: ""}
        notify: {url: "${{ inputs.hook }}"}
        steps:
          - action: snapshot
            with: {to: "backups/etcd-${{ run.stamp }}.db", keep: 3}
          - action: put
            with: {key: nightly, value: "${{ run.stamp }}"}
          - action: check-health
          - action: defragment
        """

    @Test("A backup is taken if one can be, somebody is told, and nothing is worse", arguments: Trouble.allCases)
    func night(_ trouble: Trouble) async throws {
        var options = ClusterOptions.three
        options.quotaBackendBytes = 8 << 20
        options.proxiesPeers = trouble == .memberCutOff
        let hook = try WebhookStub()
        try folder.write(Self.playbook, to: "nightly.yaml")
        try await withEtcdCluster(options) { cluster in
            let members = try await withEtcdClient(cluster.clientConfiguration) { try await $0.memberList().members }
            try await make(trouble, cluster)
            let ended = try await folder.run(
                "run", "nightly.yaml", "--set", "hook=\(hook.url)", "--endpoints",
                cluster.endpoints.joined(separator: ","), "--state-dir", "state", "--progress", "none",
                environment: trouble == .loginRefused ? ["ETCDCTL_USER": "root:wrong"] : [:])
            ended.expect(trouble.exitCode)
            let backups = (try? FileManager.default.contentsOfDirectory(atPath: folder.file("backups"))) ?? []
            #expect(backups.count { !$0.contains(".retention-") } == (trouble.allowsBackup ? 1 : 0), "\(ended)")
            #expect(hook.calls.count == 1, "\(ended)")
            #expect(hook.calls.first?.body.contains("\"playbook\":\"nightly\"") == true)
            (try await folder.run("history", "--state-dir", "state")).expect(0, "nightly")
            (try await folder.run("history", "last", "--state-dir", "state")).expect(0, "nightly")
            try await expectNoWorse(trouble, cluster, members)
        }
    }

    private func make(_ trouble: Trouble, _ cluster: EtcdCluster) async throws {
        switch trouble {
        case .memberDown: await cluster.members[2].kill()
        case .leaderStandsStill:
            try await cluster.leader().pause()
            // The others elect another one.
            _ = try await cluster.leader()
        case .memberCutOff: try await cluster.isolate(cluster.followers()[0])
        case .quorumLost: for member in cluster.members.dropFirst() { await member.kill() }
        case .nothingAnswers: for member in cluster.members { await member.kill() }
        case .noSpace: _ = try await cluster.exhaustSpace()
        case .corrupt: try await cluster.members[2].raiseAlarm("CORRUPT")
        case .lockHeld:
            try await withEtcdClient(cluster.clientConfiguration) { client in
                _ = try await client.put(PutRequest(key: "/etcd-playbook/lock", value: "somebody else"))
            }
        case .backupsNotWritable: try folder.write("not a directory", to: "backups")
        case .loginRefused:
            try await withEtcdClient(cluster.clientConfiguration) { client in
                try await client.userAdd("root", password: "r00t")
                try await client.userGrantRole("root", role: "root")
                try await client.authEnable()
            }
        }
    }

    /// The members are those of before, and the cluster takes writes if it did.
    private func expectNoWorse(_ trouble: Trouble, _ cluster: EtcdCluster, _ members: [Member]) async throws {
        guard ![.quorumLost, .nothingAnswers].contains(trouble) else { return }
        if trouble == .leaderStandsStill { for member in cluster.members { try member.resume() } }
        var configuration = cluster.clientConfiguration
        if trouble == .loginRefused {
            configuration.username = "root"
            configuration.password = "r00t"
        }
        try await withEtcdClient(configuration) { client in
            let now = try await client.memberList().members
            #expect(Set(now.map(\.id)) == Set(members.map(\.id)))
            guard trouble != .noSpace, trouble != .corrupt else {
                #expect(try await !client.alarms().alarms.isEmpty)
                return
            }
            // A leader that stood still learns of its successor only now, and lets a first request time out.
            try await eventually("the cluster takes writes") {
                (try? await client.put(PutRequest(key: "after", value: "works"))) != nil
            }
        }
    }
}
