import EtcdClient
import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test("space-recovery discards a short history that leaves the file too little room")
    func spaceRecoveryOfLargeValues() async throws {
        var options = ClusterOptions.three
        options.quotaBackendBytes = 16 << 20
        try await withEtcdCluster(options) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                // Two thirds of the quota, which is less than the 80% of the playbook.
                while try await client.get(GetRequest(key: "none")).header.revision <= 22 {
                    do throws(EtcdError) { try await client.put("large", String(repeating: "x", count: 500_000)) } catch
                    {
                        guard error.code == .noSpace else { throw error }
                        // Free pages can fill the file before that.
                        for endpoint in client.endpoints { _ = try await client.defragment(endpoint) }
                        _ = try await client.disarm()
                    }
                }
                try await cluster.members[0].raiseAlarm("NOSPACE")
                try await eventually("the members have written their data") {
                    try await client.status(of: client.endpoints[0]).dbSizeInUse > 10_300_000
                }
                let folder = try TemporaryFolder(prefix: "space-recovery")
                let done = try await run(
                    "space-recovery", ["--set", "backup=\(folder.path)", "--confirm", "space-recovery"], on: cluster)
                #expect(done.status == .exited(0), "\(done.outputText)\(done.errorText)")
                #expect(try await client.status(of: client.endpoints[0]).dbSize < 8 << 20, "\(done.outputText)")
            }
        }
    }

    /// What a cluster out of space can have besides.
    enum Trouble: CaseIterable {
        case memberDown, oneMember, kubernetes
    }

    @Test(
        "space-recovery brings a full cluster back also when that is not its only trouble", arguments: Trouble.allCases)
    func spaceRecoveryInTrouble(_ trouble: Trouble) async throws {
        var options = trouble == .oneMember ? ClusterOptions.one : .three
        options.quotaBackendBytes = 8 << 20
        try await withEtcdCluster(options) { cluster in
            if trouble == .kubernetes {
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    _ = try await client.put(PutRequest(key: "/registry/namespaces/default", value: "x"))
                }
            }
            try await cluster.exhaustSpace()
            if trouble == .memberDown { try await cluster.followers()[0].kill() }
            let folder = try TemporaryFolder(prefix: "space-recovery")
            var flags = [
                "--set", "keep_revisions=1", "--set", "backup=\(folder.file("backups"))", "--confirm", "space-recovery",
            ]
            if trouble != .kubernetes {
                let refused = try await run("space-recovery", flags, on: cluster)
                #expect(refused.status == .exited(3), "\(refused.outputText)\(refused.errorText)")
                #expect(
                    refused.errorText.contains("set allow-downtime: true") || refused.outputText.contains("downtime"))
                flags += ["--set", "allow_downtime=true"]
                // The name of the backup has the second in which the run began.
                try await Task.sleep(for: .seconds(1))
            }
            let done = try await run("space-recovery", flags, on: cluster)
            // The last step finds the member that is still down.
            let expected: Int32 = trouble == .memberDown ? 1 : 0
            #expect(done.status == .exited(expected), "\(done.outputText)\(done.errorText)")
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let alarms = try await client.alarms().alarms
                #expect(alarms.isEmpty, "\(done.outputText)\(done.errorText)")
                _ = try await client.put(PutRequest(key: "after", value: "works"))
            }
        }
    }
}
