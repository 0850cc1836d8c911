import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Reasons of bad health", .startsProcesses)
    struct HealthReasons {
        @Test("Of a member without a leader, its own reason is shown; and of one that restarts then, the way out")
        func noLeader() async throws {
            let folder = try PlaybookFolder()
            let options = ClusterOptions.three(.v35)
            try await withEtcdCluster(options) { cluster in
                let flags = ["health", "--endpoints", cluster.endpoints[0]]
                (try await folder.run(flags)).expect(0, "Health: OK")
                for member in cluster.members.dropFirst() { await member.kill() }
                try await eventually("the member has noticed") {
                    let run = try await folder.run(flags)
                    return run.code == 1 && run.output.contains("RAFT NO LEADER")
                }
                await cluster.members[0].kill()
                try await cluster.members[0].start()
                try await eventually("the member accepts connections") {
                    try await folder.run(flags).output.contains("quorum")
                }
                let silent = try await folder.run(flags)
                silent.expect(69, "no quorum", "next: etcd-playbook diagnose")
                #expect(!silent.output.contains("restore") && !silent.output.contains("rebuild"))
            }
        }
    }
}
