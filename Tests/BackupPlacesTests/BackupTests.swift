import BackupPlaces
import EtcdSandbox
import Foundation
import TestSupport
import Testing

@Suite("Backups in files and buckets")
struct BackupTests {
    private static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
    private static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"
    private static let notes = BackupNotes(members: [1, 0xFFFF_FFFF_FFFF_FFFF], revision: 17)

    @Test(
        "What was written is read again, wherever it is, compressed and encrypted or not",
        arguments: [true, false], [true, false])
    func roundTrip(isObject: Bool, isEncrypted: Bool) async throws {
        let server = try BucketServer()
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        var storage = BackupStorage(environment: server.environment)
        let address = BackupAddress(isObject ? "s3://backups/a/b.db" : folder.file("new/b.db"))
        storage.identities = try #require(AgeIdentity.all(in: Self.secret))
        if isEncrypted { storage.recipients = [try #require(AgeRecipient(Self.recipient))] }
        let content = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 / 100) }

        let discarded = try await BackupWriter(address, replacing: false, notes: Self.notes, storage)
        try await discarded.write(content)
        await discarded.discard()
        #expect(server.objects.isEmpty && !FileManager.default.fileExists(atPath: folder.file("new/b.db")))

        let writer = try await BackupWriter(address, replacing: false, notes: Self.notes, storage)
        try await writer.write(Array(content.prefix(1_000_001)))
        try await writer.write(Array(content.dropFirst(1_000_001)))
        try await writer.commit()
        let local = try await LocalBackup(address, storage)
        #expect(FileManager.default.contents(atPath: local.path).map(Array.init) == content)
        #expect((local.path == folder.file("new/b.db")) == (!isObject && !isEncrypted))

        // An existing backup is not replaced.
        await #expect(throws: BackupProblem.self) {
            let again = try await BackupWriter(address, replacing: false, notes: Self.notes, storage)
            try await again.write([1])
            try await again.commit()
        }
        storage.identities = []
        if isEncrypted {
            let error = await #expect(throws: BackupProblem.self) { try await LocalBackup(address, storage) }
            #expect(error?.kind == .configuration)
        }
    }

    @Test("The newest remain, and the last of each day, week, month and year", arguments: ["", "20200101T000000Z/"])
    func retention(folder: String) async throws {
        let server = try BucketServer()
        var storage = BackupStorage(environment: server.environment)
        storage.recipients = [try #require(AgeRecipient(Self.recipient))]
        func write(_ stamp: String, _ member: UInt64, _ revision: Int64) async throws {
            let address = BackupAddress("s3://backups/\(folder)etcd-\(stamp).db")
            let notes = BackupNotes(members: [member], revision: revision)
            let writer = try await BackupWriter(address, replacing: false, notes: notes, storage)
            try await writer.write([1, 2, 3])
            try await writer.commit()
        }
        let stamps = [
            "20241130T020000Z", "20251231T020000Z", "20261201T020000Z", "20261222T020000Z", "20261223T010000Z",
            "20261223T020000Z",
        ]
        for (index, stamp) in stamps.enumerated() { try await write(stamp, 5, Int64(index)) }
        try await write("20261223T030000Z", 6, 1)
        // This tool did not write it.
        server.put("\(folder)etcd-20200101T000000Z.db", [1])

        let series = try #require(BackupSeries(BackupAddress("s3://backups/\(folder)etcd-20261224T020000Z.db")))
        func surplus(_ retention: Retention) async throws -> [String] {
            try await series.surplus(keeping: retention, of: [5, 9], storage).map { surplus in
                String("\(surplus.address)".dropFirst("s3://backups/\(folder)etcd-".count).prefix(8 + 3))
            }
        }
        #expect(try await surplus(Retention(newest: 7)) == [])
        #expect(
            try await surplus(Retention(newest: 3)) == ["20241130T02", "20251231T02", "20261201T02", "20261222T02"])
        var retention = Retention(newest: 1)
        retention.daily = 3
        #expect(
            try await surplus(retention) == ["20241130T02", "20251231T02", "20261201T02", "20261223T01"])
        retention.monthly = 2
        retention.yearly = 2
        #expect(try await surplus(retention) == ["20241130T02", "20261201T02", "20261223T01"])
    }

    @Test("Only s3:// begins an address, and a wrong one is explained")
    func addresses() {
        #expect(BackupAddress("backups/a.db") == .file("backups/a.db"))
        #expect(BackupAddress("s3://backups/a/b.db") == .object(bucket: "backups", name: "a/b.db"))
        for wrong in ["s3://", "s3://x", "s3://backups", "s3://backups/", "s3://backups/a//b", "s3://Backups/a"] {
            #expect(BackupAddress(wrong).problem != nil, "\(wrong)")
        }
    }
}
