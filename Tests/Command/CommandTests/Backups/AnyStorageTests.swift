import EtcdClient
import EtcdSandbox
import Foundation
import Synchronization
import SystemTools
import TestSupport
import Testing

extension Command {
    /// Backups that other programs have copied or packed, and destinations that are full.
    @Suite("Backups on any storage", .cluster(.one))
    struct AnyStorage {
        private let folder: PlaybookFolder
        private let connection: [String: String]

        init() throws {
            folder = try PlaybookFolder()
            connection = ["ETCDCTL_ENDPOINTS": try TestCluster.current.endpoints.joined(separator: ",")]
        }

        private func save(_ name: String, _ arguments: String...) async throws {
            (try await folder.run(["snapshot", "save", name] + arguments, environment: connection)).expect(0)
        }

        private func bytes(of name: String) throws -> [UInt8] {
            Array(try Data(contentsOf: URL(filePath: folder.file(name))))
        }

        @Test("A copy in a bucket is compared with the one before it", arguments: [false, true])
        func copied(isEncrypted: Bool) async throws {
            let server = try BucketServer()
            try folder.write(
                "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU", to: "age.key")
            let recipient = "encrypt-for=age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"
            try await save("few.db", isEncrypted ? recipient : "compress=true")
            try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                let keys = try await client.get(GetRequest(.all)).count
                for number in 0..<(keys + 10) { try await client.put("\(isEncrypted)/\(number)", "x") }
            }
            try await save("many.db", isEncrypted ? recipient : "compress=true")
            let now = Int(Date().timeIntervalSince1970)
            let earlier = "prod/etcd-\(now - 90_000).db"
            let newest = "prod/etcd-\(now - 3600).db"
            server.put(earlier, try bytes(of: "many.db"))
            server.put(newest, try bytes(of: "few.db"))
            let flags = ["s3://backups/prod", "--decrypt-with", "age.key"]
            (try await folder.run(["snapshot", "status"] + flags, environment: server.environment))
                .expect(0, newest, "the earlier backup s3://backups/\(earlier) has a higher revision")
            // The newest is fetched once, and a header saves the other one.
            let fetched = server.requests.filter { $0.method == "GET" && !$0.name.isEmpty && $0.fields["range"] == nil }
            #expect(fetched.map(\.name) == (isEncrypted ? [newest] : [newest, earlier]))
            try folder.playbook("look", Steps.status)
            let etcd = ["--etcd", try EtcdRelease.v35.binary.resolve()]
            (try await folder.run(
                ["rehearse", "look.yaml", "--snapshot"] + flags + etcd, environment: server.environment))
                .expect(1, "the previous backup, s3://backups/\(earlier), has")
        }

        @Test("An old backup does not become new when rclone copies it to a bucket")
        func dateOfCopy() async throws {
            let server = try BucketServer()
            try await save("backup.db")
            let written = Date().timeIntervalSince1970 - 27 * 86_400 - 3600
            server.put(
                "prod/backup.db", try bytes(of: "backup.db"),
                metadata: [(name: "x-amz-meta-mtime", value: "\(written)")])
            try folder.playbook("look", Steps.status)
            (try await folder.run(
                ["rehearse", "look.yaml", "--snapshot", "s3://backups/prod/"], environment: server.environment))
                .expect(1, "is 27 days old")
        }

