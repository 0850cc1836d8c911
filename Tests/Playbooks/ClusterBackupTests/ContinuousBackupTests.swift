import BackupStorage
import ClusterBackup
import EtcdClient
import EtcdSandbox
import EtcdSnapshot
import Foundation
import Synchronization
import SystemTools
import TestSupport
import Testing

@Suite("Followed clusters", .startsProcesses)
struct ContinuousBackupTests {
    @Test("Every revision can be restored, with the hash that the cluster had")
    func hashes() async throws {
        try await Self.following(Self.members(1, .lane)) { cluster, client, trial in
            var hashes: [Int64: UInt32] = [:]
            var random = SeededGenerator(seed: 7)
            let lease = try await client.leaseGrant(ttl: 600).id
            for round in 0..<60 {
                let revision = try await Self.change(client, lease, round, &random)
                guard round % 10 == 9 else { continue }
                // The restored data has no history, so the hash is that after a compaction. Etcd 3.4 has none for the
                // compacted revision itself.
                try await client.compact(CompactRequest(revision: revision, physical: true))
                let next = try await client.put(PutRequest(key: "new \(round)", value: "")).header.revision
                let endpoint = try EtcdEndpoint(cluster.members[0].clientURL)
                hashes[next] = try await client.hashKV(of: endpoint, revision: next).hash
            }
            let last = try #require(hashes.keys.max())
            try await trial.waitUntilStored(last)
            for (revision, hash) in hashes {
                let database = try await trial.database(.revision(revision))
                let found = try database.verify()
                #expect(found.digest != .bad && found.digest != .absent)
                #expect(found.summary.revision == revision)
                #expect(try database.hashKV() == hash, "revision \(revision)")
                #expect(try database.leases().map(\.id).contains(lease))
            }
        }
    }

