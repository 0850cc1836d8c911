import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// Backups in a bucket, from the first snapshot to the restored member.
    @Suite("Backups in a bucket", .cluster(.one))
    struct BucketBackups {
        private static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
        private static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"

        private let folder: PlaybookFolder
        private let server: BucketServer

        init() throws {
            folder = try PlaybookFolder()
            server = try BucketServer()
        }

        private func run(_ arguments: String...) async throws -> Ended {
            try await folder.run(arguments, environment: server.environment)
        }

        @Test("The keys of a profile do not stand in for its program")
        func failedLogin() async throws {
            var environment = server.environment
            let keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].map {
                "\($0.lowercased()) = \(environment.removeValue(forKey: $0) ?? "")"
            }
            try folder.write(
                (["[default]", "credential_process = false"] + keys).joined(separator: "\n"), to: "config")
            environment["AWS_CONFIG_FILE"] = folder.file("config")
            environment["ETCDCTL_ENDPOINTS"] = try TestCluster.current.endpoints.joined(separator: ",")
            let plan = try await folder.run(
                ["snapshot", "save", "s3://backups/a.db", "--dry-run"], environment: environment)
            plan.expect(77, "credential_process")
            #expect(server.requests.isEmpty)
        }

        @Test("An encrypted snapshot is stored, checked, restored and rotated")
        func nightly() async throws {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            try await withEtcdClient(TestCluster.current.clientConfiguration) { try await $0.put("bucket/key", "x") }
            try folder.write(Self.secret, to: "age.key")
            try folder.playbook(
                "nightly",
                """
                  - id: backup
                    action: snapshot
                    with:
                      to: "s3://backups/etcd-${{ run.stamp }}.db"
                      compress: true
                      encrypt-for: [\(Self.recipient)]
                      keep: 1
                  - action: export
                    with: {prefix: bucket/, to: "s3://backups/keys/${{ run.stamp }}.json", compress: true}
                """)
            (try await run("run", "nightly.yaml", "--endpoints", endpoints)).expect(0)
            let first = try #require(server.objects.keys.first { $0.hasPrefix("etcd-") })
            #expect(server.objects[first]?.bytes.starts(with: "age-encryption.org/v1\n".utf8) == true)
            #expect(server.openUploads == 0)

            let address = "s3://backups/\(first)"
            let closed = try await run("snapshot", "status", address)
            closed.expect(78, "is encrypted, and no key is given")
            let status = try await run("snapshot", "status", address, "--decrypt-with", "age.key")
            status.expect(0, "checksum OK")
            (try await run("snapshot", "verify", "s3://backups/", "--decrypt-with", "age.key")).expect(0, "1 file")
            let restored = try await run(
                "snapshot", "restore", address, "--decrypt-with", "age.key", "--data-dir", "restored")
            restored.expect(0)
            #expect(FileManager.default.fileExists(atPath: folder.file("restored/member/snap/db")))

            // The time in the name has seconds.
            try await Task.sleep(for: .seconds(1.1))
            (try await run("run", "nightly.yaml", "--endpoints", endpoints)).expect(0)
            let remaining = server.objects.keys.filter { $0.hasPrefix("etcd-") }
            #expect(remaining.count == 1 && !remaining.contains(first))

            let keys = try #require(server.objects.keys.first { $0.hasPrefix("keys/") })
            try folder.playbook(
                "import",
                """
                  - action: import
                    with: {from: "s3://backups/\(keys)"}
                """)
            let imported = try await run("run", "import.yaml", "--endpoints", endpoints)
            imported.expect(0, "unchanged: 1")
        }

        @Test("The newest backup of a cluster counts, also in a folder further down")
        func subfolders() async throws {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            for name in ["etcd-20260101T000000Z.db", "later/etcd-20260102T000000Z.db"] {
                (try await run("snapshot", "save", "s3://backups/nested/\(name)", "--endpoints", endpoints)).expect(0)
            }
            server.put("nested/staging/etcd-20260103T000000Z.db", [1])
            let status = try await run("snapshot", "status", "s3://backups/nested", "--format", "json")
            status.expect(0, "later/etcd-20260102T000000Z.db", #""doubts": []"#)
        }

        @Test("A store that refuses or fails leaves the earlier backups, and the message says what to do")
        func refused() async throws {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            server.put("etcd-20200101T000000Z.db", [1])
            try folder.playbook(
                "one",
                """
                  - action: snapshot
                    with: {to: "s3://backups/etcd-${{ run.stamp }}.db", keep: 1}
                """)
            var environment = server.environment
            environment["AWS_SECRET_ACCESS_KEY"] = "another-secret"
            let refused = try await folder.run(
                ["run", "one.yaml", "--endpoints", endpoints], environment: environment)
            refused.expect(77, "AWS_SECRET_ACCESS_KEY")
            #expect(!"\(refused)".contains("another-secret"))
            (try await run("run", "one.yaml", "--endpoints", endpoints)).expect(0)
            #expect(server.objects["etcd-20200101T000000Z.db"] != nil)
        }
    }
}
