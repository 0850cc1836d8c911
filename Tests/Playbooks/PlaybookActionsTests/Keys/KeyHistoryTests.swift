import ClusterBackup
import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("The history of a cluster", .cluster(.one))
    struct Histories {
        @Test("Of a long history, a range has the losses that all keys show for it")
        func long() async throws {
            try await TestCluster.alone(.lane) { _ in
                try await OnRealClusters.onCluster(of: .lane) { session in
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
                    let all = try await OwnHistory(client, of: .prefix([])).read().losses.filter {
                        $0.key.starts(with: "long/".utf8)
                    }
                    #expect(all.count == 5)
                    #expect(try await OwnHistory(client, of: .prefix(Array("long/".utf8))).read().losses == all)
                    #expect(try await OwnHistory(client, of: .keys([all[4].key])).read().losses == [all[4]])
                    #expect(try await OwnHistory(client, of: .keys([Array("never".utf8)])).read().losses == [])
                }
            }
        }

        @Test("Looking up keys, and reading a snapshot, find the losses that a watch shows", arguments: UInt64(1)...6)
        func gentle(seed: UInt64) async throws {
            try await TestCluster.alone(.lane) { _ in
                try await OnRealClusters.onCluster(of: .lane) { session in
                    var random = SeededGenerator(seed: seed)
                    let client = session.client
                    let keys = (0..<8).map { Array("gentle/\(seed)/\($0)".utf8) }
                    let compaction = Int.random(in: 0..<120, using: &random)
                    for round in 0..<60 {
                        let key = keys[Int.random(in: 0..<7, using: &random)]
                        let revision = try await client.put(PutRequest(key: key, value: [UInt8(round)])).header.revision
                        if round % 3 == 0 { try await client.put(PutRequest(key: key, value: [UInt8(round)])) }
                        if Bool.random(using: &random) { try await client.delete(DeleteRequest(.key(key))) }
                        if round == compaction { try await client.compact(CompactRequest(revision: revision)) }
                        let others = Int.random(in: 0..<90, using: &random)
                        try await withThrowingDiscardingTaskGroup { group in
                            for _ in 0..<others {
                                group.addTask { try await client.put(PutRequest(key: "other", value: "x")) }
                            }
                        }
                    }
                    func losses(_ selection: KeySelection, watching revisions: Int64) async throws -> [KeyHistory.Loss]
                    {
                        var history = OwnHistory(client, of: selection)
                        history.shortHistory = revisions
                        return try await history.read().losses
                    }
                    let watched = try await losses(.keys(keys), watching: .max)
                    #expect(!watched.isEmpty)
                    #expect(try await losses(.keys(keys), watching: 0) == watched)
                    #expect(try await losses(.prefix(Array("gentle/\(seed)/".utf8)), watching: 0) == watched)
                }
            }
        }

        @Test("Over the JSON gateway, which reports no progress, the search of a range still ends")
        func gateway() async throws {
            try await withEtcdCluster(ClusterOptions(members: 1, etcd: EtcdRelease.v35.binary)) { cluster in
                var configuration = cluster.clientConfiguration
                configuration.wireFormat = .jsonGateway
                try await withEtcdClient(configuration) { client in
                    try await client.put("far/a", "1")
                    try await client.delete(DeleteRequest(key: "far/a"))
                    for _ in 0..<20 { try await client.put("other", "1") }
                    var history = OwnHistory(client, of: .prefix(Array("far/".utf8)))
                    history.shortHistory = 10
                    history.timeout = .seconds(1)
                    history.readsSnapshots = false
                    #expect(try await history.read().losses.map(\.revision) == [3])
                }
            }
        }

        @Test("It is read back to the last compaction")
        func read() async throws {
            try await TestCluster.alone(.lane) { _ in
                try await OnRealClusters.onCluster(of: .lane) { session in
                    let client = session.client
                    for key in ["past/a", "past/b", "past/c"] { try await client.put(PutRequest(key: key, value: key)) }
                    try await client.delete(DeleteRequest(key: "past/a"))
                    let whole = try await OwnHistory(client, of: .prefix(Array("past/".utf8))).read()
                    #expect(whole.losses.map(\.key) == [Array("past/a".utf8)])
                    let compacted = try await client.put(PutRequest(key: "past/b", value: "x")).header.revision
                    try await client.compact(CompactRequest(revision: compacted))
                    let nothing = try await OwnHistory(client, of: .prefix([])).read()
                    #expect(nothing.losses.isEmpty && nothing.first == compacted + 1)
                    try await client.delete(DeleteRequest(.prefix("past/")))
                    let later = try await OwnHistory(client, of: .prefix([])).read()
                    #expect(later.losses.map(\.key) == ["past/b", "past/c"].map { Array($0.utf8) })
                    let latest = try await OwnHistory(client, of: .prefix([])).read(most: 1)
                    #expect(latest.losses == later.losses)
                }
            }
        }
    }
}
