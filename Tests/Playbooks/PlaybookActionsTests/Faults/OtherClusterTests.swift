import EtcdClient
import EtcdSandbox
import Glibc
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

extension OnRealClusters {
    /// Another cluster that takes the place of the first behind the address that the run has.
    @Suite("Another cluster behind the same address", .cluster(.one, on: [.lane, .v35]), .serialized)
    struct OtherCluster {
        @Test(
            "Neither is anything read for the run from another cluster, nor anything changed in it",
            arguments: [
                "put\n  with: {key: moved/key, value: ours}",
                "put\n  with: {key: moved/there, value: ours, always: true}",
                "txn\n  with: {then: [{put: {key: moved/key, value: ours}}]}",
                "delete\n  with: {prefix: moved/}",
                "get\n  with: {key: moved/there}",
                "compact\n  with: {keep-revisions: 1}",
                "lease-grant\n  with: {ttl: 1h}",
                "user-add\n  with: {user: moved, no-password: true}",
                "defragment\n  with: {allow-downtime: true, allow-risky-release: true}",
                "snapshot\n  with: {to: FOLDER/moved.db}",
                // With a retry, a check reads the cluster again in the run.
                "status\n  retry: {attempts: 2, on: [failed]}",
                "check-health\n  retry: {attempts: 2, on: [failed]}",
                "check-hash\n  retry: {attempts: 2, on: [failed]}",
                "alarm-disarm",
                "wait-for\n  with: {until: cluster.healthy}",
                "export\n  with: {prefix: moved/, to: FOLDER/moved.json}",
            ])
        func moved(action: String) async throws {
            let folder = try TemporaryFolder(prefix: "moved")
            let first = try TestCluster.of(.lane)
            let second = try TestCluster.of(.v35)
            let proxy = try FaultProxy(to: first.endpoints[0])
            defer { proxy.stop() }
            for cluster in [first, second] {
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    for value in ["a", "b", "c"] { try await client.put(PutRequest(key: "moved/there", value: value)) }
                }
            }
            let before = try await withEtcdClient(second.clientConfiguration) { try await State($0) }
            let steps = "- action: " + action.replacing("FOLDER", with: folder.path)
            var configuration = first.clientConfiguration
            configuration.endpoints = [proxy.url]
            let record = try await withEtcdClient(configuration) { client in
                var planned = try await PlaybookSession(client: client).plan(steps)
                #expect(planned.plan.blocker == nil, "\(planned.record.problems)")
                planned.setting.locking.lock = RunLockOptions()
                // What one case holds on the first cluster, it cannot give back on the second.
                planned.setting.playbook.lock.prefix = Literal("\(folder.path)/")
                planned.setting.log = RunLog { event in
                    if case .stepStarted = event { proxy.lead(to: second) }
                }
                return await planned.run()
            }
            // Writes of keys are sent with the lock as their condition; of it the other cluster knows nothing.
            #expect([.refused, .stopped].contains(record.verdict), "\(record.problems)")
            #expect(record.steps.allSatisfy { !$0.changed })
            let words = ["now belong to cluster", "the run lock was lost"]
            #expect(words.contains { record.error?.message.contains($0) == true }, "\(record.problems)")
            let after = try await withEtcdClient(second.clientConfiguration) { try await State($0) }
            #expect(after == before)
        }