        @Test("A newer file that is not used is named, also in a quiet run")
        func passedOver() async throws {
            try await save("old/etcd-20200101T000000Z.db")
            try await save("old/new/etcd-20200102T000000Z.db")
            let words = "old/new/etcd-20200102T000000Z.db"
            (try await folder.run("snapshot", "status", "old", "--quiet")).expect(0, "is skipped", words)
            (try await folder.run("snapshot", "status", "old", "--format", "json"))
                .expect(0, "is skipped", #""doubts": []"#)
            for command in ["list", "verify"] { (try await folder.run("snapshot", command, "old")).expect(0, words) }
            try folder.write("BZh91AY&SY", to: "old/etcd-20200103T000000Z.db.bz2")
            (try await folder.shell("cd old; ln -s new/*.db link.db")).expect(0)
            (try await folder.run("snapshot", "status", "old")).expect(3, "old/link.db is a symlink")
            (try await folder.shell("touch -d 2019-01-01 old/link.db")).expect(0)
            (try await folder.run("snapshot", "status", "old"))
                .expect(0, "bzip2 -dk old/etcd-20200103T000000Z.db.bz2", "old/link.db is a symlink")
            try await save("old/etcd-20200105T000000Z.db")
            #expect(try await !folder.run("snapshot", "status", "old").errors.contains("skipped"))
            (try await folder.run("snapshot", "status", "old", "--at", "2020-01-04T00:00:00Z"))
                .expect(78, "the last snapshot before that point is old/etcd-20200101T000000Z.db")
        }

        @Test("An archive is read, or named with the command that unpacks it")
        func archives() async throws {
            try await save("packed.db")
            try await save("frame", "compress=true")
            let script = #"""
                import bz2, lzma, tarfile, zipfile
                data, frame = open("packed.db", "rb").read(), open("frame", "rb").read()
                for name, mode in ("a.tar", "w"), ("a.tgz", "w:gz"), ("a.tar.xz", "w:xz"):
                    with tarfile.open(name, mode, format=tarfile.GNU_FORMAT) as file: file.add("packed.db")
                open("a.xz", "wb").write(lzma.compress(data))
                open("a.bz2", "wb").write(bz2.compress(data))
                with zipfile.ZipFile("second.zip", "w", zipfile.ZIP_DEFLATED) as file:
                    file.writestr("README", "the backup of today")
                    file.write("packed.db")
                with zipfile.ZipFile("lzma.zip", "w", zipfile.ZIP_LZMA) as file: file.write("packed.db")
                open("parallel.zst", "wb").write(b"\x50\x2a\x4d\x18\4\0\0\0" + len(frame).to_bytes(4, "little") + frame)
                open("long.zst", "wb").write(frame[:5] + bytes([21 << 3]) + frame[6:])
                """#
            try folder.write(script, to: "pack.py")
            (try await folder.shell("python3 pack.py")).expect(0)
            (try await folder.run("snapshot", "verify", "parallel.zst")).expect(0)
            for command in [
                "tar -xf a.tar", "tar -xzf a.tgz", "tar -xf a.tar.xz", "xz -dk a.xz", "bzip2 -dk a.bz2",
                "unzip second.zip", "unzip lzma.zip", "zstd -d --long=31 long.zst",
            ] {
                let run = try await folder.run("snapshot", "status", String(command.split(separator: " ").last ?? ""))
                run.expect(66, command)
                #expect(!"\(run)".contains("corrupt"))
            }
            (try await folder.run("snapshot", "verify", "a.xz")).expect(66, "xz -dk a.xz")
            (try await folder.run("diff", "a.tgz", "packed.db")).expect(66, "tar -xzf a.tgz")
        }

        @Test(
            "A path that looks like a remote is written here, with a warning", arguments: ["nas:a.db", "rclone:a.db"])
        func looksRemote(name: String) async throws {
            (try await folder.run("snapshot", "save", name, environment: connection)).expect(0, "is on this host")
            #expect(try !bytes(of: name).isEmpty)
            (try await folder.run("snapshot", "verify", name)).expect(0, "is on this host")
        }

        @Test("A full bucket loses only what retention would not keep without the new backup")
        func full() async throws {
            let isFull = Flag()
            let server = try BucketServer { isFull.isSet && $0.method == "PUT" ? "507 Insufficient Storage" : nil }
            func save(_ day: Int, keep: Int) async throws -> Ended {
                // After a deletion, the step waits for the store as long as its timeout allows.
                let arguments = "to: 's3://backups/etcd-2020010\(day)T000000Z.db', keep: \(keep)"
                let timeout = keep < 4 ? "40s" : "1h"
                try folder.playbook("full", "  - {action: snapshot, with: {\(arguments)}, timeout: \(timeout)}")
                return try await folder.run(
                    "run", "full.yaml", environment: connection.merging(server.environment) { $1 })
            }
            for day in 1...4 { (try await save(day, keep: 4)).expect(0) }
            isFull.isSet = true
            (try await save(5, keep: 4)).expect(1, "no space left")
            var backups: [String] { server.objects.keys.filter { !$0.contains(".retention-") }.sorted() }
            #expect(backups.count == 4)
            (try await save(5, keep: 2)).expect(1, "has deleted 2 old snapshots")
            #expect(backups == ["etcd-20200103T000000Z.db", "etcd-20200104T000000Z.db"])
        }
    }

    @Suite("A store that takes nothing", .cluster(.one))
    struct StalledStore {
        @Test("A defragmentation ends meanwhile, with room in TMPDIR and without")
        func defragmentation() async throws {
            let folder = try PlaybookFolder()
            let cluster = try TestCluster.current
            try await withEtcdClient(cluster.clientConfiguration) { client in
                // More than the command and the connection hold in memory.
                let value = String(repeating: "x", count: 1_000_000)
                for number in 0..<70 { try await client.put("large/\(number)", value) }
                for temporary in [folder.file(""), folder.file("missing")] {
                    let isOpen = Flag()
                    defer { isOpen.isSet = true }
                    let server = try BucketServer { request in
                        while request.query["partNumber"] != nil, !isOpen.isSet { usleep(20_000) }
                        return nil
                    }
                    let own = ["ETCDCTL_ENDPOINTS": cluster.endpoints[0], "TMPDIR": temporary]
                    let save = try await BuiltCommand.start(
                        ["snapshot", "save", "s3://backups/a.db"], environment: server.environment.merging(own) { $1 })
                    try await eventually("the upload has begun") {
                        server.requests.contains { $0.query["partNumber"] != nil }
                    }
                    _ = try await client.defragment(client.endpoints[0], options: .timeout(.manyHours))
                    #expect(save.status == nil && server.objects.isEmpty)
                    isOpen.isSet = true
                    #expect(await save.wait(within: .manyHours) == .exited(0), "\(save.output) \(save.errors)")
                    try Data(try #require(server.objects["a.db"]).bytes).write(to: URL(filePath: folder.file("a.db")))
                    (try await folder.run("snapshot", "verify", "a.db")).expect(0)
                    #expect(server.openUploads == 0)
                }
            }
        }
    }
}

private final class Flag: Sendable {
    private let state = Mutex(false)

    var isSet: Bool {
        get { state.withLock { $0 } }
        set { state.withLock { $0 = newValue } }
    }
}
