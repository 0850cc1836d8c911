import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookRecord
import TestSupport
import Testing

extension Command.Accidents {
    /// The judge is the value that etcd had for each key just before it was damaged.
    @Test("Among cleanups and other accidents, one of the first five incidents is exactly the accident")
    func incidents() async throws {
        // Compactions would disturb the other tests.
        try await withEtcdCluster(.one) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let seeds = Repetitions.first(6, of: UInt64(1)...100)
                var missed: [UInt64] = []
                for seed in seeds {
                    let app = Scene(client: client, prefix: "/app\(seed)/", folder: try PlaybookFolder())
                    if try await !round(seed, app) { missed.append(seed) }
                }
                print("incidents: \(seeds.count - missed.count) of \(seeds.count) rounds were exact; missed \(missed)")
                #expect(missed.count * 20 <= seeds.count)
            }
        }
    }

    private func round(_ seed: UInt64, _ app: Scene) async throws -> Bool {
        let damaged = try await damage(seed, app)
        let flag = seed % 3 == 2 ? "--overwrite" : "--limit=50"
        let listed = try await app.undelete("--format", "json", flag)
        let rows = try JSONDecoder().decode(LostKeysRecord.self, from: Data(listed.output.utf8)).incidents ?? []
        guard
            let row = rows.prefix(5).first(where: {
                $0.deleted + $0.overwritten == damaged.count && "\($0.prefix)" == app.prefix + "users/"
            })
        else { return false }
        if seed.isMultiple(of: 2) {
            let before = try await app.keys()
            let ended = try await app.undelete("--yes", flag)
            let after = try await app.keys()
            let counts = ended.errors.firstMatch(of: /Not restored: (\d+) deleted keys? and (\d+)/)
            let counted = [counts?.1, counts?.2].compactMap { Int($0 ?? "") }.reduce(0, +)
            let isCounted = counted >= damaged.count { after[$0.key] != $0.value }
            #expect(ended.code == 3 ? after == before : ended.code == 0 && isCounted, "seed \(seed): \(ended)")
        }
        // The command means the same after further writes, and when it is repeated.
        try await app.put("users/late")
        try await app.delete("users/late")
        let expected = try await app.keys().merging(damaged) { $1 }
        for _ in 0..<2 {
            _ = try await app.folder.run(
                row.command.split(separator: " ").dropFirst().map(String.init) + ["--yes", "--state-dir", "state"])
        }
        return try await app.keys() == expected
    }

    /// - Returns: the values that the accident has destroyed.
    private func damage(_ seed: UInt64, _ app: Scene) async throws -> [String: String] {
        var random = SeededGenerator(seed: seed)
        var jobs = 0
        var damaged = [String: String]()
        func work(_ counts: ClosedRange<Int>) async throws {
            for _ in 0..<random.number(counts) {
                jobs += 1
                try await app.put("jobs/\(jobs)")
                try await app.put("cursor", "\(jobs)")
                try await app.delete("jobs/\(jobs - 1)")
            }
        }
        func fill(_ folder: String, _ counts: ClosedRange<Int>) async throws -> [String] {
            let keys = (1...random.number(counts)).map { "\(folder)/\($0)" }
            for key in keys { try await app.put(key, "\(random.next())") }
            return keys
        }
        func cleanUp(_ folder: String) async throws {
            guard random.once(in: 2) else { return }
            let keys = try await fill(folder, 2...12)
            for key in random.once(in: 2) ? [folder + "/"] : keys { try await app.delete(key) }
            try await work(0...3)
        }
        var users = try await fill("users", 4...20)
        _ = try await fill("config", 2...9)
        if random.once(in: 3) { try await app.client.compact(CompactRequest(revision: app.put("cursor"))) }
        if random.once(in: 4) { try await app.delete(users.removeLast()) }
        try await work(5...12)
        if random.once(in: 4) { try await app.delete("config/") }
        try await cleanUp("cache")
        for key in seed % 3 == 0 ? ["users/"] : users + ["users/new"] {
            if key == users.last { try await app.put("users/new") }
            let revision = seed % 3 == 2 ? try await app.put(key, "wrong") : try await app.delete(key)
            damaged.merge(
                try await app.keys(at: revision - 1).filter { seed % 3 == 0 ? $0.key.hasPrefix(key) : $0.key == key }
            ) { $1 }
            try await work(0...1)
        }
        try await cleanUp("tmp")
        if random.once(in: 4) { try await app.delete("config/") }
        return damaged
    }

    @Test("In each kind of accident, every damaged key is restored or counted in the last lines")
    func randomKinds() async throws {
        let seeds = Repetitions.first(2, of: 0..<20).count
        let suites = "\(DocumentedPage.root)/Tests/Suites"
        try await withEtcdCluster(.one) { cluster in
            let script = "PYTHONPATH='\(suites)' python3 -B '\(suites)/Accidents/main.py' \(cluster.endpoints[0])"
            try await PlaybookFolder().shell("\(script) \(seeds) \"$ETCD_PLAYBOOK\"", within: .seconds(150 * seeds))
                .expect(0, "\(seeds) seeds")
        }
    }

    @Test("A row names its namespace and kinds, a rollout gets none, and each command works with --yes")
    func kubernetesRows() async throws {
        try await withEtcdCluster(.one) { cluster in
            let app = Scene(
                client: try EtcdClient(cluster.clientConfiguration), prefix: "/registry/", folder: try PlaybookFolder())
            defer { app.client.close() }
            let owned = #"{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Any","name":"a","uid":"a"}]}}"#
            let own = ["secrets/old/a", "configmaps/shop/a", "secrets/shop/b"]
            let pods = (1...3).map { "pods/web/\($0)" }
            for key in own + pods { try await app.put(key, pods.contains(key) ? owned : #"{"metadata":{}}"#) }
            (try await app.run(["snapshot", "save", "nightly/etcd-20260101T000000Z.db"])).expect(0)
            try await app.delete(own[0])
            try await app.client.compact(CompactRequest(revision: app.client.put("other", "").header.revision))
            for key in [own[1], pods[0], own[2], pods[1], pods[2]] { try await app.delete(key) }

            let list = try await app.run(["undelete", "--from", "nightly"])
            list.expect(0, "2 keys deleted in namespace shop (configmap, secret)", "several incidents")
            #expect(!list.says("namespace web"), "\(list)")
            let commands = list.output.matches(of: /etcd-playbook (undelete .*)/).map {
                "$ETCD_PLAYBOOK \($0.1) --yes --state-dir state"
            }
            try #require(commands.count >= 2, "\(list)")
            try await app.folder.shell(commands[0]).expect(0, "Not restored: 1 deleted key", "secret old/a")
            let last = try await app.folder.shell(commands[1])
            #expect(last.code == 0 && !last.says("Not restored"), "\(last)")
            #expect(try await Set(app.keys().keys) == Set(own))
        }
    }

    @Test("Repeating --overwrite does not bring the accident back, but a value that a client has set back is undone")
    func repeated() async throws {
        // Other tests hold the run lock of the shared cluster.
        try await withEtcdCluster(.one) { cluster in
            let app = Scene(
                client: try EtcdClient(cluster.clientConfiguration), prefix: "/app/", folder: try PlaybookFolder())
            defer { app.client.close() }
            for value in ["bad", "good", "bad"] { try await app.put("mode", value) }
            let named = ["undelete", app.prefix + "mode", "--overwrite", "--yes", "--state-dir", "state"]
            (try await app.run(named + ["--dry-run", "--show-values"])).expect(0, "- bad", "+ good")
            (try await app.run(named)).expect(0)
            (try await app.run(named)).expect(3, "already")
            (try await app.undelete("--yes", "--overwrite")).expect(3, "were a repair")
            #expect(try await app.keys() == ["mode": "good"])
        }
    }
}
