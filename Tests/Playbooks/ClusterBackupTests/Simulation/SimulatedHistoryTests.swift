import BackupStorage
import ClusterBackup
import EtcdClient
import EtcdSandbox
import EtcdSnapshot
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// Weeks of followers that stop, lag and lose files, of compactions and of restores. The judge is the list of dictionaries
/// that the cluster has had.
@Suite("Simulated histories", .startsProcesses)
struct SimulatedHistoryTests {
    @Test("A restore has the state that it names, and what a follower promises can be restored")
    func some() async throws { try await Self.judge(0..<UInt64(Repetitions.first(15, of: 0..<40).count)) }

    @Test("The same for thousands", arguments: 0..<4)
    func atLength(part: UInt64) async throws { try await Self.judge((40 + part * 500)..<(540 + part * 500)) }

    @Test("With keys that may only write, the follower still takes its daily snapshots")
    func onlyWriting() async throws {
        let cluster = SimulatedCluster(try await Self.emptyDatabase())
        let store = MemoryStore()
        store.denyReading()
        let continuousBackup = SimulatedContinuousBackup(
            "a", days: nil, cluster, BackupStores { $0 == "place" ? store : MemoryStore() })
        var random = SeededGenerator(seed: 1)
        await continuousBackup.start()
        for _ in 0..<3 {
            cluster.change(&random)
            for _ in 0..<3 { await continuousBackup.work() }
            cluster.pass(milliseconds: 25 * 3_600_000)
        }
        #expect(store.names.count { !$0.hasSuffix(".seg") } == 3, "\(store.names)")
    }

    @Test("A follower that may not read promises nothing on the files of an earlier process")
    func unseenFiles() async throws {
        let cluster = SimulatedCluster(try await Self.emptyDatabase())
        let store = MemoryStore()
        let continuousBackup = SimulatedContinuousBackup(
            "a", days: nil, cluster, BackupStores { [host = MemoryStore()] in $0 == "place" ? store : host })
        await continuousBackup.start()
        for _ in 0..<3 { await continuousBackup.work() }
        await continuousBackup.stop()
        for name in store.names { store[name] = nil }
        store.denyReading()
        cluster.pass(milliseconds: 60_000)
        await continuousBackup.start()
        for _ in 0..<3 { await continuousBackup.work() }
        #expect(continuousBackup.continuousBackup?.status.restorableUntil != nil)
        #expect(store.names.count { !$0.hasSuffix(".seg") } == 1, "\(store.names)")
    }

    static func emptyDatabase() async throws -> EtcdDatabase {
        let bytes: [UInt8] = try await withEtcdCluster(ClusterOptions(members: 1, etcd: EtcdRelease.v35.binary)) {
            cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                try await client.snapshot { try await $0.reduce(into: []) { $0 += $1.bytes } }
            }
        }
        let file = try UnnamedFile()
        try await file.write(bytes)
        return try withExtendedLifetime(file) { try EtcdDatabase(path: file.path) }
    }

    private static func judge(_ seeds: Range<UInt64>) async throws {
        let empty = try await emptyDatabase()
        var counts: [String: Int] = [:]
        for seed in seeds {
            let world = SimulatedWorld(seed: seed, empty)
            try await world.live()
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        for outcome in ["restored", "doubted", "refused", "promised", "thinned"] {
            #expect(counts[outcome, default: 0] >= seeds.count / 10, "\(counts)")
        }
    }
}

private final class SimulatedWorld {
    private var random: SeededGenerator
    private let seed: UInt64
    private let cluster: SimulatedCluster
    private let store = MemoryStore()
    private let reader: BackupReader
    private var followers: [SimulatedContinuousBackup] = []
    /// Whether files may be lost, and whether the cluster may be restored.
    private let may: (harm: Bool, restore: Bool)
    private var seen: Set<String> = []
    private(set) var counts: [String: Int] = [:]

    init(seed: UInt64, _ empty: EtcdDatabase) {
        self.seed = seed
        random = SeededGenerator(seed: seed)
        cluster = SimulatedCluster(empty)
        reader = BackupReader(BackupStores { [store] in $0 == "place" ? store : MemoryStore() })
        may = (random.once(in: 3), random.once(in: 3))
        for name in ["a", "b"].prefix(random.number(1...2)) {
            followers.append(
                SimulatedContinuousBackup(name, days: random.pick([nil, 1, 7], or: nil), cluster, reader.stores))
        }
    }

    func live() async throws {
        for continuousBackup in followers { await continuousBackup.start() }
        for _ in 0..<60 {
            await happen()
            cluster.pass(milliseconds: random.number(200...1200))
            for continuousBackup in followers where !random.once(in: 10) {
                await continuousBackup.work(
                    receives: random.once(in: 8) ? 1 : .max, isStoring: random.once(in: 2), tends: !random.once(in: 4))
            }
            seen.formUnion(store.names)
        }
        store.isAway = false
        if !may.harm, seen.count > store.names.count { counts["thinned"] = 1 }
        try await judgeAnyMoments()
        try await judgePromises()
        try await judgeRepair()
    }

