import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Flags as operators and their aliases type them", .cluster(.one))
    struct TypedFlags {
        private let folder: PlaybookFolder
        private let endpoint: String

        init() throws {
            folder = try PlaybookFolder()
            endpoint = try TestCluster.current.endpoints[0]
        }

        private func run(_ line: String) async throws -> Ended {
            try await folder.run(line.split(separator: " ").map(String.init), input: "from the input")
        }

        @Test("Flags before do are its own, and do not reach the command after --")
        func flagsFirst() async throws {
            try await run("--endpoints \(endpoint) do put key=first value=1").expect(0, "wrote 1 key")
            try await run("--endpoints \(endpoint) -- health").expect(0, "Health: OK")
            let plan = try await run("--endpoints \(endpoint) --dry-run do restart allow-downtime=true -- true {host}")
            plan.expect(0, "true 127.0.0.1")
            #expect(!plan.output.contains("--endpoints"), "\(plan)")
        }

        @Test("A word before a command of etcdctl is not taken for a key", arguments: ["help del", "explain del"])
        func notAKey(words: String) async throws {
            let key = String(words.prefix { $0 != " " })
            try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
                try await client.put(key, "kept")
                _ = try await run("--endpoints \(endpoint) \(words)")
                #expect(try await client.get(key)?.valueText == "kept")
            }
        }

        @Test("Help ignores the connection flags", arguments: ["help undelete", "del --help"])
        func help(words: String) async throws {
            let plain = try await run(words)
            let aliased = try await run("--endpoints \(endpoint) \(words)")
            #expect(aliased.code == 0 && aliased.output.prefix(60) == plain.output.prefix(60), "\(aliased)")
        }

        @Test("undelete says that a second --prefix replaces the first")
        func twoPrefixes() async throws {
            try await run("undelete --prefix /a/ --prefix /b/ --endpoints \(endpoint)").expect(
                0, "only the last --prefix")
        }

        @Test("undelete warns of an empty prefix")
        func emptyPrefix() async throws {
            let ended = try await folder.run([
                "undelete", "--prefix", "", "--yes", "--dry-run", "--endpoints", endpoint,
            ])
            #expect(ended.errors.contains("--prefix is empty"), "\(ended)")
        }

        @Test(
            "A hint has the syntax of the shell",
            arguments: [
                ("do snapshot to=x.db keep=3", "write 'to=backups/"), ("do delete key=/a prefix=/b", "prefix=/config/"),
                ("do member-promote member=m9", "add timeout=10m"),
            ])
        func hint(typed: String, hint: String) async throws {
            let ended = try await run("\(typed) --endpoints \(endpoint)")
            #expect((ended.output + ended.errors).contains(hint), "\(ended)")
        }

        @Test("A value that looks like a flag is not printed")
        func dashes() async throws {
            let ended = try await run("put pem -----BEGIN-s3cr --endpoints \(endpoint)")
            ended.expect(64, "write -- before it")
            #expect(!ended.errors.contains("s3cr"), "\(ended)")
        }

        @Test("An empty to-prefix warns before it prunes the whole cluster")
        func emptyTarget() async throws {
            let from = "from={endpoints:\t[\(endpoint)]}"
            try await run("do mirror \(from) all-keys=true to-prefix= prune=true --endpoints \(endpoint)")
                .expect(1, "prune deletes every key")
        }

        @Test(
            "A next command has the connection flags, and no password",
            arguments: [
                ("do put key=a value=b --endpoints=DOWN --user root:s3cr", "--endpoints DOWN --user root"),
                ("--endpoints DOWN --user app put a b --password s3cr", "--endpoints DOWN --user app"),
                ("status --cluster --endpoints DOWN --endpoints DOWN", "--endpoints DOWN,DOWN"),
                ("defrag --cluster prod --dial-timeout 1s", "--cluster prod --dial-timeout 1s"),
                ("do restart --endpoints DOWN -- ssh --user s3cr", "--endpoints DOWN"),
            ])
        func nextCommand(typed: String, flags: String) async throws {
            let down = "127.0.0.1:\(try FreePorts.reserve(1)[0])"
            try folder.write("endpoints: [\(down)]", to: "prod")
            let ended = try await run(typed.replacing("DOWN", with: down))
            let next = (ended.output + ended.errors).firstMatch(of: /next: etcd-playbook \w+ (.*)\n/)?.1
            #expect(next.map(String.init) == flags.replacing("DOWN", with: down), "\(ended)")
        }
    }
}