        @Test("The checks that begin a run without changes report the cluster of the plan")
        func leadingChecks() async throws {
            let first = try TestCluster.of(.lane)
            let second = try TestCluster.of(.v35)
            let proxy = try FaultProxy(to: first.endpoints[0])
            defer { proxy.stop() }
            var configuration = first.clientConfiguration
            configuration.endpoints = [proxy.url]
            let (id, record) = try await withEtcdClient(configuration) { client in
                let id = String(try await client.memberList().header.memberID, radix: 16)
                var planned = try await PlaybookSession(client: client)
                    .plan("- action: status\n- action: check-health\n- action: check-hash")
                planned.setting.log = RunLog { event in
                    if case .stepStarted = event { proxy.lead(to: second) }
                }
                return (id, await planned.run())
            }
            #expect(record.verdict == .done && record.steps.count == 3, "\(record.problems)")
            for step in record.steps { #expect("\(step.outputs)".contains(id), "\(step.outputs)") }
        }

        @Test("A write that a copy of the cluster has taken is told, and resuming makes it where it was meant")
        func copy() async throws {
            let first = try TestCluster.of(.v35)
            let second = try TestCluster.of(.lane)
            let proxy = try FaultProxy(to: first.endpoints[0])
            defer { proxy.stop() }
            let steps = "- action: put\n  with: {key: copied/key, value: ours, always: true}"
            var configuration = first.clientConfiguration
            configuration.endpoints = [proxy.url]
            let journal = CopyingJournal(lockKey: "copied/lock", from: first, to: second, proxy)
            try await withEtcdClient(second.clientConfiguration) { client in
                let ahead = try await client.get(GetRequest(key: "copied/key")).header.revision
                try await withEtcdClient(first.clientConfiguration) { client in
                    while try await client.put(PutRequest(key: "copied/filler", value: "")).header.revision <= ahead {}
                }
            }
            func run(_ history: ParsedJournal?) async throws -> RunRecord {
                try await withEtcdClient(configuration) { client in
                    var planned = try await PlaybookSession(client: client).plan(steps)
                    planned.setting.locking.lock = RunLockOptions()
                    planned.setting.playbook.lock.prefix = Literal("copied/")
                    planned.setting.journal = history == nil ? journal : journal.lines
                    planned.setting.history = history
                    return history == nil ? await planned.run() : await Runner.resume(planned.setting)
                }
            }
            let record = try await run(nil)
            #expect(record.verdict == .unknown, "\(record.problems)")
            let made = try await second.id
            let meant = try await first.id
            for words in ["cluster \(made)", "meant for cluster \(meant)"] {
                #expect(record.error?.message.contains(words) == true, "\(words) in \(record.problems)")
            }
            #expect(try await second.versions("copied/key") == [1])
            #expect(try await first.versions("copied/key") == [])

            try proxy.redirect(to: first.endpoints[0])
            let resumed = try await run(ParsedJournal(try journal.lines.records))
            #expect(resumed.verdict == .done, "\(resumed.problems)")
            #expect(try await second.versions("copied/key") == [1])
            #expect(try await first.versions("copied/key") == [1])
        }

        /// What a cluster has that a step could change.
        private struct State: Equatable {
            var revision: Int64
            var leases: Int
            var users: [String]

            init(_ client: EtcdClient) async throws {
                revision = try await client.get(GetRequest(key: "moved/there")).header.revision
                leases = try await client.leases().leases.count
                users = try await client.userList().users
            }
        }
    }
}

/// A journal behind whose first intent the address of a cluster leads to another that has the run's lock too, with the
/// same revision and lease, as one has that was restored from a snapshot of the first.
private final class CopyingJournal: Journal {
    let lines = DyingJournal()
    private let lockKey: String
    private let first: EtcdCluster
    private let second: EtcdCluster
    private let proxy: FaultProxy

    init(lockKey: String, from first: EtcdCluster, to second: EtcdCluster, _ proxy: FaultProxy) {
        self.lockKey = lockKey
        self.first = first
        self.second = second
        self.proxy = proxy
    }

    func write(_ record: JournalRecord, durably: Bool) async throws(FileProblem) {
        try await lines.write(record, durably: durably)
        guard record.isIntent else { return }
        do { try await copy() } catch { throw FileProblem("journal", "cannot copy the lock: \(error)") }
        proxy.lead(to: second)
    }

    func append(_ record: JournalRecord) { lines.append(record) }

    private func copy() async throws {
        let lock = try await withEtcdClient(first.clientConfiguration) { client in
            try #require(try await client.get(GetRequest(key: self.lockKey)).keyValues.first)
        }
        try await withEtcdClient(second.clientConfiguration) { client in
            var revision = try await client.get(GetRequest(key: self.lockKey)).header.revision
            while revision < lock.createRevision - 1 {
                revision = try await client.put(PutRequest(key: "copied/filler", value: "")).header.revision
            }
            _ = try await client.leaseGrant(ttl: .seconds(3600), id: lock.lease)
            let put = PutRequest(key: lock.key, value: lock.value, lease: lock.lease)
            let copy = try await client.put(put).header.revision
            #expect(copy == lock.createRevision)
        }
    }
}

extension EtcdCluster {
    /// In hexadecimal.
    fileprivate var id: String {
        get async throws {
            try await withEtcdClient(clientConfiguration) { client in
                String(try await client.get(GetRequest(key: "none")).header.clusterID, radix: 16)
            }
        }
    }

    /// How often a key was written, if it is there.
    fileprivate func versions(_ key: String) async throws -> [Int64] {
        try await withEtcdClient(clientConfiguration) { client in
            try await client.get(GetRequest(key: key)).keyValues.map(\.version)
        }
    }
}

extension FaultProxy {
    /// Leads to another cluster, over new connections alone by the time this returns.
    fileprivate func lead(to cluster: EtcdCluster) {
        let before = traffic.cuts
        do { try redirect(to: cluster.endpoints[0]) } catch { Issue.record(error) }
        let end = ContinuousClock.now + .seconds(10)
        while traffic.cuts == before, ContinuousClock.now < end { usleep(1_000) }
    }
}
