import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command.Snapshots {
    @Test("A deleted key comes back: from the history, from a folder of snapshots, and chosen at a terminal")
    func undelete() async throws {
        let endpoint = try TestCluster.current.endpoints[0]
        let flags = ["--endpoints", endpoint, "--state-dir", "state"]
        func client<Answer: Sendable>(_ body: (EtcdClient) async throws -> Answer) async throws -> Answer {
            try await withEtcdClient(TestCluster.current.clientConfiguration, body)
        }
        func value(_ key: String) async throws -> String? {
            try await client { try await $0.get(GetRequest(key: key)).keyValues.first?.valueText }
        }
        try await client { client in
            for key in ["lost/a", "lost/b"] { try await client.put(PutRequest(key: key, value: "old")) }
            try await client.put(PutRequest(key: "/registry/configmaps/lost/c", value: "old"))
        }
        try FileManager.default.createDirectory(atPath: folder.file("backups"), withIntermediateDirectories: true)
        try await save("backups/1.db")
        try await client { client in
            try await client.delete(DeleteRequest(.prefix("lost/")))
            try await client.delete(DeleteRequest(.prefix("/registry/configmaps/lost/")))
        }
        try await save("backups/2.db")

        let list = try await folder.run(["undelete", "--prefix", "lost/", "--format", "json"] + flags)
        list.expect(0, #""key": "lost/a""#, #""change": "deleted""#)
        #expect(try await JSONSchemaCheck.problems(in: [list.output], against: "report.schema.json") == [])
        #expect(try await value("lost/a") == nil)

        (try await folder.run(["undelete", "lost/a", "--yes"] + flags)).expect(0, "+ key lost/a")
        #expect(try await value("lost/a") == "old")
        (try await folder.run(["undelete", "lost/a", "--yes"] + flags)).expect(3, "lost/a exists", "--overwrite")
        (try await folder.run(["undelete", "nowhere", "--yes"] + flags)).expect(3, "no earlier value of nowhere")
        (try await folder.run(["undelete", "cm", "lost/c", "--yes", "--from", "backups"] + flags)).expect(
            0, "+ key /registry/configmaps/lost/c")
        (try await folder.run(["undelete", "--yes"] + flags)).expect(64, "--yes needs the keys")

        let command = "exec $ETCD_PLAYBOOK undelete --prefix lost/ --from backups " + flags.joined(separator: " ")
        let typed = try await folder.shell("printf '7\\n1\\ny\\n' | script -qefc '\(command)' /dev/null")
        #expect(typed.code == 0 && typed.output.contains("\"7\" is not a number from the list"), "\(typed)")
        #expect(try await value("lost/b") == "old")
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.file("state/runs"))
        #expect(names.allSatisfy { $0.hasSuffix(".jsonl") }, "the playbooks are deleted: \(names)")
        try await client { client in
            try await client.delete(DeleteRequest(.prefix("lost/")))
            try await client.delete(DeleteRequest(.prefix("/registry/")))
        }
    }
}

extension Command.Snapshots {
    @Test("After random writes, undelete brings back what a dictionary says, and nothing else", arguments: [1, 2])
    func undeleteAtRandom(seed: UInt64) async throws {
        let prefix = "random\(seed)/"
        let backup = "random\(seed).db"
        let flags = ["--endpoints", try TestCluster.current.endpoints[0], "--state-dir", "state", "--yes"]
        try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
            var random = SeededGenerator(seed: seed)
            var keys: [String: String] = [:]
            var saved: [String: String] = [:]
            var deleted: [String: (value: String, revision: Int64)] = [:]
            func change(_ count: Int) async throws -> Int64 {
                var revision: Int64 = 0
                for _ in 0..<count {
                    let key = prefix + "\(random.number(1...12))"
                    let value = "\(random.next())"
                    if let old = keys[key], !random.once(in: 3) {
                        revision = try await client.delete(DeleteRequest(key: key)).header.revision
                        keys[key] = nil
                        deleted[key] = (old, revision)
                    } else {
                        revision = try await client.put(PutRequest(key: key, value: value)).header.revision
                        keys[key] = value
                        deleted[key] = nil
                    }
                }
                return revision
            }
            func expect(_ arguments: [String], brings back: [String: String]) async throws {
                try #require(back.keys.contains { keys[$0] == nil }, "the seed loses nothing")
                (try await folder.run(["undelete", "--prefix", prefix] + arguments + flags)).expect(0)
                keys.merge(back) { now, _ in now }
                let found = try await client.get(GetRequest(.prefix(prefix))).keyValues
                #expect(Dictionary(uniqueKeysWithValues: found.map { ($0.keyText, $0.valueText) }) == keys)
            }
            _ = try await change(20)
            try await save(backup)
            saved = keys
            let since = try await change(25) + 1
            // A lock that was released, and a key whose lease has ended.
            let lease = try await client.leaseGrant(ttl: 60).id
            for key in ["lock/\(String(lease, radix: 16))", "session"] {
                try await client.put(PutRequest(key: prefix + key, value: "", lease: lease))
            }
            _ = try await client.leaseRevoke(lease)
            _ = try await change(8)
            try await expect(
                ["--since", "\(since)"], brings: deleted.filter { $0.value.revision >= since }.mapValues(\.value))
            _ = try await change(20)
            try await expect(["--from", backup], brings: saved)

            let missing = try await folder.run(
                ["undelete", prefix + "session", prefix + "never", "--permanent", "-w", "json"] + flags)
            missing.expect(1, "not restored: \(prefix)never", #""exitCode": 1"#)
            try await folder.run(["resume"] + flags.dropLast()).expect(1, "has no step left")
            #expect(try await client.get(GetRequest(key: prefix + "session")).count == 1)
            try await client.delete(DeleteRequest(.prefix(prefix)))
        }
    }

    @Test("With --format json, a command that has no result prints its error as JSON")
    func errorsAsJSON() async throws {
        let nowhere = ["--endpoints", "unix://\(folder.file("none.socket"))"]
        var outputs: [String] = []
        for (code, arguments) in [
            (66, ["usage", "none.db"]), (66, ["diff", "none.db", "none.db"]), (66, ["snapshot", "status", "none.db"]),
            (66, ["snapshot", "restore", "none.db"]), (66, ["snapshot", "export", "none.db", "--to", "a.json"]),
            (66, ["snapshot", "list", "none"]), (66, ["snapshot", "changes", "none", "key"]),
            (66, ["history", "none"]),
            (66, ["resume", "none"]), (66, ["undelete", "key", "--decrypt-with", "none.key"] + nowhere),
            (73, ["validate", "none.yaml", "--report", "json=none/a.json"]), (64, ["health", "--unknown"]),
            (64, ["do", "unknown"]), (64, ["snapshot", "verify"]),
        ] as [(Int32, [String])] {
            let result = try await folder.run(arguments + ["--format", "json"])
            #expect(result.code == code && result.output.contains(#""kind": "error""#), "\(arguments): \(result)")
            outputs.append(result.output)
        }
        #expect(try await JSONSchemaCheck.problems(in: outputs, against: "report.schema.json") == [])
    }
}
