import EtcdClient
import EtcdSandbox
import EtcdV2Client
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Leaving v2", .servesV2, .cluster(.oneWithV2))
    struct LeavingV2 {
        /// A session and a v2 client on the suite's cluster, and a directory that no other test uses.
        private static func onBoth(
            _ release: EtcdRelease,
            _ body: (_ session: PlaybookSession, _ v2: EtcdV2Client, _ directory: String) async throws -> Void
        ) async throws {
            try await OnRealClusters.onCluster(of: release) { session in
                try await withEtcdV2Client(try TestCluster.of(release).clientConfiguration) { v2 in
                    try await body(session, v2, "/t\(UInt32.random(in: 0 ... .max))")
                }
            }
        }

        private static func pairs(_ session: PlaybookSession, _ directory: String) async throws -> [String: String] {
            let pairs = try await session.client.get(GetRequest(.prefix(directory))).keyValues
            return Dictionary(
                uniqueKeysWithValues: pairs.map { (String($0.keyText.dropFirst(directory.count)), $0.valueText) })
        }

        private static func step(_ action: String, _ directory: String, _ more: String = "") -> String {
            "- action: \(action)\n  with: {path: \(directory)\(more.isEmpty ? "" : ", \(more)")}"
        }

        @Test("Keys, hidden ones that are listed, and their time to live come over")
        func copy() async throws {
            try await Self.onBoth(.lane) { session, v2, directory in
                try await v2.set("\(directory)/a", "1")
                try await v2.set("\(directory)/ü b/c", "")
                try await v2.set("\(directory)/ttl", "2", V2SetOptions(ttl: 500))
                try await v2.set("\(directory)/_h/x", "3")
                try await v2.set("\(directory)/_h/_deep", "4")
                try await v2.set("\(directory)/dying", nil, V2SetOptions(ttl: 300, isDirectory: true))
                try await v2.set("\(directory)/dying/child", "5")
                try await v2.set("\(directory)/empty", nil, V2SetOptions(isDirectory: true))

                let step = Self.step("migrate-v2", directory, "hidden: [\(directory)/_h, \(directory)/_none]")
                let run = try await session.run(step)
                #expect(run.verdict == .done, "\(run.problems)")
                #expect(run.output("written") == .integer(5) && run.output("count") == .integer(5))
                #expect(
                    try await Self.pairs(session, directory)
                        == ["/a": "1", "/ü b/c": "", "/ttl": "2", "/_h/x": "3", "/dying/child": "5"])
                for (key, most) in [("ttl", 500), ("dying/child", 300)] {
                    let pair = try await session.client.get(GetRequest(key: "\(directory)/\(key)")).keyValues.first
                    let lease = try await session.client.leaseTimeToLive(pair?.lease ?? 0)
                    #expect((most - 60...most).contains(Int(lease.ttl)), "\(key): \(lease.ttl)")
                }
                let notes = run.steps[0].notes.texts.joined(separator: "\n")
                #expect(notes.contains("not found in v2: \(directory)/_none"), "\(notes)")
                #expect(notes.contains("1 directory without visible keys: \(directory)/empty"), "\(notes)")
                #expect(try await session.effects(step) == [], "a second plan shows no changes")

                let keeping = try await session.run(Self.step("migrate-v2", directory, "empty-directories: keep"))
                #expect(keeping.output("written") == .integer(1), "\(keeping.problems)")
                #expect(try await Self.pairs(session, directory)["/empty"] == "")
            }
        }

        @Test(
            "A second run copies what changed in v2, and keeps what v3 clients wrote")
        func again() async throws {
            try await Self.onBoth(.lane) { session, v2, directory in
                for key in ["a", "b", "c", "d", "e", "f"] { try await v2.set("\(directory)/\(key)", "old") }
                try await session.client.put(PutRequest(key: "\(directory)/f", value: "own"))
                let step = Self.step("migrate-v2", directory)
                let first = try await session.run(step)
                #expect(first.output("written") == .integer(5) && first.output("kept") == .integer(1))

                try await v2.set("\(directory)/a", "new")
                try await session.client.put(PutRequest(key: "\(directory)/b", value: "moved"))
                try await session.client.delete(DeleteRequest(key: "\(directory)/c"))
                try await v2.delete("\(directory)/d")
                let second = try await session.run(step)
                #expect(second.verdict == .done, "\(second.problems)")
                #expect(second.output("written") == .integer(1) && second.output("deleted") == .integer(0))
                #expect(
                    try await Self.pairs(session, directory)
                        == ["/a": "new", "/b": "moved", "/d": "old", "/e": "old", "/f": "own"])
                let failing = try await session.run(Self.step("migrate-v2", directory, "existing: fail"))
                #expect(failing.error?.message.contains("\(directory)/f exists with another value") == true)
                let pruning = Self.step("migrate-v2", directory, "prune: true, existing: overwrite")
                let third = try await session.run(pruning)
                #expect(third.verdict == .done, "\(third.problems)")
                #expect(
                    try await Self.pairs(session, directory) == ["/a": "new", "/b": "moved", "/e": "old", "/f": "old"])

                try await v2.delete(directory, V2DeleteOptions(isRecursive: true))
                let emptied = try await session.run(pruning)
                #expect(emptied.error?.message.contains("v2 has no keys here") == true, "\(emptied.problems)")
                #expect(try await Self.pairs(session, directory).count == 4)
            }
        }

        @Test("Changes are followed until the writers have moved")
        func follow() async throws {
            try await Self.onBoth(.lane) { session, v2, directory in
                try await v2.set("\(directory)/a", "0")
                try await v2.set("\(directory)/_h/a", "0")
                try await v2.set("\(directory)/beat", "x", V2SetOptions(ttl: 5))
                try await v2.set("\(directory)/gone/a", "x")
                let writer = Task {
                    for number in 1...60 {
                        try await v2.set("\(directory)/a", "\(number)")
                        try await v2.set("\(directory)/_h/a", "\(number)")
                        try await v2.set("\(directory)/n\(number)", "x")
                        if number > 3 { try await v2.delete("\(directory)/n\(number - 3)") }
                        try await v2.refresh("\(directory)/beat", ttl: 5)
                        if number == 30 { try await v2.delete("\(directory)/gone", V2DeleteOptions(isRecursive: true)) }
                        try await Task.sleep(for: .milliseconds(100))
                    }
                    try await v2.set("\(directory)/beat", "stays")
                }
                let step = Self.step("migrate-v2", directory, "hidden: [\(directory)/_h], follow: 3s")
                let run = try await session.run(step + "\n  timeout: 2m")
                try await writer.value
                #expect(run.verdict == .done, "\(run.problems)")
                #expect(
                    try await Self.pairs(session, directory) == [
                        "/a": "60", "/_h/a": "60", "/n58": "x", "/n59": "x", "/n60": "x", "/beat": "stays",
                    ])
                let beat = try await session.client.get(GetRequest(key: "\(directory)/beat")).keyValues.first
                #expect(beat?.lease == 0)
            }
        }

        @Test("Only copied keys are deleted, and hidden ones keep their directory")
        func deletion() async throws {
            try await Self.onBoth(.lane) { session, v2, directory in
                for key in ["a", "d/b", "d/_h"] { try await v2.set("\(directory)/\(key)", key) }
                let early = try await session.run(Self.step("delete-v2", directory))
                #expect(early.error?.message.contains("is not in v3 yet, and 1 key more") == true, "\(early.problems)")
                let copied = try await session.run(Self.step("migrate-v2", directory))
                #expect(copied.verdict == .done)
                try await session.client.put(PutRequest(key: "\(directory)/a", value: "moved"))

                let first = try await session.run(Self.step("delete-v2", directory))
                #expect(first.verdict == .done, "\(first.problems)")
                #expect(first.output("deleted") == .integer(2) && first.output("directories_left") == .integer(2))
                #expect(try await v2.get("\(directory)/d/_h").node?.value == "d/_h")
                let hidden = "hidden: [\(directory)/d/_h]"
                for action in ["migrate-v2", "delete-v2"] {
                    let run = try await session.run(Self.step(action, directory, hidden))
                    #expect(run.verdict == .done, "\(run.problems)")
                }
                #expect(
                    try await Self.pairs(session, directory) == ["/a": "moved", "/d/b": "d/b", "/d/_h": "d/_h"])
                await #expect { try await v2.get(directory) } throws: { ($0 as? EtcdError)?.code == .keyNotFound }
                let marks = try await session.client.get(GetRequest(.prefix("/etcd-playbook/migrate-v2\(directory)")))
                #expect(marks.count == 0)
                let left = try await session.run(Self.step("compare-v2", directory))
                #expect(left.output("count") == .integer(0) && left.output("directories") == .integer(0))
            }
        }

        @Test("10,000 keys with a time to live are copied and deleted")
        func many() async throws {
            try await Self.onBoth(.lane) { session, v2, directory in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for task in 0..<20 {
                        group.addTask {
                            for number in 0..<500 {
                                let ttl = Int64(1_000 + number)
                                try await v2.set("\(directory)/\(task)/\(number)", "\(number)", V2SetOptions(ttl: ttl))
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                let run = try await session.run(Self.step("migrate-v2", directory))
                #expect(run.verdict == .done, "\(run.problems)")
                #expect(run.output("written") == .integer(10_000))
                let pairs = try await session.client.get(GetRequest(.prefix("\(directory)/"))).keyValues
                #expect(pairs.count == 10_000 && Set(pairs.map(\.lease)).count == 10_000)
                #expect(!pairs.contains { $0.lease == 0 })
                #expect(try await session.effects(Self.step("migrate-v2", directory)) == [])
                let deleted = try await session.run(Self.step("delete-v2", directory))
                #expect(deleted.output("deleted") == .integer(10_000), "\(deleted.problems)")
                #expect(try await session.client.get(GetRequest(.prefix("\(directory)/"))).count == 10_000)
            }
        }

        @Test("Users of v2 are needed to read, and are deleted at the end")
        func access() async throws {
            var options = ClusterOptions.oneWithV2
            options.etcd = EtcdRelease.lane.binary
            try await withEtcdCluster(options) { cluster in
                var configuration = cluster.clientConfiguration
                configuration.username = "root"
                configuration.password = "v2-secret"
                try await withEtcdV2Client(configuration) { v2 in
                    try await v2.set("/a", "1")
                    try await v2.addUser("root", password: "v2-secret")
                    try await v2.enableAuth()
                    try await v2.revoke(V2Permissions(read: ["/*"], write: ["/*"]), fromRole: "guest")
                }
                try await OnRealClusters.withSession(cluster, secrets: ["V2": "v2-secret"]) { session in
                    let refused = try await session.run("- action: migrate-v2")
                    #expect(refused.error?.kind == "denied" && refused.error?.help?.contains("v2-login") == true)
                    let login = "v2-login: {username: root, password: {env: V2}}"
                    for step in ["migrate-v2\n  with: {\(login)}", "delete-v2\n  with: {\(login), access: true}"] {
                        let run = try await session.run("- action: \(step)")
                        #expect(run.verdict == .done, "\(run.problems)")
                    }
                    let left = try await session.run("- action: compare-v2")
                    #expect(left.output("access") == .integer(0) && left.output("count") == .integer(0))
                    #expect(try await session.client.get(GetRequest(key: "/a")).count == 1)
                }
            }
        }

        @Test("Without the v2 API the step says how to turn it on")
        func disabled() async throws {
            try await withEtcdCluster(.one) { cluster in
                try await OnRealClusters.withSession(cluster) { session in
                    for action in ["compare-v2", "migrate-v2", "delete-v2"] {
                        let run = try await session.run("- action: \(action)")
                        #expect(run.error?.message.contains("--enable-v2=true") == true, "\(run.problems)")
                    }
                }
            }
        }
    }
}
