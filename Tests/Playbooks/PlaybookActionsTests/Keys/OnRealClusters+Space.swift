import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// Compactions, which all keys of a cluster share, and a full database.
    @Suite("History and space", .startsProcesses)
    struct Space {}
}

extension OnRealClusters.Space {
    private func onFresh(
        _ release: EtcdRelease, _ body: (PlaybookSession) async throws -> Void
    ) async throws {
        var options = ClusterOptions.one
        options.etcd = release.binary
        try await withEtcdCluster(options) { cluster in try await OnRealClusters.withSession(cluster, body) }
    }

    @Test("History is forgotten once, and never from the future")
    func compacting() async throws {
        try await onFresh(.lane) { session in
            let early = try await session.run("  - {action: compact, with: {keep-revisions: 5}}\n")
            #expect(early.verdict == .done, "\(early.problems)")
            #expect(!early.steps[0].changed)
            for number in 0..<9 { try await session.client.put(PutRequest(key: "k", value: "\(number)")) }

            let first = try await session.run("  - {action: compact, with: {keep-revisions: 4}}\n")
            #expect(first.verdict == .done, "\(first.problems)")
            #expect(first.output("revision") == .integer(7))
            #expect(first.steps[0].changed)
            let again = try await session.run("  - {action: compact, with: {keep-revisions: 4}}\n")
            #expect(again.verdict == .done, "\(again.problems)")
            #expect(!again.steps[0].changed)
            let older = try await session.run("  - {action: compact, with: {revision: 3}}\n")
            #expect(older.verdict == .done, "\(older.problems)")
            #expect(!older.steps[0].changed)
            let future = try await session.run("  - {action: compact, with: {revision: 1000}}\n")
            #expect(future.verdict == .failed)

            #expect(try await session.run("  - {action: get, with: {key: k, revision: 7}}\n").verdict == .done)
            #expect(try await session.run("  - {action: get, with: {key: k, revision: 6}}\n").verdict == .failed)
            #expect(try await session.run("  - {action: get, with: {key: k, revision: 99}}\n").verdict == .failed)
        }
    }

    @Test("Fewer revisions are kept until the data fits, unless keys fill it")
    func keepingWhatFits() async throws {
        var options = ClusterOptions.one
        options.etcd = EtcdRelease.lane.binary
        options.quotaBackendBytes = 8 << 20
        try await withEtcdCluster(options) { cluster in
            try await OnRealClusters.withSession(cluster) { session in
                let value = [UInt8](repeating: 1, count: 100_000)
                let compact = "  - {action: compact, with: {keep-revisions: 1000, below: 20%}}\n"
                for _ in 0..<20 { try await session.client.put(PutRequest(key: Array("k".utf8), value: value)) }
                try await eventually("the server has committed the values, and counts their size") {
                    try await session.client.status(of: session.client.endpoints[0]).dbSizeInUse > 20 * value.count
                }
                let tenth = try await session.run(compact)
                #expect(tenth.verdict == .done, "\(tenth.problems)")
                #expect(tenth.output("revision") == .integer(12), "100 are too many, 10 fit")

                for number in 0..<20 {
                    try await session.client.put(PutRequest(key: Array("k\(number)".utf8), value: value))
                }
                let keys = try await session.run(compact)
                #expect(keys.verdict == .done && !keys.steps[0].changed, "\(keys.problems)")
            }
        }
    }

    @Test("A compaction by somebody else in between is no failure")
    func compactedMeanwhile() async throws {
        try await onFresh(.lane) { session in
            for number in 0..<9 { try await session.client.put(PutRequest(key: "k", value: "\(number)")) }
            let planned = try await session.plan("  - {action: compact, with: {revision: 5}}\n")
            #expect(planned.plan.steps[0].record.effects.count == 1)
            try await session.client.compact(CompactRequest(revision: 8))
            let record = await planned.run()
            #expect(record.verdict == .done, "\(record.problems)")
            #expect(!record.steps[0].changed)
        }
    }

    @Test(
        "Beside Kubernetes a compaction is refused unless it is told",
        arguments: ["/registry/pods/a", "compact_rev_key"])
    func kubernetes(_ key: String) async throws {
        try await onFresh(.v35) { session in
            for number in 0..<9 { try await session.client.put(PutRequest(key: key, value: "\(number)")) }
            let refused = try await session.run("  - {action: compact, with: {revision: 5}}\n")
            #expect(refused.verdict == .refused, "\(refused.problems)")
            #expect(refused.exitCode == 3)
            let told = try await session.run("  - {action: compact, with: {revision: 5, even-if-kubernetes: true}}\n")
            #expect(told.verdict == .done, "\(told.problems)")
        }
    }

    @Test("A full database is a definite failure of put and txn")
    func noSpace() async throws {
        var options = ClusterOptions.one
        options.etcd = EtcdRelease.lane.binary
        options.quotaBackendBytes = 1 << 20
        try await withEtcdCluster(options) { cluster in
            try await cluster.exhaustSpace(prefix: "fill/")
            try await OnRealClusters.withSession(cluster) { session in
                let put = try await session.run("  - {action: put, with: {key: more, value: v}}\n")
                #expect(put.verdict == .failed, "\(put.problems)")
                #expect(put.steps[0].error?.message.contains("database quota exceeded") == true)
                #expect(put.steps[0].error?.message.contains("may have been") == false, "\(put.problems)")
                let txn = try await session.run("  - {action: txn, with: {then: [{put: {key: more, value: v}}]}}\n")
                #expect(txn.verdict == .failed, "\(txn.problems)")
                let delete = try await session.run("  - {action: delete, with: {prefix: fill/}}\n")
                #expect(delete.verdict == .done, "\(delete.problems)")
            }
        }
    }

    @Test("Without space, too, a deletion comes only while the lock is held")
    func deletionBehindLostLock() async throws { try await deletionBehindLostLock(on: .lane) }

    // Before 3.5.7, a server without space refuses the transaction that compares the lock. A plain deletion follows.
    @Test("A deletion without a transaction comes only while the lock is held", .needs(.v351))
    func plainDeletionBehindLostLock() async throws { try await deletionBehindLostLock(on: .v351) }

    private func deletionBehindLostLock(on release: EtcdRelease) async throws {
        var options = ClusterOptions.one
        options.etcd = release.binary
        options.quotaBackendBytes = 1 << 20
        try await withEtcdCluster(options) { cluster in
            try await OnRealClusters.withSession(cluster) { session in
                try await session.client.put(PutRequest(key: "kept/key", value: "v"))
                var planned = try await session.plan("  - {action: delete, with: {prefix: kept/}}\n")
                planned.setting.locking.lock = RunLockOptions()
                let key = planned.setting.playbook.lock.key
                // Those servers refuse the transaction only if the file has reached the quota. A refused value that is
                // smaller than a page proves that.
                planned.setting.log = Meddler(
                    line: """
                        head -c 900000 /dev/zero | tr '\\0' x | etcdctl put fill
                        value=$(head -c 3000 /dev/zero | tr '\\0' x)
                        while etcdctl put fill "$value"; do :; done
                        etcdctl alarm list | grep -q NOSPACE
                        etcdctl del \(key)
                        """, cluster: cluster
                ).log { $0.isBeforeAChange }
                let record = await planned.run()
                #expect(record.verdict == .stopped, "\(record.problems)")
                #expect(record.error?.message.contains("the run lock was lost") == true, "\(record.problems)")
                #expect(record.outcomes(1) == [.failed], "\(record.problems)")
                #expect(try await session.client.get(GetRequest(key: "kept/key")).count == 1)
            }
        }
    }
}
