import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// What Helm charts add to a restart. Tests/Suites/Hosts/pods.py has the trials with real pods.
extension RestartTests {
    @Test(
        "A member that rejoins under a new ID is back, also for resume, and is restarted only once",
        arguments: [false, true])
    func rejoins(isKilled: Bool) async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let member = try await cluster.followers()[0]
            let oldID = try await member.id()
            let tool = try await BuiltCommand.start(
                ["do", "restart", "members=\(member.name)", "--"] + hosts.command, environment: hosts.environment)
            try await hosts.serving { _ in
                if isKilled { tool.signal(SIGKILL) }
                try await Self.removeAndAdd(member, to: cluster)
            } _: {
                let status = await tool.wait(within: .seconds(240))
                #expect(status == (isKilled ? .signalled(SIGKILL) : .exited(0)), "\(tool.output)\(tool.errors)")
                try await eventually("the member has rejoined") {
                    !FileManager.default.fileExists(atPath: hosts.folder.file("ask-\(member.name)"))
                }
                let newID = try await member.id()
                #expect(newID != oldID)
                if isKilled {
                    let resumed = try await hosts.tool(["resume"])
                    #expect(resumed.code == 0, "\(resumed.text)")
                } else {
                    #expect(tool.output.contains(String(newID, radix: 16)), "\(tool.output)")
                }
            }
            #expect(hosts.calls == [member.name])
        }
    }

    @Test("A member that comes back without its data fails the run, and its resumption")
    func comesBackEmpty() async throws {
        try await withEtcdCluster(.one) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for number in 1...20 { try await client.put("key-\(number)", "value") }
            }
            let hosts = try MemberHosts(cluster)
            async let first = hosts.restart("allow-downtime=true")
            try await eventually("the command runs") { isRegularFile(hosts.folder.file("ask-m1")) }
            await cluster.members[0].terminate()
            try cluster.members[0].eraseData()
            try await cluster.members[0].start()
            try FileManager.default.removeItem(atPath: hosts.folder.file("ask-m1"))
            for run in [try await first, try await hosts.tool(["resume"])] {
                #expect(run.code != 0 && run.text.contains("revision"), "\(run.text)")
            }
            #expect(hosts.calls == ["m1"])
        }
    }

    @Test("A command that deletes a pod gets a warning, unless it waits until the new pod is ready")
    func readiness() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let warning = "does not wait until a new pod is ready"
            let delete = "kubectl -n shop delete pod {name}"
            let plain = try await hosts.tool(["do", "restart", "--dry-run", "--", "sh", "-c", delete])
            #expect(plain.code == 0 && plain.text.contains(warning), "\(plain.text)")
            let both = delete + " && kubectl -n shop wait --for condition=Ready pod/{name}"
            let waiting = try await hosts.tool(["do", "restart", "--dry-run", "--", "sh", "-c", both])
            #expect(waiting.code == 0 && !waiting.text.contains(warning), "\(waiting.text)")
        }
    }

    /// What Bitnami's image does with `removeMemberOnContainerTermination`.
    private static func removeAndAdd(_ member: ClusterMember, to cluster: EtcdCluster) async throws {
        let id = try await member.id()
        var configuration = cluster.clientConfiguration
        configuration.endpoints.removeAll { $0 == member.clientURL }
        try await withEtcdClient(configuration) { client in
            // etcd refuses changes of members until all have been connected for five seconds.
            try await eventually("the member is removed") {
                _ = try? await client.memberRemove(id)
                return try await !client.memberList().members.contains { $0.id == id }
            }
            await member.terminate()
            try member.eraseData()
            try await eventually("the member is added") {
                _ = try? await client.memberAdd(peerURLs: [member.peerURL])
                return try await client.memberList().members.count == 3
            }
        }
        try await member.restart(extraArguments: ["--initial-cluster-state", "existing"])
    }
}
