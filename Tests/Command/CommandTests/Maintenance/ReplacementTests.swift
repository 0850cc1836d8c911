import EtcdClient
import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test("The command that member-add prints starts the member")
    func startCommand() async throws {
        try await withEtcdCluster(.one) { cluster in
            let folder = try PlaybookFolder()
            let flags = ["--endpoints", cluster.endpoints[0], "--state-dir", "state"]
            // On another address of the loopback, the member has the client port of the first one.
            let url = try cluster.freePeerURL().replacing("127.0.0.1", with: "127.0.0.2")
            let added = try await folder.run(["do", "member-add", "name=m2", "peer-urls=\(url)"] + flags)
            let command = try #require(added.output.firstMatch(of: /command:\n((?:.*\\\n)+.*)/)?.1, "\(added)")
            let program = try ClusterOptions.one.etcd.resolve()
            let promoted = try await folder.shell(
                """
                PATH=$(dirname \(program)):$PATH
                \(command) >log 2>&1 &
                trap "kill -9 $!" EXIT
                timeout 50 $ETCD_PLAYBOOK do member-promote member=name:m2 \(flags.joined(separator: " "))
                """)
            let second = cluster.endpoints[0].replacing("127.0.0.1", with: "127.0.0.2")
            promoted.expect(0, "endpoints: \(cluster.endpoints[0]),\(second)")
        }
    }

    @Test("replace-member stops at a misspelled name, although the dead member has the new peer URL")
    func misspelledName() async throws {
        try await withEtcdCluster(.three(.v35)) { cluster in
            await cluster.members[2].kill()
            for member in cluster.members.prefix(2) { try await member.waitUntilHealthy() }
            let folder = try PlaybookFolder()
            (try await folder.run("init", "replace-member")).expect(0)
            let ended = try await folder.run(
                "run", "replace-member.yaml", "--endpoints", cluster.endpoints[0], "--state-dir", "state", "--confirm",
                "replace-member", "--set", "failed=m33", "--set", "name=m3", "--set",
                "peer_url=\(cluster.members[2].peerURL)")
            ended.expect(1, "no member matches m33")
            #expect(!"\(ended)".contains("ETCD_INITIAL_CLUSTER"), "\(ended)")
        }
    }

    @Test("replace-member replaces one of two members that are gone from five", arguments: [false, true])
    func replaceOneOfTwo(isFrozen: Bool) async throws {
        var options = ClusterOptions.three(.v35)
        options.members = 5
        try await withEtcdCluster(options) { cluster in
            await cluster.members[4].kill()
            if isFrozen { try cluster.members[3].pause() } else { await cluster.members[3].kill() }
            for member in cluster.members.prefix(3) { try await member.waitUntilHealthy() }
            let folder = try TemporaryFolder(prefix: "replace")
            let url = try cluster.freePeerURL()
            let running = try await BuiltCommand.start(
                [
                    "run", path("replace-member"), "--confirm", "replace-member", "--set", "failed=name:m4", "--set",
                    "also_failed=name:m5", "--set", "name=m6", "--set", "peer_url=\(url)",
                ],
                environment: ["ETCDCTL_ENDPOINTS": cluster.endpoints.joined(separator: ",")], folder: folder.file(""))
            try await withEtcdClient(EtcdConfiguration(endpoints: [cluster.endpoints[0]])) { client in
                try await eventually("the new member is announced", within: .seconds(300)) {
                    guard running.status == nil else { return true }
                    return try await client.memberList().members.contains { $0.peerURLs == [url] }
                }
            }
            if running.status == nil { _ = try await cluster.addProcess(name: "m6", peerURL: url) }
            let status = await running.wait(within: .seconds(400))
            #expect(status == .exited(0), "\(running.output)\(running.errors)")
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let names = try await client.memberList().members.map(\.name)
                #expect(names.sorted() == ["m1", "m2", "m3", "m6"])
                let urls = try await client.memberList().members.sorted { $0.name < $1.name }.flatMap(\.clientURLs)
                #expect(running.output.contains("endpoints: \(urls.joined(separator: ","))"), "\(running.output)")
            }
        }
    }
}