    @Test("After a restart, the follower continues its history; another cluster begins a new one")
    func restarts() async throws {
        try await withEtcdCluster(Self.members(1, .v35)) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let trial = try ContinuousBackupTrial()
                defer { trial.folder.remove() }
                var revisions: [Int64] = []
                for round in 0..<2 {
                    try await trial.running(client) {
                        revisions.append(try await client.put(PutRequest(key: "k", value: "\(round)")).header.revision)
                        try await trial.waitUntilStored(revisions[round])
                    }
                    // Written while no follower runs.
                    revisions.append(try await client.put(PutRequest(key: "k", value: "away")).header.revision)
                }
                let store = try #require(try await trial.store())
                #expect(store.histories.count == 1)
                #expect(store.histories.first?.spans.count == 1)
                #expect(try await trial.value(of: "k", .revision(revisions[1])) == "away")
                #expect(try await trial.value(of: "k", .newest) == "1")
            }
            try await withEtcdCluster(Self.members(1, .v35)) { other in
                try await withEtcdClient(other.clientConfiguration) { client in
                    let trial = try ContinuousBackupTrial()
                    defer { trial.folder.remove() }
                    try await withEtcdClient(cluster.clientConfiguration) { first in
                        try await trial.running(first) { try await trial.waitUntilStored(0) }
                    }
                    try await trial.running(client) {
                        let revision = try await client.put(PutRequest(key: "k", value: "other")).header.revision
                        try await eventually("the new history is stored") {
                            let histories = try await trial.store()?.histories
                            return histories?.count == 2
                                && histories?.last?.spans.last?.revisions.upperBound == revision
                        }
                    }
                    #expect(trial.news.contains { $0.contains("a new history begins") })
                    await #expect(throws: BackupProblem.self) { try await trial.value(of: "k", .newest) }
                    let history = try #require(try await trial.store()?.histories.last)
                    #expect(try await trial.value(of: "k", .newest, in: history.address) == "other")
                }
            }
        }
    }

    @Test("A cluster with the same id, but other changes at the known revision, begins a new history")
    func otherPast() async throws {
        try await Self.followingTwice { _, trial in
            // As if the cluster had been restored, and had reached the same revision again.
            try trial.changeState { state in
                state.replacing(/"digest":"[0-9a-f]+"/, with: "\"digest\":\"\(String(repeating: "0", count: 64))\"")
            }
        } then: { client, trial, _ in
            let revision = try await client.put(PutRequest(key: "k", value: "new")).header.revision
            try await eventually("the new history is stored") {
                let histories = try await trial.store()?.histories
                return histories?.count == 2 && histories?.last?.spans.last?.revisions.upperBound == revision
            }
            #expect(trial.news.contains { $0.contains("changes at revision") })
        }
    }

    @Test("Revisions that were compacted while no follower ran are shown as a gap, and a new snapshot follows")
    func gap() async throws {
        try await Self.followingTwice { client, trial -> Int64 in
            let lost = try await client.put(PutRequest(key: "k", value: "lost")).header.revision
            let kept = try await client.put(PutRequest(key: "k", value: "kept")).header.revision
            try await client.compact(CompactRequest(revision: kept, physical: true))
            return lost
        } then: { client, trial, lost in
            let revision = try await client.put(PutRequest(key: "k", value: "new")).header.revision
            try await eventually("a new snapshot is stored") {
                try await trial.store()?.histories.last?.spans.last?.revisions.upperBound == revision
            }
            #expect(try await trial.store()?.histories.last?.spans.count == 2)
            let problem = await #expect(throws: BackupProblem.self) { try await trial.database(.revision(lost)) }
            #expect(problem?.message.contains("revision \(lost) is not stored") == true)
        }
    }

    @Test("A segment that is missing is a gap, and a damaged one is named")
    func damage() async throws {
        try await Self.following(Self.members(1, .v35)) { _, client, trial in
            var revisions: [Int64] = []
            for number in 0..<3 {
                revisions.append(try await client.put(PutRequest(key: "k", value: "\(number)")).header.revision)
                try await trial.waitUntilStored(revisions[number])
            }
            let segments = try #require(try await trial.store()).histories[0].segments
            let middle = try #require(segments.first { $0.first <= revisions[1] && revisions[1] <= $0.last })
            guard case .file(let path) = middle.address else { return }
            try trial.damage(path)
            let last = Moment.revision(revisions[2])
            let problem = await #expect(throws: BackupProblem.self) { try await trial.database(last) }
            #expect(problem?.kind == .damaged)
            #expect(problem?.message.contains(path) == true)
            try await trial.stores.delete(middle.address)
            await #expect(throws: BackupProblem.self) { try await trial.database(last) }
        }
    }

    @Test("The follower continues without a gap if its member is killed")
    func killedMember() async throws {
        try await Self.following(Self.members(3, .lane)) { cluster, client, trial in
            var last: Int64 = 0
            for round in 0..<3 {
                last = try await client.put(PutRequest(key: "k", value: "\(round)")).header.revision
                try await trial.waitUntilStored(last)
                await cluster.members[round].kill()
                try await eventually("the others accept a write") {
                    let put = try? await client.put(PutRequest(key: "k", value: "without \(round)"))
                    last = put?.header.revision ?? last
                    return put != nil
                }
                try await trial.waitUntilStored(last)
                try await cluster.members[round].start()
                try await cluster.waitUntilHealthy()
            }
            #expect(try await trial.store()?.histories.map(\.spans.count) == [1])
            #expect(try await trial.value(of: "k", .revision(last)) == "without 2")
        }
    }

    @Test("If all members are killed at once, what they had confirmed can be restored")
    func allKilled() async throws {
        try await Self.following(Self.members(3, .v35)) { cluster, client, trial in
            var last: Int64 = 0
            for number in 0..<50 {
                last = try await client.put(PutRequest(key: "k", value: "\(number)")).header.revision
            }
            // The `follow` process is milliseconds behind.
            try await Task.sleep(for: .milliseconds(500))
            for member in cluster.members { await member.kill() }
            try await trial.waitUntilStored(last)
            #expect(try await trial.value(of: "k", .newest) == "49")
        }
    }

    // MARK: Helpers

    private static func members(_ count: Int, _ release: EtcdRelease) -> ClusterOptions {
        ClusterOptions(members: count, etcd: release.binary, unsafeNoFsync: true).steady
    }

    private static func following(
        _ options: ClusterOptions, _ body: (EtcdCluster, EtcdClient, ContinuousBackupTrial) async throws -> Void
    ) async throws {
        try await withEtcdCluster(options) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let trial = try ContinuousBackupTrial()
                defer { trial.folder.remove() }
                try await trial.running(client) { try await body(cluster, client, trial) }
            }
        }
    }

    private static func followingTwice<Value>(
        between: (EtcdClient, ContinuousBackupTrial) async throws -> Value,
        then: (EtcdClient, ContinuousBackupTrial, Value) async throws -> Void
    ) async throws {
        try await withEtcdCluster(Self.members(1, .v35)) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let trial = try ContinuousBackupTrial()
                defer { trial.folder.remove() }
                try await trial.running(client) {
                    let first = try await client.put(PutRequest(key: "k", value: "first")).header.revision
                    try await trial.waitUntilStored(first)
                }
                let value = try await between(client, trial)
                try await trial.running(client) { try await then(client, trial, value) }
            }
        }
    }

    /// Writes, deletes a range, or does both in one transaction. Returns the revision.
    private static func change(
        _ client: EtcdClient, _ lease: Int64, _ round: Int, _ random: inout SeededGenerator
    ) async throws -> Int64 {
        let key = "k\(Int.random(in: 0..<12, using: &random))"
        switch round % 4 {
        case 0:
            var put = PutRequest(key: key, value: "")
            put.lease = lease
            return try await client.put(put).header.revision
        case 1:
            let puts = (0..<5).map { number in Txn.Operation.put(PutRequest(key: "t\(number)", value: "\(round)")) }
            return try await client.txn(Txn(then: puts + [.delete(DeleteRequest(key: key))])).header.revision
        case 2 where round % 3 == 0: return try await client.delete(DeleteRequest(.prefix("t"))).header.revision
        default: return try await client.put(PutRequest(key: key, value: "\(round)")).header.revision
        }
    }
}

