import BackupStorage
import ClusterBackup
import EtcdClient
import EtcdSandbox
import EtcdSnapshot
import Foundation
import PlaybookRecord
import TestSupport
import Testing

extension ContinuousBackupTests {
    @Test("From any files of a history, a restore has the keys of its revision, or is refused", arguments: [1, 2])
    func randomPlaces(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let history = try await ModelHistory(revisions: 60, &random)
        var restored = 0
        var refused = 0
        for round in 0..<40 {
            let store = try ModelPlace(history, isHarmed: round % 4 == 3, &random)
            for revision in (0..<6).map({ _ in Int64(random.number(1...history.states.count - 1)) }) {
                let comment: Comment = "round \(round), revision \(revision) of \(store.names)"
                switch try await store.restore(revision) {
                case .success(let keys):
                    restored += 1
                    #expect(keys == history.states[Int(revision)], comment)
                case .failure(let problem):
                    refused += 1
                    #expect(store.isHarmed || !store.has(revision), "\(problem): \(comment)")
                }
            }
        }
        #expect(restored > 80 && refused > 10, "\(restored) restored, \(refused) refused")
    }

    @Test("The changes after a gap are restored, and a file that ends before its name says is refused")
    func afterGap() async throws {
        var random = SeededGenerator(seed: 3)
        let history = try await ModelHistory(revisions: 30, &random)
        var store = try ModelPlace(history)
        try store.addSnapshot(1, named: 1)
        try store.addChanges(2...5)
        try store.addSnapshot(16, named: 16)
        try store.addChanges(17...20)
        #expect(try await store.restore(20).get() == history.states[20])

        try store.addChanges(21...23, named: 21...25)
        try store.addChanges(26...30)
        for revision: Int64 in [24, 30] {
            let result = try await store.restore(revision)
            let problem = #expect(throws: BackupProblem.self) { try result.get() }
            #expect(problem?.message.contains("end at revision 23") == true)
            #expect(problem?.advice.contains("--revision 23") == true)
        }
        #expect(try await store.restore(23).get() == history.states[23])
    }
}

/// Random writes to a real cluster, with its snapshots, and what a dictionary makes of the same writes.
private struct ModelHistory {
    struct Entry: Equatable {
        var value: String
        var created: Int64
        var changed: Int64
        var version: Int64
    }

    /// The keys after each revision. A new cluster has revision 1.
    var states: [[String: Entry]] = [[:], [:]]
    /// The key that each revision has changed.
    var keys = ["", ""]
    /// By their revisions, every fifth.
    var snapshots: [Int64: [UInt8]] = [:]

    init(revisions: Int64, _ random: inout SeededGenerator) async throws {
        try await withEtcdCluster(ClusterOptions(members: 1, etcd: EtcdRelease.v35.binary)) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for revision in 1...revisions {
                    if revision > 1 { try await change(revision, client, &random) }
                    guard revision % 5 == 1 else { continue }
                    if revision > 1, random.once(in: 3) {
                        try await client.compact(CompactRequest(revision: revision - 1))
                    }
                    snapshots[revision] = try await client.snapshot { try await $0.reduce(into: []) { $0 += $1.bytes } }
                }
            }
        }
    }

    private mutating func change(_ revision: Int64, _ client: EtcdClient, _ random: inout SeededGenerator) async throws
    {
        var state = states[Int(revision) - 1]
        let key = "k\(random.number(1...6))"
        if state[key] != nil, random.once(in: 3) {
            try await client.delete(DeleteRequest(key: key))
            state[key] = nil
        } else {
            try await client.put(PutRequest(key: key, value: "v\(revision)"))
            state[key] = Entry(
                value: "v\(revision)", created: state[key]?.created ?? revision, changed: revision,
                version: (state[key]?.version ?? 0) + 1)
        }
        states.append(state)
        keys.append(key)
    }

    func segment(_ revisions: ClosedRange<Int64>) -> ChangeSegment {
        var segment = ChangeSegment(cluster: 1, first: revisions.lowerBound)
        for revision in revisions {
            let key = keys[Int(revision)]
            let written = states[Int(revision)][key].map {
                ChangeSegment.Change.Written(
                    value: Array($0.value.utf8), created: $0.created, version: $0.version, lease: 0)
            }
            segment.add(revision, [ChangeSegment.Change(key: Array(key.utf8), written: written)], at: revision * 1000)
        }
        return segment
    }
}

