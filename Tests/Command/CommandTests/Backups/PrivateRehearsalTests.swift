import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("Who can reach the copy of a rehearsal", .startsProcesses)
    struct PrivateRehearsals {
        @Test(
            "Its members have no network socket, only sockets in a folder of the user, also with a long TMPDIR")
        func sockets() async throws {
            let folder = try await Self.folderWithSnapshot(.lane)
            let temporary = "a long name, with ü " + String(repeating: "x", count: 120)
            try folder.write("", to: "\(temporary)/other")
            try folder.playbook("slow", "  - action: watch\n    with: {key: never}\n    timeout: 1h")
            let command = try await BuiltCommand.start(
                try Self.arguments("slow.yaml", .lane) + ["--events", "events.jsonl"],
                environment: ["TMPDIR": folder.file(temporary), "ETCDCTL_USER": "root:\(Self.password)"],
                folder: folder.path)
            defer { command.signal(SIGKILL) }
            try await eventually("the step waits") {
                command.status != nil || (try? folder.read("events.jsonl"))?.contains("\"event\":\"waiting\"") == true
            }
            try #require(command.status == nil, "\(command.errors)")

            let members = Self.names(in: "/proc").filter { process in
                let line = Self.text("/proc/\(process)/cmdline")
                return line.contains("--data-dir") && line.contains(folder.path)
            }
            #expect(members.count == 3)
            for member in members {
                let listeners = Self.listeners(of: member)
                #expect(listeners.ports.isEmpty)
                #expect(listeners.files.count == 3)
                let home = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(member)/cwd")
                #expect(try FileManager.default.attributesOfItem(atPath: home)[.posixPermissions] as? Int == 0o700)
                #expect(Set(listeners.files).isSubset(of: Self.names(in: home)))
            }
            command.signal(SIGTERM)
            _ = await command.wait()
            #expect(Self.names(in: folder.file(temporary)) == ["other"])
        }

        @Test("Nothing of it stays on disk after the command is killed with its process group")
        func killed() async throws {
            let folder = try await Self.folderWithSnapshot(.v35)
            try folder.write("", to: "it's tmp/other")
            try folder.playbook("slow", "  - action: watch\n    with: {key: never}\n    timeout: 1h")
            let command = try await BuiltCommand.start(
                try Self.arguments("slow.yaml", .v35) + ["--events", "events.jsonl"],
                environment: ["TMPDIR": folder.file("it's tmp")], folder: folder.path)
            defer { command.signal(SIGKILL) }
            try await eventually("the step waits") {
                command.status != nil || (try? folder.read("events.jsonl"))?.contains("\"event\":\"waiting\"") == true
            }
            // The folders of the copy and of its journal.
            try #require(Self.names(in: folder.file("it's tmp")).count == 3, "\(command.errors)")
            await command.kill()
            try await eventually("the directorys are gone") { Self.names(in: folder.file("it's tmp")) == ["other"] }
            try await eventually("no process is left") {
                !Self.names(in: "/proc").contains { Self.text("/proc/\($0)/cmdline").contains(folder.path) }
            }
        }

        @Test(
            "Logins, metrics and changes of members work there", arguments: ["grpc", "json-gateway"])
        func steps(format: String) async throws {
            // The gateway of 3.4 has no hashes, so it cannot serve a rehearsal.
            guard format == "grpc" || EtcdRelease.lane.version >= "3.5" else { return }
            let folder = try await Self.folderWithSnapshot(.lane)
            try folder.playbook(
                "work",
                cluster:
                    "cluster: {endpoints: ['http://127.0.0.1:1'], wire-format: \(format), username: root, password: {env: PASSWORD}}\n",
                """
                  - action: check-health
                  - action: put
                    with: {key: rehearsed, value: x}
                  - {action: defragment, with: {min-reclaim: 0B}}
                  - action: assert
                    with: {that: ['member("m1").db_quota > 1GiB']}
                  - action: member-remove
                    with: {member: "name:m3", even-if-healthy: true}
                """)
            let ended = try await folder.run(
                try Self.arguments("work.yaml", .lane), environment: ["PASSWORD": Self.password])
            ended.expect(0, "Every member has the hash of the snapshot", "Rehearsal: done")
            #expect(!ended.errors.contains("without authentication"))
        }

        private static let password = "open-sesame-0123"

        private static func arguments(_ playbook: String, _ release: EtcdRelease) throws -> [String] {
            ["rehearse", playbook, "--snapshot", "s.db", "--members", "3", "--etcd", try release.binary.resolve()]
        }

        /// A folder with `s.db`, the snapshot of a cluster with authentication.
        private static func folderWithSnapshot(_ release: EtcdRelease) async throws -> PlaybookFolder {
            let bytes = try await withEtcdCluster(ClusterOptions(members: 1, etcd: release.binary)) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    try await client.userAdd("root", password: password)
                    try await client.userGrantRole("root", role: "root")
                    try await client.authEnable()
                }
                var configuration = cluster.clientConfiguration
                configuration.username = "root"
                configuration.password = password
                return try await withEtcdClient(configuration) { client in
                    try await client.snapshot { try await $0.reduce(into: [UInt8]()) { $0 += $1.bytes } }
                }
            }
            let folder = try PlaybookFolder()
            try Data(bytes).write(to: URL(filePath: folder.file("s.db")))
            return folder
        }

        /// The TCP addresses of a process, and the names of the Unix sockets at which it listens; see proc(5).
        private static func listeners(of process: String) -> (ports: [String], files: [String]) {
            let open = names(in: "/proc/\(process)/fd").compactMap {
                try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/fd/\($0)")
            }
            func rows(_ table: String, inode: Int) -> [[String]] {
                text("/proc/\(process)/net/\(table)").split(separator: "\n")
                    .map { $0.split(separator: " ").map(String.init) }
                    .filter { $0.count > inode && open.contains("socket:[\($0[inode])]") }
            }
            let accepts = "00010000"
            return (
                (rows("tcp", inode: 9) + rows("tcp6", inode: 9)).map { $0[1] },
                rows("unix", inode: 6).filter { $0[3] == accepts }.compactMap(\.last)
            )
        }

        private static func names(in folder: String) -> [String] {
            (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        }

        private static func text(_ path: String) -> String {
            String(decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(), as: UTF8.self)
        }
    }
}
