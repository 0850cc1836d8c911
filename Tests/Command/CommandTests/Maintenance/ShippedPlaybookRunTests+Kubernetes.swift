import EtcdClient
import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test("check-control-plane fails with the leases of a snapshot, and succeeds if they are renewed")
    func checkControlPlane() async throws {
        let keys = [
            "/registry/masterleases/127.0.0.1", "/registry/leases/kube-system/kube-controller-manager",
            "/registry/leases/kube-system/kube-scheduler", "/registry/leases/kube-node-lease/n1",
        ]
        try await withEtcdCluster(.one) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for key in keys { _ = try await client.put(PutRequest(key: "\(key)", value: "restored")) }
            }
            let silent = try await run("check-control-plane", ["--set", "wait=1s"], on: cluster)
            #expect(silent.status == .exited(1), "\(silent.outputText)\(silent.errorText)")
            #expect(silent.outputText.contains("step 3, \"An API server writes\""), "\(silent.outputText)")

            let running = try await BuiltCommand.start(
                ["run", path("check-control-plane")],
                environment: ["ETCDCTL_ENDPOINTS": cluster.endpoints.joined(separator: ",")])
            try await withEtcdClient(cluster.clientConfiguration) { client in
                try await eventually("the run has ended", every: .milliseconds(100)) {
                    for key in keys { _ = try await client.put(PutRequest(key: "\(key)", value: "renewed")) }
                    return running.status != nil
                }
            }
            let status = await running.wait(within: .seconds(60))
            #expect(status == .exited(0), "\(running.output)\(running.errors)")
        }
    }
}
