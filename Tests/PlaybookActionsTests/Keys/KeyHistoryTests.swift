import ClusterBackup
import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("The history of a cluster", .cluster(.one, on: EtcdRelease.allCases))
    struct Histories {
        @Test("Of a long history, a range has the losses that all keys show for it", arguments: EtcdRelease.allCases)
        func long(release: EtcdRelease) async throws {
            try await TestCluster.alone(release) { _ in
                try await OnRealClusters.onCluster(of: release) { session in
                    var random = SeededGenerator(seed: 55)
                    let client = session.client
                    for _ in 0..<30 {
                        let key = "long/\(Int.random(in: 0..<5, using: &random))"
                        try await client.put(PutRequest(key: key, value: "x"))
                        if Bool.random(using: &random) { try await client.delete(DeleteRequest(key: key)) }
                        try await withThrowingDiscardingTaskGroup { group in
                            for _ in 0..<80 {
                                group.addTask { try await client.put(PutRequest(key: "other", value: "x")) }
                            }
                        }
                    }
                    let all = try await KeyHistory.read(client, of: .prefix([])).losses.filter {
                        $0.key.starts(with: "long/".utf8)
                    }
                    #expect(all.count == 5)
                    #expect(try await KeyHistory.read(client, of: .prefix(Array("long/".utf8))).losses == all)
                    #expect(try await KeyHistory.read(client, of: .keys([all[4].key])).losses == [all[4]])
                    #expect(try await KeyHistory.read(client, of: .keys([Array("never".utf8)])).losses == [])
                }
            }
        }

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
