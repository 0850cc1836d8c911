import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// Each input is far larger than the caps on memory, files and processor time under which the command runs.
    @Suite("The limits of inputs", .cluster(.one))
    struct Limits {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        /// 1 GiB of memory, files of 256 MiB, and a minute of a processor.
        private func capped(_ arguments: String, with variables: String = "") async throws -> Ended {
            try await folder.shell("ulimit -d 1048576 -f 262144 -t 60; \(variables) \"$ETCD_PLAYBOOK\" \(arguments)")
        }

        /// A frame of zstd with these bytes, and then gigabytes of zeros.
        private func writeBomb(_ start: some Collection<UInt8>, to name: String) throws {
            func head(_ size: Int, kind: Int) -> [UInt8] { (0..<3).map { UInt8((size << 3 | kind) >> (8 * $0) & 255) } }
            let zeros = Array(repeating: head(1 << 17, kind: 2) + [0], count: 1 << 16).joined()
            let frame =
                [0x28, 0xB5, 0x2F, 0xFD, 0, 0x38] + head(start.count, kind: 0) + start + zeros + head(0, kind: 1)
            try Data(frame).write(to: URL(filePath: folder.file(name)))
        }

        @Test(
            "A file without an end is refused",
            arguments: [
                ("snapshot status a.db --decrypt-with /dev/zero", "", 78, "exceeds the limit of 1 MiB"),
                ("snapshot list s3://b/", "AWS_CONFIG_FILE=/dev/zero", 78, "exceeds the limit of 16 MiB"),
                ("snapshot list s3://b/", "AWS_SHARED_CREDENTIALS_FILE=/dev/zero", 78, "exceeds the limit of 16 MiB"),
                ("validate - </dev/zero", "", 65, "larger than 1048576 bytes"),
            ] as [(String, String, Int32, String)])
        func endless(arguments: String, variables: String, code: Int32, words: String) async throws {
            (try await capped(arguments, with: variables)).expect(code, words)
        }

        @Test("A key can come from a pipe, and a signal ends the wait for it")
        func pipe() async throws {
            let stored = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../StoredFiles")
                .path
            let status = "snapshot status '\(stored)/version-3/backup.db.zst.age' --decrypt-with"
            (try await capped("\(status) <(sleep 0.3; cat '\(stored)/age.key')")).expect(0)
            // The shell's open returns when the command has opened the pipe, too.
            let line = "mkfifo key; \"$ETCD_PLAYBOOK\" \(status) key & exec 3>key; kill $!; wait $!"
            // The signal comes just after the command has begun to watch for it, so each round is a race.
            for _ in 0..<30 { (try await folder.shell("rm -f key; \(line)")).expect(143) }
        }

        @Test("A compressed file that only begins like a database does not fill TMPDIR")
        func database() async throws {
            let endpoint = try TestCluster.current.endpoints[0]
            (try await folder.run("snapshot", "save", "a.db", "--endpoints", endpoint)).expect(0)
            try writeBomb(try Data(contentsOf: URL(filePath: folder.file("a.db"))).prefix(16_384), to: "bomb.db")
            (try await capped("snapshot status bomb.db")).expect(1, "its content exceeds the limit of 64 MiB")
        }

        @Test("A compressed file with changes does not fill the memory")
        func changes() async throws {
            let stored = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../StoredFiles")
                .path
            let segment = try #require(
                try FileManager.default.subpathsOfDirectory(atPath: stored).filter { $0.hasSuffix(".seg") }.min())
            let place = URL(filePath: "\(stored)/\(segment)").deletingLastPathComponent()
            let name = URL(filePath: segment)
            let top = place.deletingLastPathComponent().deletingLastPathComponent()
            try FileManager.default.copyItem(atPath: top.standardized.path, toPath: folder.file("place"))
            try writeBomb(Array("etcdlog2".utf8), to: "place/" + name.pathComponents.suffix(3).joined(separator: "/"))
            let ended = try await capped("snapshot verify place")
            ended.expect(1, "exceeds the limit of 2 GiB")
        }

        @Test("A listing without an end is refused")
        func listing() async throws {
            let page =
                "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>"
                + "</ListBucketResult>"
            let store = try RawServer { connection in
                while connection.readHead() != nil {
                    connection.write("HTTP/1.1 200 OK\r\nContent-Length: \(page.utf8.count)\r\n\r\n\(page)")
                }
            }
            let variables =
                "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_ENDPOINT_URL=http://127.0.0.1:\(store.port)"
            let ended = try await capped("snapshot list s3://backups/etcd/", with: variables)
            ended.expect(1, "never ends: the server keeps sending the same page")
        }
    }
}
