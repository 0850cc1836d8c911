import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookRecord
import TestSupport
import Testing

extension Command {
    @Suite("Rehearsals", .cluster(.three))
    struct Rehearsals {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private var endpoints: [String] { get throws { try TestCluster.current.endpoints } }

        @Test("A playbook runs on a copy with as many members, and the live cluster is unchanged")
        func live() async throws {
            try folder.playbook(
                "change",
                """
                  - action: snapshot
                    with: {to: backup.db}
                  - action: put
                    with: {key: rehearsed, value: x}
                  - {action: defragment, with: {min-reclaim: 0B}}
                  - action: delete
                    with: {prefix: ""}
                  - action: assert
                    with: {that: [len(cluster.members) == 3]}
                """)
            let before = try await revision(endpoints)
            let flags = ["--endpoints", try endpoints.joined(separator: ",")]
            let ended = try await folder.run(
                ["rehearse", "change.yaml", "--report", "json=r.json", "--report", "prometheus=r.prom"] + flags)
            ended.expect(
                0, "Rehearsal of change", "Every member has the hash of the snapshot", "not part of a rehearsal",
                "Rehearsal: done")
            #expect(try await revision(endpoints) == before)
            #expect(folder.names == ["change.yaml", "r.json", "r.prom"])
            #expect(try folder.read("r.prom").contains("\netcd_playbook_recovery_seconds{"))
            let problems = try await JSONSchemaCheck.problems(
                in: [folder.read("r.json")], against: "report.schema.json")
            #expect(problems == [])
        }

        @Test("rehearse-backup checks the newest backup of a folder without a cluster, and fails if it is damaged")
        func backup() async throws {
            let bytes = try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                _ = try await client.put(PutRequest(key: "saved", value: "x"))
                return try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
            }
            try folder.write("not a snapshot, and older", to: "backups/old.db")
            // A copy of an older backup has a newer date.
            try Data(bytes).write(to: URL(filePath: folder.file("backups/etcd-\(Self.stamp(hoursAgo: 50)).db")))
            try Data(bytes).write(to: URL(filePath: folder.file("backups/new.db")))
            let playbook = "\(DocumentedPage.root)/playbooks/rehearse-backup.yaml"
            let command = ["rehearse", playbook, "--snapshot", "backups", "--members", "1"]
            (try await folder.run(command)).expect(0, "from backups/new.db", "Rehearsal: done")

            try Data(bytes.dropLast(5000)).write(to: URL(filePath: folder.file("backups/new.db")))
            (try await folder.run(command)).expect(1, "backups/new.db is corrupt")
        }

        private static func stamp(hoursAgo hours: Int64) -> String {
            Timestamp(milliseconds: Timestamp.now().milliseconds - hours * 3_600_000).stamp
        }

        @Test("A rehearsal fails if the newest backup is old, or has lost most keys")
        func newest() async throws {
            func save(hoursAgo hours: Int64, keys: Int) async throws -> String {
                let name = "backups/etcd-\(Self.stamp(hoursAgo: hours)).db"
                let bytes = try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                    _ = try await client.delete(DeleteRequest(.prefix("kept/")))
                    for number in 0..<keys { _ = try await client.put(PutRequest(key: "kept/\(number)", value: "x")) }
                    return try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
                }
                try folder.write("", to: name)
                try Data(bytes).write(to: URL(filePath: folder.file(name)))
                return name
            }
            try folder.playbook("simple", version: 2, "  - action: check-health")
            let command = ["rehearse", "simple.yaml", "--snapshot", "backups", "--report", "json=r.json"]
            let old = try await save(hoursAgo: 75, keys: 40)
            (try await folder.run(command)).expect(1, "the newest backup, \(old), is 3 days old")
            #expect(try folder.read("r.json").contains("\"age\": 2700"))

            let playbook = "\(DocumentedPage.root)/playbooks/rehearse-backup.yaml"
            let shipped = ["rehearse", playbook, "--snapshot", "backups", "--members", "1"]
            (try await folder.run(shipped)).expect(1, "The newest backup is too old")
            (try await folder.run(shipped + ["--set", "max_age=4d"])).expect(0, "3 days old", "Rehearsal: done")
            // A backup of the week before shows that this is the schedule.
            _ = try await save(hoursAgo: 75 + 7 * 24, keys: 40)
            (try await folder.run(shipped)).expect(0, "two backups are too few to tell", "Rehearsal: done")

            let new = try await save(hoursAgo: 1, keys: 4)
            (try await folder.run(command)).expect(1, "\(new) has", "and the previous backup, \(old), has")
        }

        @Test(
            "A quiet rehearsal fails if the backups have stopped, and passes if they are weekly",
            arguments: [([30, 31, 32], 1), ([3, 4, 5], 1), ([30], 1), ([3, 10], 0), ([3], 1)] as [([Int64], Int32)])
        func stopped(daysAgo: [Int64], code: Int32) async throws {
            let bytes = try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
            }
            for days in daysAgo {
                let name = "backups/etcd-\(Self.stamp(hoursAgo: 24 * days)).db"
                try folder.write("", to: name)
                try Data(bytes).write(to: URL(filePath: folder.file(name)))
            }
            try folder.playbook("check", "  - action: check-health")
            let ended = try await folder.run("rehearse", "check.yaml", "--snapshot", "backups", "--quiet")
            if daysAgo == [3, 10] {
                #expect(ended.code == code && ended.output.isEmpty && ended.errors.isEmpty, "\(ended)")
            } else {
                ended.expect(code, "is \(daysAgo[0]) days old")
            }
        }

        @Test("A user with a client certificate can rehearse a cluster with authentication")
        func certificate() async throws {
            let bytes = try await withEtcdCluster(.one) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    try await client.userAdd("root", password: "secret")
                    try await client.userGrantRole("root", role: "root")
                    try await client.authEnable()
                }
                var configuration = cluster.clientConfiguration
                configuration.username = "root"
                configuration.password = "secret"
                return try await withEtcdClient(configuration) { client in
                    try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
                }
            }
            try Data(bytes).write(to: URL(filePath: folder.file("s.db")))
            try folder.playbook("change", "  - action: put\n    with: {key: rehearsed, value: x}")
            let certificates = try await TestCertificates()
            let files = try await certificates.client(commonName: "root")
            let flags = ["--endpoints", "https://127.0.0.1:1", "--cert", files.certificate, "--key", files.key]
            let ended = try await folder.run(
                ["rehearse", "change.yaml", "--snapshot", "s.db", "--members", "1"] + flags)
            ended.expect(0, "runs without authentication", "Rehearsal: done; wrote 1 key")
            let without = try await folder.run("rehearse", "change.yaml", "--snapshot", "s.db", "--members", "1")
            without.expect(0, "runs without authentication", "Rehearsal: done; wrote 1 key")
            // Its files go with it.
            withExtendedLifetime(certificates) {}
        }
    }
}
