import BackupPlaces
import PlaybookRecord
import TestSupport
import Testing

/// Nightly backups of an imagined cluster. The judge knows what happened to the cluster, and never compares counts.
@Suite("Retention over a year")
struct RetentionYearTests {
    private struct Year {
        let place = MemoryPlace()
        let keep: Int
        var revision: Int64 = 100_000
        var keys: Int64 = 500
        /// The file with the newest data.
        var newest = ""
        var notes: [StepNote] = []

        /// A run that began at `start`, and takes its snapshot now.
        mutating func backUp(start: Timestamp, now: Timestamp) async throws {
            let places = Places { [place] _ in place }
            newest = "etcd-\(start.stamp).db"
            let address = BackupAddress("s3://backups/\(newest)")
            var own = BackupNotes(members: [7], revision: revision, permanentKeys: keys)
            own.requested = now.milliseconds
            let series = try #require(BackupSeries(address))
            let surplus = try await series.surplus(keeping: Retention(newest: keep), beside: own, places)
            try await places.write(address, replacing: false, notes: own) { _ async throws(BackupProblem) in }
            for file in surplus.files { try await places.delete(file.address) }
            notes += surplus.notes
        }
    }

    @Test("Names in a local time that is behind do not make a loss look like overlapping runs")
    func localTime() async throws {
        var year = Year(keep: 1)
        let first = try #require(Timestamp(stamp: "20250101T020000Z"))
        for (hour, revision) in [29, 21, 22, 40].enumerated() {
            year.revision = Int64(revision)
            let start = first.adding(.seconds(hour * 3_600))
            try await year.backUp(start: start, now: start.adding(.seconds(8 * 3_600)))
        }
        #expect(year.place.names.first == "etcd-20250101T020000Z.db")
    }

    @Test("The last backup before each recent loss exists, and a year without a loss keeps no more", arguments: 0..<8)
    func year(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        var year = Year(keep: random.number(1...5))
        let hasLosses = seed % 4 != 0
        var beforeWipes: [String] = []
        var beforePurges: [String] = []
        let first = try #require(Timestamp(stamp: "20250101T020000Z"))
        for day in 0..<365 {
            let night = first.adding(.seconds(day * 86_400))
            year.notes = []
            year.revision += Int64(random.number(1...200))
            year.keys += Int64(random.number(0...12))
            // A burst of leased keys shows only in the revision. The trial `retention` counts keys on a real server.
            if random.once(in: 10) { year.revision += 5_000 }
            let isLoss = hasLosses && day > 0 && year.keys > 100 && random.once(in: 25)
            if isLoss {
                year.keys = Int64(random.number(0...20))
                if random.once(in: 4) {
                    year.revision = 100
                    beforeWipes.append(year.newest)
                } else {
                    beforePurges.append(year.newest)
                }
            }
            let overlaps = random.once(in: 8)
            if overlaps {
                try await year.backUp(start: night.adding(.seconds(5)), now: night.adding(.seconds(10)))
                year.revision += 3
            }
            try await year.backUp(start: night, now: night.adding(.seconds(60)))

            let files = year.place.names
            let precious = beforeWipes + beforePurges.suffix(3) + [year.newest]
            try #require(Set(precious).isSubset(of: files), "day \(day)")
            guard !overlaps, day >= year.keep else { continue }
            if isLoss, year.revision > 100 { #expect(year.notes.contains { $0.isWarning }, "day \(day)") }
            if beforeWipes.isEmpty {
                try #require(files.count <= year.keep + 2 * min(beforePurges.count, 3), "day \(day)")
            }
            if !hasLosses { try #require(files.count == year.keep && year.notes.isEmpty, "day \(day)") }
        }
        #expect(hasLosses == (beforePurges.count > 3))
    }
}