/// A folder with some files of a history.
private struct ModelPlace {
    let history: ModelHistory
    /// Whether some files are damaged, or have less than their names say.
    var isHarmed = false
    private(set) var names: [String] = []
    private let folder: TemporaryFolder
    private var snapshots: [Int64] = []
    private var changes: Set<Int64> = []
    private static let name = History.name(began: Timestamp(milliseconds: 0), host: "a")

    /// An empty one.
    init(_ history: ModelHistory) throws {
        self.history = history
        folder = try TemporaryFolder()
    }

    /// One with gaps, with snapshots whose changes are gone, and with changes that were stored twice.
    init(_ history: ModelHistory, isHarmed: Bool, _ random: inout SeededGenerator) throws {
        try self.init(history)
        self.isHarmed = isHarmed
        for revision in history.snapshots.keys.sorted() where revision == 1 || random.once(in: 2) {
            // The cluster can go on between the choice of the name and the snapshot.
            let named = max(1, revision - Int64(random.number(0...1)))
            try addSnapshot(revision, named: named, isDamaged: isHarmed && random.once(in: 3))
        }
        let end = Int64(history.states.count - 1)
        var first: Int64 = 2
        while first <= end {
            let last = min(end, first + Int64(random.number(0...7)))
            let stored = isHarmed && random.once(in: 4) ? max(first, last - 2) : last
            if !random.once(in: 5) { try addChanges(first...stored, named: first...last) }
            first = random.once(in: 4) ? Int64(random.number(Int(first)...Int(last))) : last + 1
        }
    }

    mutating func addSnapshot(_ revision: Int64, named: Int64, isDamaged: Bool = false) throws {
        let bytes = try #require(history.snapshots[revision])
        let name = ContinuousBackupStore.name(Self.name, snapshot: named, time: Timestamp(milliseconds: named * 1000))
        try write(isDamaged ? Array(bytes.prefix(5000)) : bytes, to: folder.file(name))
        snapshots.append(named)
        names.append("snapshot \(named)")
    }

    mutating func addChanges(_ revisions: ClosedRange<Int64>, named: ClosedRange<Int64>? = nil) throws {
        let name = ContinuousBackupStore.name(Self.name, history.segment(named ?? revisions))
        try write(history.segment(revisions).encoded(), to: folder.file(name))
        changes.formUnion(revisions)
        names.append("\(named ?? revisions)")
    }

    /// Whether every revision from some snapshot to this one is in a file.
    func has(_ revision: Int64) -> Bool {
        snapshots.contains { $0 <= revision && ($0..<revision).allSatisfy { changes.contains($0 + 1) } }
    }

    func restore(_ revision: Int64) async throws -> Result<[String: ModelHistory.Entry], BackupProblem> {
        let source = BackupSource(folder.path, at: .revision(revision), BackupReader(BackupStores(environment: [:])))
        let database: EtcdDatabase
        do { database = try await OpenedBackup.open(source).read { $0 } } catch { return .failure(error) }
        var keys: [String: ModelHistory.Entry] = [:]
        try database.forEachKey { pair in
            keys[String(decoding: pair.key, as: UTF8.self)] = ModelHistory.Entry(
                value: String(decoding: pair.value, as: UTF8.self), created: pair.createRevision,
                changed: pair.modRevision, version: pair.version)
        }
        return .success(keys)
    }

    private func write(_ bytes: [UInt8], to path: String) throws {
        let file = URL(filePath: path)
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: file)
    }
}