    private func happen() async {
        let continuousBackup = followers[random.number(0...followers.count - 1)]
        let life = cluster.value.life
        switch random.number(0...39) {
        case 0...1: continuousBackup.kill()
        case 2: await continuousBackup.stop()
        case 3...9: await continuousBackup.start()
        case 10...11: cluster.compact(to: max(life.revision - Int64(random.number(0...2)), 1))
        case 12: store.isAway = true
        case 13...16: store.isAway = false
        case 17...20: cluster.pass(milliseconds: random.number(600...400_000) * 1000)
        case 21 where may.restore:
            // Stopping a cluster and restoring it takes a while.
            cluster.pass(milliseconds: 120_000)
            cluster.restore(Int64(random.number(1...Int(life.revision))), keepsID: random.once(in: 2))
        case 22...23 where may.harm: store[random.pick(store.names, or: "")] = nil
        default: for _ in 0..<random.number(1...3) { cluster.change(&random) }
        }
    }

    /// Restores a moment, and compares it with the past of the cluster; nil if it is refused.
    private func restore(_ moment: Moment, from address: BackupAddress = SimulatedContinuousBackup.store) async throws
        -> (
            keys: SimulatedCluster.Keys, moment: StoredMoment
        )?
    {
        refusal = ""
        let found: (file: LocalBackup, moment: StoredMoment)
        do throws(BackupProblem) {
            guard let followed = try await ContinuousBackupStore(address, reader.stores) else { return nil }
            found = try await reader.restore(try await MomentSearch(followed, reader, now: cluster.now).find(moment))
        } catch {
            counts["refused", default: 0] += 1
            refusal = error.message
            return nil
        }
        let keys = try SimulatedCluster.keys(in: found.file)
        let revision = Int(found.moment.revision)
        let isReal = cluster.value.lives.contains {
            revision < $0.revisions.count && $0.revisions[revision].keys == keys
        }
        #expect(isReal, "\(story(moment)): revision \(revision) never had these keys")
        if case .revision(let wanted) = moment { #expect(wanted == revision, "\(story(moment))") }
        if case .time(let time) = moment {
            // A doubt excuses an earlier state, and never a later one.
            let earliest = found.moment.doubts.isEmpty ? time.adding(.seconds(-2)) : Timestamp(milliseconds: 0)
            let isOfTime = cluster.states(in: earliest...time).contains(keys)
            #expect(isOfTime, "\(story(moment)): revision \(revision) is of another time")
        }
        counts[found.moment.doubts.isEmpty ? "restored" : "doubted", default: 0] += 1
        return (keys, found.moment)
    }

    private var refusal = ""

    private func story(_ moment: Moment) -> String { "seed \(seed), \(may), \(followers.count) followers, \(moment)" }

    private func judgeAnyMoments() async throws {
        let past = cluster.value.past.map(\.since)
        _ = try await restore(.newest)
        for _ in 0..<4 {
            try await judgeHistories(at: Int64(random.number(1...past.count + 1)))
            _ = try await restore(
                .time(random.pick(past, or: cluster.now).adding(.milliseconds(random.number(-3000...3000)))))
        }
    }

    /// If histories have different states at a revision, the choice between them is doubtful.
    private func judgeHistories(at revision: Int64) async throws {
        guard let found = try await restore(.revision(revision)), found.moment.doubts.isEmpty, may.restore, !may.harm
        else { return }
        for name in Set(store.names.map { String($0.split(separator: "/")[1]) }).sorted() {
            let other = try await restore(.revision(revision), from: SimulatedContinuousBackup.store.appending(name))
            let isSame = other.map { $0.keys == found.keys } ?? true
            #expect(isSame, "\(story(.revision(revision))): \(name) has another state")
        }
    }

    /// No follower deletes what it or another one has promised.
    private func judgePromises() async throws {
        guard !may.harm else { return }
        for continuousBackup in followers {
            let oldest = cluster.now.adding(.seconds(-86_400 * (continuousBackup.days ?? 1000)))
            for time in continuousBackup.promises.filter({ $0 >= oldest }).sorted().shuffled(using: &random).prefix(3) {
                let revision = cluster.value.past.last { $0.since < time }?.revision ?? 0
                let byRevision = try await restore(.revision(revision))
                #expect(byRevision != nil, "\(story(.revision(revision))): \(refusal)")
                // While nothing changes, the store learns only every five minutes that the `follow` process still runs.
                let goesOn = continuousBackup.promises.contains { later in
                    later > time && cluster.value.past.last { $0.since < later }?.revision ?? 0 > revision
                }
                let byTime = try await restore(.time(time))
                #expect(
                    byTime != nil || !goesOn || continuousBackup.hasMissed || may.restore,
                    "\(story(.time(time))): \(refusal)")
                counts["promised", default: 0] += 1
            }
        }
    }

    /// Whatever has happened, a `follow` process that runs for an hour makes the newest state restorable.
    private func judgeRepair() async throws {
        for continuousBackup in followers { await continuousBackup.start() }
        for _ in 0..<3 {
            cluster.pass(milliseconds: 1_900_000)
            cluster.change(&random)
            for continuousBackup in followers { for _ in 0..<2 { await continuousBackup.work() } }
        }
        let isNewest = try await restore(.newest)?.keys == cluster.value.life.keys
        #expect(isNewest, "\(story(.newest)): \(refusal)")
        // Damage is found, or it does not matter.
        let name = random.pick(store.names.suffix(4), or: "")
        var bytes = try #require(store[name])
        bytes[random.number(0...bytes.count - 1)] ^= 0x10
        store[name] = bytes
        _ = try await restore(.newest)
    }
}
