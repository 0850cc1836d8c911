import BackupStorage
import EtcdSandbox
import EtcdSnapshot
import Foundation
import SystemTools
import TestSupport
import Testing

/// One suite for every kind of place.
extension RealStoreTests {
    @Test("A bucket keeps what every place promises", arguments: RealStore.Kind.allCases)
    func bucket(_ kind: RealStore.Kind) async throws {
        try await RealStore.with(kind) { store in
            try await store.createBucket()
            try await Self.judge("s3://backups/prod", store.environment)
            if kind == .minio { try await Self.judge("rclone:store:backups/other", store.environment) }
        }
    }

    @Test("So does a folder, also through rclone", arguments: ["", "rclone:disk:"])
    func folder(scheme: String) async throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        try await Self.judge(scheme + folder.file("a b"), Self.rclone(folder))
        #expect(try namesInFolder(folder.file("a b")) == [])
    }

    @Test("An address cannot define a remote, and what is missing is named")
    func remotes() async throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        let file = folder.file("a.db")
        for (address, path, words) in [
            ("rclone::local:\(file)", RealStore.programs.path, "without options"),
            ("rclone:disk,links=true:\(file)", RealStore.programs.path, "without options"),
            ("rclone:--config=x:\(file)", RealStore.programs.path, "without options"),
            ("rclone:other:\(file)", RealStore.programs.path, "has no remote"),
            ("rclone:disk:\(file)", folder.path, "not on PATH"),
        ] {
            let stores = BackupStores(environment: Self.rclone(folder).merging(["PATH": path]) { $1 })
            let problem = await #expect(throws: BackupProblem.self) {
                try await stores.write([1], to: BackupAddress(address))
            }
            #expect(
                problem?.kind == .configuration && problem?.message.contains(words) == true,
                "\(problem.debugDescription)")
        }
        #expect(!isRegularFile(file))
    }

    @Test("Batches are sent, read and deleted, and nothing else is")
    func batches() async throws {
        try await RealStore.with(.minio) { store in
            try await store.createBucket()
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let stores = BackupStores(environment: store.environment.merging(Self.rclone(folder)) { $1 })
            let local = BackupAddress(folder.file("waiting"))
            var names: [String] = []
            for revision in Int64(2)..<12 {
                var segment = ChangeSegment(cluster: 1, first: revision)
                segment.add(revision, [.init(key: [1], written: nil)], at: revision * 1000)
                names.append(ContinuousBackupStore.name(revision < 7 ? "one" : "two [*]", segment))
                try await stores.write(segment.encoded(), to: local.appending(names[names.count - 1]))
            }
            for top in ["rclone:store:backups/a", "rclone:disk:\(folder.file("a b"))"].map({ BackupAddress($0) }) {
                for _ in 0..<2 { try await stores.copy(names, from: local, to: top) { _ in } }
                let segments = try #require(try await ContinuousBackupStore(top, stores)).histories.flatMap(\.segments)
                #expect(try await stores.delete(all: [segments[1].address, segments[2].address]) == 0)
                var read: [Int64?] = []
                await BackupReader(stores).read(segments) { _, result in read.append(try? result.get().first) }
                #expect(read == [2, nil, nil, 5, 6, 7, 8, 9, 10, 11])
            }
        }
    }

    private static func rclone(_ folder: TemporaryFolder) -> [String: String] {
        ["PATH": RealStore.programs.path, "HOME": folder.path, "RCLONE_CONFIG_DISK_TYPE": "local"]
    }

    private static func judge(_ folder: String, _ environment: [String: String]) async throws {
        let stores = BackupStores(environment: environment)
        let top = BackupAddress(folder)
        let reader = BackupReader(stores, identities: try #require(AgeIdentity.all(in: BackupTests.secret)))
        let recipients = [try #require(AgeRecipient(BackupTests.recipient))]
        var random = SeededGenerator(seed: 5)
        let noise = random.bytes(1_000_003)
        var written: [BackupAddress] = []
        for encoding in [
            BackupEncoding(), BackupEncoding(compresses: true),
            BackupEncoding(compresses: true, recipients: recipients),
        ] {
            // Below and above one part. The pieces differ, so that they cannot be compressed.
            for pieces in [[noise], (0..<10).map { number in noise.withUnsafeBytes { $0.map { $0 ^ UInt8(number) } } }]
            {
                let address = top.appending("etcd-2026120\(written.count + 1)T020000Z.db")
                func write(fails: Bool) async throws(BackupProblem) {
                    let notes = BackupNotes(BackupOwner(members: [7]), revision: Int64(written.count))
                    try await stores.write(address, replacing: false, as: encoding, notes: notes) {
                        file async throws(BackupProblem) in
                        for piece in pieces { try await file.write(piece) }
                        #expect(try await stores.folder(at: top.appending(""))?.backups ?? [] == written)
                        if fails { throw BackupProblem(.cancelled, "given up") }
                    }
                }
                await #expect(throws: BackupProblem.self) { try await write(fails: true) }
                #expect(try await stores.facts(of: address) == nil)
                try await write(fails: false)
                written.append(address)
                await #expect(throws: BackupProblem.self) { try await write(fails: false) }
                let copy = try await reader.fetch(address).decompressed()
                let isSame = try withExtendedLifetime(copy) { try readBytes(copy.path) } == pieces.flatMap(\.self)
                #expect(isSame, "\(address)")
            }
        }
        let missing = top.appending("etcd-20261224T020000Z.db")
        let series = try #require(BackupSeries(missing))
        let policy = try await series.policy(
            keeping: Retention(newest: 2), beside: BackupNotes(BackupOwner(members: [7]), revision: 9), stores)
        // In a folder, such bytes count as a backup only by the notes inside a compressed or encrypted file.
        let known = stores.path(of: top) == nil ? written : written.suffix(4)
        #expect(policy.surplus.map(\.address) == known.dropLast())
        if stores.path(of: top) == nil {
            let problem = await #expect(throws: BackupProblem.self) { try await reader.fetch(missing) }
            #expect(problem?.kind == .missing)
        }
        for address in written + [missing] { try await stores.delete(address) }
        #expect(try await stores.folder(at: top.appending(""))?.backups ?? [] == [])
    }
}
