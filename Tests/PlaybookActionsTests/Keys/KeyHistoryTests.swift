import ClusterBackup
import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("The history of a cluster", .cluster(.one, on: EtcdRelease.allCases))
    struct Histories {
        @Test("It is read back to the last compaction", arguments: EtcdRelease.allCases)
        func read(release: EtcdRelease) async throws {
            try await TestCluster.alone(release) { _ in
                try await OnRealClusters.onCluster(of: release) { session in
                    let client = session.client
                    for key in ["past/a", "past/b", "past/c"] { try await client.put(PutRequest(key: key, value: key)) }
                    try await client.delete(DeleteRequest(key: "past/a"))
                    let whole = try await KeyHistory.read(client, of: .prefix(Array("past/".utf8)))
                    #expect(whole.losses.map(\.key) == [Array("past/a".utf8)])
                    let compacted = try await client.put(PutRequest(key: "past/b", value: "x")).header.revision
                    try await client.compact(CompactRequest(revision: compacted))
                    let nothing = try await KeyHistory.read(client, of: .prefix([]))
                    #expect(nothing.losses.isEmpty && nothing.first == compacted + 1)
                    try await client.delete(DeleteRequest(.prefix("past/")))
                    let later = try await KeyHistory.read(client, of: .prefix([]))
                    #expect(later.losses.map(\.key) == ["past/b", "past/c"].map { Array($0.utf8) })
                    let latest = try await KeyHistory.read(client, of: .prefix([]), most: 1)
                    #expect(latest.losses == later.losses)
                }
            }
        }
    }
}
