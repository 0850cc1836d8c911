import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("Snapshots", .cluster(.one))
    struct Snapshots {
        let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        /// Takes a snapshot of the suite's cluster.
        func save(_ name: String) async throws {
            let bytes = try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                _ = try await client.put(PutRequest(key: "saved", value: "x"))
                return try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
            }
            try write(bytes, to: name)
        }

        private func write(_ bytes: [UInt8], to name: String) throws {
            try folder.write("", to: name)
            try Data(bytes).write(to: URL(filePath: folder.file(name)))
        }

        private func bytes(of name: String) throws -> [UInt8] {
            Array(try Data(contentsOf: URL(filePath: folder.file(name))))
        }

        @Test("A save says whether it compresses")
        func compression() async throws {
            let flags = ["--endpoints", try TestCluster.current.endpoints[0], "--state-dir", "state"]
            (try await folder.run(["snapshot", "save", "a.db.zst"] + flags)).expect(0, "a.db.zst is not compressed")
            let packed = try await folder.run(["snapshot", "save", "b.db.zst", "compress=true"] + flags)
            packed.expect(0, "before compression")
            #expect(!packed.output.contains("not compressed"))
        }

        @Test("A quiet restore prints nothing, except that it has taken an older backup")
        func quietRestore() async throws {
            try await save("nights/etcd-20260101T000000Z.db")
            let quiet = try await folder.run(
                "snapshot", "restore", "nights", "--data-dir", "a", "-q", "--report", "json=a.json")
            #expect(quiet.code == 0 && quiet.output.isEmpty && quiet.errors.isEmpty, "\(quiet)")
            let report = String(decoding: try bytes(of: "a.json"), as: UTF8.self)
            #expect(try await JSONSchemaCheck.problems(in: [report], against: "report.schema.json") == [])

            let newer = "nights/etcd-20260102T000000Z.db"
            try await save(newer)
            var damaged = try bytes(of: newer)
            damaged[damaged.count - 1] ^= 1
            try write(damaged, to: newer)
            let warned = try await folder.run("snapshot", "restore", "nights", "--data-dir", "b", "--quiet")
            warned.expect(0, "a newer backup is skipped")
            #expect(warned.output.isEmpty)
        }

        @Test("status shows what a snapshot contains, as text and as JSON that follows the schema")
        func status() async throws {
            try await save("a.db")
            let ended = try await folder.run("snapshot", "status", "a.db")
            ended.expect(0, "checksum OK, SHA-256", "cluster version", "never compacted", "auth disabled; 0 users")
            let json = try await folder.run("snapshot", "status", "a.db", "--format", "json")
            json.expect(0, "\"kind\": \"snapshot\"", "\"digest\": \"good\"")
            #expect(try await JSONSchemaCheck.problems(in: [json.output], against: "report.schema.json") == [])
        }

        @Test("A snapshot that was changed is shown, and the exit code is 1")
        func changed() async throws {
            try await save("a.db")
            var bytes = try bytes(of: "a.db")
            bytes[bytes.count - 1] ^= 1
            try write(bytes, to: "a.db")
            (try await folder.run("snapshot", "status", "a.db")).expect(
                1, "checksum BAD", "error: a.db does not match the checksum at its end", "use another snapshot")
            let json = try await folder.run("snapshot", "status", "a.db", "--format", "json")
            json.expect(1, "\"verdict\": \"failed\"")
            #expect(try await JSONSchemaCheck.problems(in: [json.output], against: "report.schema.json") == [])
        }

        @Test("verify checks every snapshot in a folder, and exits with 1 if one is damaged")
        func verify() async throws {
            try await save("backups/monday.db")
            (try await folder.run("snapshot", "verify", "backups")).expect(
                0, "OK backups/monday.db: ", "Verify: 1 file, all OK.")

            try write(Array(try bytes(of: "backups/monday.db").dropLast(5000)), to: "backups/tuesday.db")
            try folder.write("not a snapshot", to: "backups/notes.txt")
            (try await folder.run("snapshot", "verify", "backups")).expect(
                1, "OK backups/monday.db", "BAD backups/tuesday.db is corrupt: it is truncated",
                "Verify: 1 of 2 files BAD.")
            let json = try await folder.run("snapshot", "verify", "backups", "--format", "json")
            json.expect(1, "\"kind\": \"snapshot-checks\"")
            #expect(try await JSONSchemaCheck.problems(in: [json.output], against: "report.schema.json") == [])
        }

        @Test("Snapshots are recognised by their content, and the data folder of a stopped member is read with its log")
        func content() async throws {
            try await save("backups/etcd-snapshot-1798086000")
            try folder.write("not a snapshot", to: "backups/notes.txt")
            (try await folder.run("snapshot", "verify", "backups")).expect(
                0, "OK backups/etcd-snapshot-1798086000: ", "Verify: 1 file, all OK.")
            let flags = ["--data-dir", "new", "--format", "json", "--bump-revision", "auto", "--without-auth"]
            (try await folder.run(["snapshot", "restore", "backups/etcd-snapshot-1798086000"] + flags)).expect(
                0, "\"token\": \"restored-")
            for arguments in [["snapshot", "status"], ["snapshot", "verify"], ["usage"]] {
                (try await folder.run(arguments + ["new"])).expect(0)
            }
            (try await folder.run("snapshot", "restore", "new", "--data-dir", "again")).expect(0, "Restored 1 member")
            // Without its log, the newest writes can be missing.
            (try await folder.shell("cp new/member/snap/db copy && $ETCD_PLAYBOOK snapshot status copy")).expect(
                0, "note This is a member's database without its write-ahead log")
        }

        @Test("A file that does not exist, and a folder without snapshots, exit with 66")
        func missing() async throws {
            (try await folder.run("snapshot", "status", "no.db")).expect(66, "no.db cannot be opened: No such file")
            (try await folder.run("snapshot", "verify", "no.db")).expect(66, "no.db cannot be opened: No such file")
            try folder.write("", to: "empty/x.txt")
            (try await folder.run("snapshot", "verify", "empty")).expect(66, "empty has no file whose name ends in .db")
            (try await folder.run("snapshot", "verify")).expect(64, "Missing expected argument")
        }

        @Test("The database of a running member is refused")
        func runningMember() async throws {
            let data = try TestCluster.current.members[0].dataDirectory
            for path in [data, data + "/member/snap/db"] {
                (try await folder.run("snapshot", "status", path)).expect(
                    3, "a running process uses", "take a snapshot")
            }
        }
    }
}
