import BackupStorage
import ClusterBackup
import EtcdClient
import EtcdSnapshot
import PlaybookRecord
import Synchronization
import TestSupport
import Testing

/// Followers whose place is slow, away or full. The judge is the list of dictionaries that the cluster has had.
@Suite("Files that wait", .startsProcesses)
struct WaitingFilesTests {
    @Test("A kill after any write loses nothing, while files are merged and sent in batches")
    func kills() async throws {
        let empty = try await SimulatedHistoryTests.emptyDatabase()
        var kills = 0
        var merged = 0
        let seeds = Repetitions.first(6, of: UInt64(0)..<30)
        for seed in seeds {
            let world = KilledWorld(seed: seed, empty)
            try await world.live()
            kills = kills + world.kills
            merged = merged + world.merged
        }
        #expect(min(kills, merged) >= 100 * seeds.count / 30, "\(kills) kills, \(merged) merged files")
    }

    @Test("The changes of an outage are one file, and the follower says that it is behind")
    func outage() async throws {
        let cluster = SimulatedCluster(try await SimulatedHistoryTests.emptyDatabase())
        let store = MemoryStore()
        let continuousBackup = SimulatedContinuousBackup(
            "a", days: nil, cluster, BackupStores { $0 == "place" ? store : MemoryStore() })
        var random = SeededGenerator(seed: 1)
        func work(_ intervals: Int) async {
            for _ in 0..<intervals {
                cluster.change(&random)
                cluster.pass(milliseconds: 5000)
                await continuousBackup.work()
            }
        }
        await continuousBackup.start()
        await work(20)
        #expect(continuousBackup.problems.isEmpty)
        let before = store.names.count
        store.isAway = true
        await work(20)
        #expect(continuousBackup.problems.count { $0.contains("is behind") } == 1, "\(continuousBackup.reports)")
        store.isAway = false
        await work(1)
        #expect(store.names.count == before + 1)
        await work(1)
        #expect(continuousBackup.reports.last?.text.hasSuffix("has caught up") == true, "\(continuousBackup.reports)")
    }

    @Test("The newest moment is compared with the snapshot of a day before")
    func previous() async throws {
        let cluster = SimulatedCluster(try await SimulatedHistoryTests.emptyDatabase())
        let store = MemoryStore()
        let stores = BackupStores { $0 == "place" ? store : MemoryStore() }
        let continuousBackup = SimulatedContinuousBackup("a", days: nil, cluster, stores)
        var random = SeededGenerator(seed: 1)
        await continuousBackup.start()
        for _ in 0..<3 {
            cluster.pass(milliseconds: 25 * 3_600_000)
            for _ in 0..<3 {
                cluster.change(&random)
                await continuousBackup.work()
            }
        }
        let backup = try await OpenedBackup.open(
            BackupSource("\(SimulatedContinuousBackup.store)", BackupReader(stores)))
        #expect(backup.choice?.earlier == ["s3://place/" + store.names.filter { $0.hasSuffix(".db") }[1]])
    }

    @Test("Retention frees a full place, also if the follower has lost its base", arguments: [false, true])
    func full(hasGap: Bool) async throws {
        let cluster = SimulatedCluster(try await SimulatedHistoryTests.emptyDatabase())
        let store = MemoryStore()
        let stores = BackupStores { $0 == "place" ? store : MemoryStore() }
        let before = SimulatedContinuousBackup("a", days: nil, cluster, stores)
        var random = SeededGenerator(seed: 1)
        await before.start()
        for _ in 0..<7 {
            cluster.change(&random)
            for _ in 0..<3 { await before.work() }
            cluster.pass(milliseconds: 25 * 3_600_000)
        }
        await before.stop()
        let old = Set(store.names.filter { $0.hasSuffix(".db") })
        store.leaveRoom(2000)
        for _ in 0..<3 { cluster.change(&random) }
        if hasGap { cluster.compact(to: cluster.value.life.revision) }
        let after = SimulatedContinuousBackup("a", days: 1, cluster, stores)
        await after.start()
        for _ in 0..<3 { await after.work(tends: false) }
        for _ in 0..<2 { await after.continuousBackup?.tend() }
        let now = Set(store.names.filter { $0.hasSuffix(".db") })
        #expect(now.subtracting(old).count == 1 && now.count < old.count, "\(after.reports)")
        #expect(old.max().map(now.contains) == true)
    }
}

