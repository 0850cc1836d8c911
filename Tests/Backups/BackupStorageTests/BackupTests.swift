import BackupStorage
import EtcdSandbox
import EtcdSnapshot
import Foundation
import TestSupport
import Testing

@Suite("Backups in files and buckets")
struct BackupTests {
    static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
    static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"
    private static let notes = BackupNotes(BackupOwner(members: [1, 0xFFFF_FFFF_FFFF_FFFF]), revision: 17)

    @Test(
        "What was written is read again, wherever it is, compressed and encrypted or not",
        arguments: ["folder", "bucket", "memory"], [true, false])
    func roundTrip(kind: String, isEncrypted: Bool) async throws {
        let server = try BucketServer()
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        let stores =
            kind == "memory" ? BackupStores { _ in MemoryStore() } : BackupStores(environment: server.environment)
        let top = BackupAddress(kind == "folder" ? folder.file("new") : "s3://backups/a")
        let address = top.appending("b.db")
        let encoding = BackupEncoding(recipients: isEncrypted ? [try #require(AgeRecipient(Self.recipient))] : [])
        let content = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 / 100) }
        func write(_ pieces: [UInt8]..., fails: Bool = false) async throws(BackupProblem) {
            try await stores.write(address, replacing: false, as: encoding, notes: Self.notes) {
                file async throws(BackupProblem) in
                for piece in pieces { try await file.write(piece) }
                if fails { throw BackupProblem(.cancelled, "given up") }
            }
        }

        await #expect(throws: BackupProblem.self) { try await write(content, fails: true) }
        #expect(try await stores.facts(of: address) == nil)
        #expect(server.objects.isEmpty && !FileManager.default.fileExists(atPath: folder.file("new/b.db")))

        try await write(Array(content.prefix(1_000_001)), Array(content.dropFirst(1_000_001)))
        // An existing backup is not replaced.
        await #expect(throws: BackupProblem.self) { try await write([1]) }
        let local = try await BackupReader(stores, identities: try #require(AgeIdentity.all(in: Self.secret))).fetch(
            address)
        #expect(FileManager.default.contents(atPath: local.path).map(Array.init) == content)
        #expect((local.path == folder.file("new/b.db")) == (kind == "folder" && !isEncrypted))
        if isEncrypted {
            let error = await #expect(throws: BackupProblem.self) { try await BackupReader(stores).fetch(address) }
            #expect(error?.kind == .configuration)
        }

        for name in [top, top.appending("")] { #expect(try await stores.folder(at: name)?.backups == [address]) }
        #expect(try await stores.folder(at: address) == nil)
        for _ in 0..<2 { try await stores.delete(address) }
        #expect(try await stores.facts(of: address) == nil)
    }

    @Test("The newest remain, and the last of each day, week, month and year", arguments: ["", "20200101T000000Z/"])
    func retention(folder: String) async throws {
        let server = try BucketServer()
        let stores = BackupStores(environment: server.environment)
        let encoding = BackupEncoding(recipients: [try #require(AgeRecipient(Self.recipient))])
        func write(_ stamp: String, _ member: UInt64, _ revision: Int64) async throws {
            let address = BackupAddress("s3://backups/\(folder)etcd-\(stamp).db")
            let notes = BackupNotes(BackupOwner(members: [member]), revision: revision)
            try await stores.write(address, replacing: false, as: encoding, notes: notes) {
                file async throws(BackupProblem) in
                try await file.write([1, 2, 3])
            }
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
            try await series.policy(
                keeping: retention, beside: BackupNotes(BackupOwner(members: [5, 9]), revision: 10), stores
            )
            .surplus.map { surplus in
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
        for wrong in [
            "s3://", "s3://x", "s3://backups", "s3://backups/", "s3://backups/a//b", "s3://back ups/a", "s3://../a",
        ] {
            #expect(BackupAddress(wrong).problem != nil, "\(wrong)")
        }
        for right in ["s3://etcd_backups/a", "s3://Backups/a"] { #expect(BackupAddress(right).problem == nil) }
    }

    @Test("Without a second colon, rclone: begins a path, or names the top folder of a remote")
    func remotes() {
        #expect(BackupAddress("rclone:nas:a") == .remote("nas", path: "a"))
        #expect(BackupAddress("rclone:nas") == .remote("nas", path: ""))
        #expect(BackupAddress("rclone:old/a.db") == .file("rclone:old/a.db"))
        #expect(BackupAddress(new: "rclone:a.db") == .file("rclone:a.db"))
        for path in ["nas:etcd", "me@nas2:/etcd", "rclone:old/a.db"] {
            #expect(BackupAddress(path).warningIfLocal != nil, "\(path)")
        }
        for path in ["./nas:etcd", "/nas:etcd", "etcd-02:30.db", "rclone:nas:etcd", "s3://b/a"] {
            #expect(BackupAddress(path).warningIfLocal == nil, "\(path)")
        }
    }

    @Test("A file that cannot be read is a gap, and no other file is")
    func unreadable() async throws {
        let store = MemoryStore(hasPaths: true)
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        try "text".write(toFile: folder.file("notes"), atomically: true, encoding: .utf8)
        (store[folder.file("notes")], store[folder.file("a.db")]) = (Array("text".utf8), [1])
        let stores = BackupStores { _ in store }
        let top = BackupAddress.object(bucket: "disk", name: folder.path)
        #expect(try await stores.folder(at: top)?.gaps == [])
        store.closeFiles()
        #expect(try await stores.folder(at: top)?.gaps.map { $0.contains("notes cannot be opened") } == [true])
    }
}
