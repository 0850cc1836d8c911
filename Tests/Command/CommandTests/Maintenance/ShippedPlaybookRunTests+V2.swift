import EtcdClient
import EtcdSandbox
import EtcdV2Client
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test(
        "leave-v2 moves all keys while clients write, and leaves nothing in v2", .servesV2)
    func leaveV2() async throws {
        var options = ClusterOptions.threeWithV2
        options.etcd = EtcdRelease.lane.binary
        try await withEtcdCluster(options) { cluster in
            try await withEtcdV2Client(cluster.clientConfiguration) { v2 in
                for key in ["/shop/a", "/shop/_state/b", "/jobs/1"] { try await v2.set(key, "old") }
                let writer = Task {
                    for number in 1...20 {
                        try await v2.set("/shop/a", "\(number)")
                        try await Task.sleep(for: .milliseconds(200))
                    }
                }
                let flags = ["--confirm", "leave-v2", "--set", "hidden=/shop/_state", "--set", "quiet=3s"]
                let done = try await run("leave-v2", flags, on: cluster)
                try await writer.value
                #expect(done.status == .exited(0), "\(done.outputText)\(done.errorText)")
                #expect(try await v2.get("/", recursive: true).node?.nodes == [])
                try await withEtcdClient(cluster.clientConfiguration) { v3 in
                    let pairs = try await v3.get(GetRequest(.prefix("/"))).keyValues
                    let found = pairs.map { "\($0.keyText) \($0.valueText)" }
                    #expect(found == ["/jobs/1 old", "/shop/_state/b old", "/shop/a 20"])
                }
                let second = try await command(
                    ["plan", path("leave-v2"), "--detailed-exitcode", "--set", "hidden=/shop/_state"], on: cluster)
                #expect(second.status == .exited(0), "\(second.outputText)\(second.errorText)")
            }
        }
    }
}