private final class KilledWorld {
    /// What is left if the `follow` process is killed after a number of writes.
    private final class Remains: Sendable {
        let state = Mutex<(writes: Int, files: [[String: [UInt8]]]?, promise: Timestamp?)>((0, nil, nil))
    }

    private var random: SeededGenerator
    private let seed: UInt64
    private let cluster: SimulatedCluster
    private let store = MemoryStore()
    private let host = MemoryStore(hasPaths: true)
    private let reader: BackupReader
    private let continuousBackup: SimulatedContinuousBackup
    private(set) var kills = 0
    private(set) var merged = 0

    init(seed: UInt64, _ empty: EtcdDatabase) {
        self.seed = seed
        random = SeededGenerator(seed: seed)
        cluster = SimulatedCluster(empty)
        let target: any BackupStore = seed % 2 == 0 ? store : BatchedStore(files: store, host: host)
        reader = BackupReader(BackupStores { [host] in $0 == "place" ? target : host })
        continuousBackup = SimulatedContinuousBackup("a", days: nil, cluster, reader.stores)
    }

    func live() async throws {
        await continuousBackup.start()
        for _ in 0..<3 { await continuousBackup.work() }
        for _ in 0..<40 {
            for _ in 0..<random.number(0...2) { cluster.change(&random) }
            cluster.pass(milliseconds: random.once(in: 15) ? 400_000 : random.number(200...3000))
            store.isAway = random.once(in: 4)
            let waiting = Set(host.names)
            let isUploading = random.once(in: 3)
            if random.once(in: 3) {
                try await work(killedAfter: random.number(1...(isUploading ? 6 : 3)), uploads: isUploading)
            } else {
                await continuousBackup.work(receives: random.once(in: 5) ? 1 : .max, tends: isUploading)
                if !isUploading { merged += waiting.subtracting(host.names).count }
            }
        }
        store.isAway = false
        for _ in 0..<3 { await continuousBackup.work() }
        #expect(host.names.allSatisfy { !$0.hasSuffix(".seg") }, "seed \(seed)")
        #expect(store.names.count { $0.hasSuffix(".db") } == 1, "seed \(seed): a snapshot could hide a loss")
        for revision in 1...cluster.value.life.revision { try await expectStored(revision) }
        for past in cluster.value.past.dropFirst().shuffled(using: &random).prefix(5) {
            let time = past.since.adding(.milliseconds(random.number(0...1500)))
            guard let found = try? await restore(.time(time)) else { continue }
            let earliest = found.isDoubted ? Timestamp(milliseconds: 0) : time.adding(.seconds(-2))
            #expect(cluster.states(in: earliest...time).contains(found.keys), "seed \(seed), \(time)")
        }
    }

    /// The `follow` process finishes its work, and then both places are set back to what they had after that write.
    private func work(killedAfter writes: Int, uploads: Bool) async throws {
        let remains = Remains()
        let note: @Sendable () -> Void = { [store, host, running = continuousBackup.continuousBackup] in
            remains.state.withLock { state in
                state.writes += 1
                guard state.writes == writes else { return }
                state.files = [store.content, host.content]
                state.promise = running?.status.restorableUntil
            }
        }
        for files in [store, host] { files.afterEachWrite(note) }
        await continuousBackup.work(tends: uploads)
        for files in [store, host] { files.afterEachWrite {} }
        guard case (_, let files?, let promise) = remains.state.withLock({ $0 }) else { return }
        continuousBackup.kill()
        store.content = files[0]
        host.content = files[1]
        store.isAway = false
        kills += 1
        // The host can be lost, too.
        if let promise, let past = cluster.value.past.last(where: { $0.since < promise }) {
            try await expectStored(past.revision)
        }
        await continuousBackup.start()
    }

    private func expectStored(_ revision: Int64) async throws {
        let keys = try? await restore(.revision(revision)).keys
        #expect(keys == cluster.value.life.revisions[Int(revision)].keys, "seed \(seed), revision \(revision)")
    }

    private func restore(_ moment: Moment) async throws -> (keys: SimulatedCluster.Keys, isDoubted: Bool) {
        let followed = try #require(try await ContinuousBackupStore(SimulatedContinuousBackup.store, reader.stores))
        let found = try await reader.restore(try await MomentSearch(followed, reader, now: cluster.now).find(moment))
        return (try SimulatedCluster.keys(in: found.file), !found.moment.doubts.isEmpty)
    }
}