/// A `follow` process with a place of its own.
struct ContinuousBackupTrial: Sendable {
    let folder: TemporaryFolder
    let stores = BackupStores(environment: [:])
    private let reports = Reports()

    private final class Reports: Sendable { let lines = Mutex<[String]>([]) }

    init() throws {
        folder = try TemporaryFolder()
    }

    /// What it has reported.
    var news: [String] { reports.lines.withLock { $0 } }

    private var address: BackupAddress { .file(folder.file("place")) }

    /// Follows while `body` runs.
    func running(_ client: EtcdClient, _ body: () async throws -> Void) async throws {
        var settings = ContinuousBackup.Settings()
        settings.interval = .milliseconds(100)
        settings.encoding.compresses = true
        let state = try await ContinuousBackupFolder.open(below: folder.file("state"), for: address, stores)
        let continuousBackup = ContinuousBackup(try await LiveCluster(client), to: address, stores, state, settings) {
            [reports] text, _ in
            reports.lines.withLock { $0.append(text) }
        }
        let task = Task { try await continuousBackup.run() }
        do {
            try await waitUntilStored(0)
            try await body()
        } catch {
            task.cancel()
            _ = await task.result
            throw error
        }
        task.cancel()
        try await task.value
    }

    func store() async throws -> ContinuousBackupStore? { try await ContinuousBackupStore(address, stores) }

    /// Waits until a revision can be restored.
    func waitUntilStored(_ revision: Int64) async throws {
        try await eventually("revision \(revision) is stored") {
            let spans = try await store()?.histories.last?.spans ?? []
            return spans.contains { $0.revisions.upperBound >= revision }
        }
    }

    func database(_ moment: Moment, in history: BackupAddress? = nil) async throws -> EtcdDatabase {
        try await OpenedBackup.open(BackupSource("\(history ?? address)", at: moment, BackupReader(stores))).read { $0 }
    }

    func value(of key: String, _ moment: Moment, in history: BackupAddress? = nil) async throws -> String? {
        var value: String?
        try await database(moment, in: history).forEachKey(prefix: Array(key.utf8)) { pair in
            value = String(decoding: pair.value, as: UTF8.self)
        }
        return value
    }

    /// Changes what the `follow` process has stored about itself.
    func changeState(_ change: (String) -> String) throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.file("state"))
        let path = folder.file("state/\(try #require(names.first))/state.json")
        let text = change(String(decoding: try readBytes(path), as: UTF8.self))
        try writeFile(path, Array(text.utf8))
    }

    /// Changes a byte in the middle of a file.
    func damage(_ path: String) throws {
        var bytes = try readBytes(path)
        bytes[bytes.count / 2] ^= 0xFF
        try writeFile(path, bytes)
    }
}
