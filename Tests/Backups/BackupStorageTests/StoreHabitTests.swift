import BackupStorage
import EtcdSnapshot
import ObjectStorage
import TestSupport
import Testing

/// Stores that are imitated, and policies that allow little.
@Suite("Habits of stores")
struct StoreHabitTests {
    private static let address = BackupAddress("s3://backups/prod/a.db")

    @Test(
        "The new backup is stored",
        arguments: ["no conditions", "no conditions for parts", "one prefix", "only writing", "archived"],
        [1000, 9_000_000])
    func stored(habit: String, size: Int) async throws {
        let server = try BucketServer { request in
            let isConditional = request.fields["if-none-match"] != nil
            return switch habit {
            case "no conditions" where isConditional: "501 Not Implemented"
            case "no conditions for parts" where isConditional && request.method == "POST": "400 Bad Request"
            case "one prefix" where !(request.query["prefix"] ?? request.name).hasPrefix("prod/"): "403 Forbidden"
            case "only writing" where ["GET", "HEAD"].contains(request.method): "403 Forbidden"
            case "archived" where request.method == "GET" && !request.name.isEmpty: "403 Forbidden"
            default: nil
            }
        }
        let stores = BackupStores(environment: server.environment)
        func write(_ byte: UInt8) async throws(BackupProblem) {
            try await stores.write(Self.address, replacing: false) { file async throws(BackupProblem) in
                try await file.write([UInt8](repeating: byte, count: size))
            }
        }
        try await stores.check(Self.address, replacing: false)
        try await write(1)
        await #expect(throws: BackupProblem.self) { try await write(2) }
        let stored = try #require(server.objects["prod/a.db"]?.bytes)
        #expect(stored.count == size && stored.last == 1 && server.openUploads == 0)
    }

    @Test("A backup that the store accepts and then does not have is a failure")
    func vanished() async throws {
        let server = try BucketServer { $0.method == "PUT" ? "200 OK" : nil }
        let stores = BackupStores(environment: server.environment)
        let problem = await #expect(throws: BackupProblem.self) { try await stores.write([1], to: Self.address) }
        #expect(problem?.kind == .missing)
    }

    @Test("An upload whose task is cancelled is aborted")
    func cancelled() async throws {
        let server = try BucketServer { $0.query["partNumber"] == nil ? nil : "503 Slow Down" }
        let task = Task {
            try await BackupStores(environment: server.environment).write(
                [UInt8](repeating: 0, count: 9_000_000), to: Self.address)
        }
        try await eventually("a part is sent") { server.requests.contains { $0.query["partNumber"] != nil } }
        task.cancel()
        await #expect(throws: BackupProblem.self) { try await task.value }
        #expect(server.openUploads == 0 && server.objects.isEmpty)
    }

    @Test("A download continues after silence, and needs no length", arguments: [true, false])
    func download(isSilent: Bool) async throws {
        let server = try RawServer { connection in
            guard let head = connection.readHead() else { return }
            if !isSilent {
                connection.write("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nabcdef")
            } else if head.contains("bytes=3-") {
                connection.write("HTTP/1.1 206 Partial Content\r\nContent-Length: 3\r\n\r\ndef")
            } else {
                connection.write("HTTP/1.1 200 OK\r\nETag: \"1\"\r\nContent-Length: 6\r\n\r\nabc")
                _ = connection.readHead()
            }
        }
        let settings = try BucketSettings(
            name: "backups", endpoint: "http://127.0.0.1:\(server.port)", region: "a", keys: BucketServer.keys)
        let download = try await ObjectDownload(Bucket(settings, timeout: 1), "a")
        var bytes: [UInt8] = []
        while let piece = try await download.next() { bytes += piece }
        #expect(bytes == Array("abcdef".utf8))
        withExtendedLifetime(server) {}
    }

    @Test(
        "A full store is called full, whatever its status",
        arguments: [
            ("500 Internal Server Error", "InternalError", "please try again.: cause(no space left on device)", true),
            ("403 Forbidden", "AccessDenied", "Cannot upload files, storage cap exceeded.", true),
            ("403 Forbidden", "AccessDenied", "Access Denied", false),
        ])
    func full(status: String, code: String, message: String, isFull: Bool) async throws {
        let body = "<Error><Code>\(code)</Code><Message>\(message)</Message></Error>"
        let server = try RawServer { connection in
            guard connection.readHead() != nil else { return }
            connection.write("HTTP/1.1 \(status)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        }
        let settings = try BucketSettings(
            name: "backups", endpoint: "http://127.0.0.1:\(server.port)", region: "a", keys: BucketServer.keys)
        let error = await #expect(throws: StoreError.self) { try await Bucket(settings).put("a", [], replaces: true) }
        #expect((error?.kind == .full) == isFull && error?.advice.hasPrefix("free space") == isFull)
        withExtendedLifetime(server) {}
    }

    @Test("A busy store and a missing object are no damage")
    func troubles() async throws {
        let server = try BucketServer { $0.name == "busy.db" ? "503 Slow Down" : nil }
        let reader = BackupReader(BackupStores(environment: server.environment))
        for (name, kind) in [("busy.db", BackupProblem.Kind.unreachable), ("none.db", .missing)] {
            let problem = await #expect(throws: BackupProblem.self) {
                try await reader.fetch(Self.address.naming(name))
            }
            #expect(problem?.kind == kind)
        }
    }

    @Test("Retention deletes nothing of a twin cluster, and keeps the last data of a wiped member", arguments: 0..<50)
    func retention(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let stores = BackupStores { _ in MemoryStore() }
        let rule = random.once(in: 2) ? Retention(newest: random.number(1...3)) : Retention(newest: 1, daily: 3)
        var revisions: [Int64] = [1000, Int64(random.number(100...2000))]
        // The cluster of each file, and the last one before the wipe.
        var files: [BackupAddress: Int] = [:]
        var precious: BackupAddress? = nil
        let wipe = random.number(12...20)
        for day in 10...28 {
            for twin in 0...1 where twin == 0 || random.once(in: 2) {
                revisions[twin] = twin == 0 && day == wipe ? 1 : revisions[twin] + Int64(random.number(0...20))
                let address = BackupAddress("s3://backups/etcd-202612\(day)T0\(twin)0000Z.db")
                let notes = BackupNotes(BackupOwner(members: [7], marks: [UInt64(twin)]), revision: revisions[twin])
                let job = try await StoreJob(backingUp: address, notes, keeping: rule, stores)
                for file in job.deleted {
                    #expect(files.removeValue(forKey: file) == twin && file != precious, "day \(day): \(file)")
                }
                files[address] = twin
                if twin == 0, day == wipe - 1 { precious = address }
                let own = files.count { $0.value == twin }
                #expect(
                    own <= 7 && (own <= max(rule.newest, rule.daily) + rule.newest - 1 || !job.notes.isEmpty),
                    "day \(day)")
            }
        }
    }
}
