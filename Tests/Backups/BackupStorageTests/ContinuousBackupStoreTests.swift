import BackupStorage
import EtcdSandbox
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// What the names of the files in a followed place say.
@Suite("Files of a followed cluster")
struct ContinuousBackupStoreTests {
    /// So many minutes after 2026-12-24T00:00:00Z.
    private static func time(_ minutes: Int64) -> Timestamp {
        Timestamp(milliseconds: 1_798_070_400_000 + minutes * 60_000)
    }

    @Test("Moments follow from the names, and a missing file is a gap")
    func spans() async throws {
        try await Self.withPlace([
            "20261224T000000Z-a/snapshots/0000000000000000010-20261224T000000Z.db",
            "20261224T000000Z-a/log/0000000000000000011-0000000000000000020-20261224T000100Z.seg",
            // Written again after a restart.
            "20261224T000000Z-a/log/0000000000000000015-0000000000000000025-20261224T000200Z.seg",
            // Nothing was changed until then.
            "20261224T000000Z-a/log/0000000000000000026-0000000000000000025-20261224T000700Z.seg",
            "20261224T000000Z-a/log/0000000000000000030-0000000000000000040-20261224T000800Z.seg",
            "20261224T000000Z-a/snapshots/0000000000000000035-20261224T000730Z.db",
            "20261224T000000Z-a/log/.hidden.part", "20261224T000000Z-a/log/readme.txt", "other/file.db",
            "20261224T000000Z-a/log/9223372036854775807-9223372036854775807-20261224T000800Z.seg",
        ]) { store in
            #expect(store.histories.map(\.name) == ["20261224T000000Z-a"])
            let spans = store.histories[0].spans
            #expect(spans.map(\.revisions) == [10...25, 35...40])
            #expect(store.histories[0].gaps == [26...34])
            #expect(spans.map(\.times.upperBound) == [Self.time(7), Self.time(8)])
            let search = try await MomentSearch(store, BackupReader(BackupStores(environment: [:])), now: Self.time(60))
            for missing in [Moment.revision(9), .revision(27), .revision(41), .time(Self.time(-1))] {
                let problem = await #expect(throws: BackupProblem.self) { try await search.find(missing) }
                #expect(problem?.message.contains("revisions 10 to 25") == true)
            }
            let newest = try await search.find(.newest)
            #expect(newest.map(\.revision) == [40])
        }
    }

    @Test("Every moment of the last days remains, and of the older snapshots the last of each day")
    func retention() async throws {
        var names: [String] = []
        // Two snapshots and one file with changes each day, for ten days.
        for day in 14...23 {
            let number = { (revision: Int) in
                let digits = "\(revision)"
                return String(repeating: "0", count: 19 - digits.count) + digits
            }
            let history = "20261214T000000Z-a"
            names += [
                "\(history)/snapshots/\(number(day * 100))-202612\(day)T000000Z.db",
                "\(history)/snapshots/\(number(day * 100 + 50))-202612\(day)T120000Z.db",
                "\(history)/log/\(number(day * 100 + 1))-\(number(day * 100 + 100))-202612\(day)T235900Z.seg",
            ]
        }
        let foreign = "20261214T000000Z-b/snapshots/0000000000000000010-20261214T000000Z.db"
        try await Self.withPlace(names + [foreign]) { store in
            let own = ["20261214T000000Z-a"]
            let rule = MomentRetention(moments: .seconds(3 * 86_400), snapshots: Retention(newest: 1, daily: 5))
            let surplus = store.surplus(keeping: rule, of: own, now: Self.time(1)).map { "\($0)".suffix(44) }
            let snapshots = surplus.filter { $0.hasSuffix(".db") }
            let segments = surplus.filter { $0.hasSuffix(".seg") }
            // The snapshot of the 21st at 00:00 is the base of the last three days. Those of the 20th to the 17th at noon
            // are the last of their days.
            #expect(segments.count == 7)
            #expect(!segments.contains { $0.contains("20261221T") })
            #expect(snapshots.count == 14 - 4)
            for kept in ["20261221T000000Z", "20261220T120000Z", "20261217T120000Z", "20261223T120000Z"] {
                #expect(!snapshots.contains { $0.contains(kept) }, "\(kept)")
            }
            #expect(store.surplus(keeping: rule, of: own, now: Self.time(-30 * 1440)).isEmpty)
            #expect(store.surplus(keeping: rule, of: ["20261223T000000Z-other"], now: Self.time(1)).isEmpty)
            let last = try #require(surplus.firstIndex { $0.hasSuffix(".db") })
            #expect(surplus[last...].allSatisfy { $0.hasSuffix(".db") })
        }
    }

    private static func withPlace(_ names: [String], _ body: (ContinuousBackupStore) async throws -> Void) async throws
    {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        for name in names {
            let file = try await AtomicFile.createWithFolder(folder.file(name), replacing: false)
            try await file.write([1])
            try await file.commit()
        }
        let store = try await ContinuousBackupStore(.file(folder.path), BackupStores(environment: [:]))
        try await body(try #require(store))
    }
}
