import EtcdClient
import EtcdSandbox
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("A defragmentation that clients do not notice", .startsProcesses)
    struct UnnoticedDefragmentation {
        private static let version = EtcdRelease.v35.version
        private static let flag =
            version < "3.6"
            ? "--experimental-stop-grpc-service-on-defrag" : "--feature-gates=StopGRPCServiceOnDefrag=true"

        @Test(
            "The plan advises the flag, and with it a client leaves the member",
            .enabled(if: version >= "3.5.14", "this needs etcd 3.5.14 or newer"),
            arguments: [false, true])
        func flag(isSet: Bool) async throws {
            var options = ClusterOptions.three
            options.etcd = EtcdRelease.v35.binary
            options.extraArguments = isSet ? [Self.flag] : []
            try await withEtcdCluster(options) { cluster in
                try await cluster.fill(keys: 70, valueBytes: 500_000, prefix: "kept/")
                try await cluster.fill(keys: 16, valueBytes: 500_000)
                try await cluster.fragment()
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    let session = PlaybookSession(client: client)
                    var notes: [String] = []
                    try await eventually("the members have written their data") {
                        let plan = try await session.plan("- {action: defragment, with: {min-reclaim: 0B}}").record
                        notes = plan.steps.flatMap(\.notes).texts
                        return notes.contains { $0.contains("free disk for a second copy") }
                            && plan.cluster?.members.allSatisfy { $0.dbSizeInUse ?? 0 > 31_000_000 } == true
                    }
                    // Only from 3.6 on, the metrics show that a member has it.
                    #expect(notes.contains { $0.contains(Self.flag) } == (!isSet || Self.version < "3.6"), "\(notes)")
                    func answering() async throws -> UInt64 {
                        try await client.get(GetRequest(key: "a")).header.memberID
                    }
                    let first = try await answering()
                    let used = try #require(await client.endpointOfMember(first))
                    // A call that is under way when the member stops serving may wait for it, and the next one may come
                    // after the end.
                    var isLeft = false
                    for _ in 0..<(isSet ? 20 : 1) where !isLeft {
                        async let done = client.defragment(used)
                        for _ in 0..<10 {
                            try await Task.sleep(for: .milliseconds(10))
                            if try await answering() != first { isLeft = true }
                        }
                        _ = try await done
                    }
                    #expect(isLeft == isSet)
                }
            }
        }
    }
}

extension EtcdClient {
    fileprivate func endpointOfMember(_ id: UInt64) async -> EtcdEndpoint? {
        for endpoint in endpoints where (try? await status(of: endpoint))?.header.memberID == id { return endpoint }
        return nil
    }
}
