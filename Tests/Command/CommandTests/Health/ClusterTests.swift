import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("On a cluster", .cluster(.one))
    struct OnCluster {
        private let folder: PlaybookFolder

        init() throws {
            folder = try PlaybookFolder()
            try folder.playbook("put", Steps.put)
            try folder.playbook("wipe", Steps.delete)
            try folder.playbook("look", Steps.status)
        }

        private var endpoints: [String] { get throws { try TestCluster.current.endpoints } }
        private var flags: [String] { get throws { ["--endpoints", try endpoints.joined(separator: ",")] } }

        @Test("plan and run --dry-run are the same and change nothing; run changes, and a second run does not")
        func planAndRun() async throws {
            let before = try await revision(endpoints)
            let plan = try await folder.run(["plan", "put.yaml"] + flags)
            plan.expect(0, "+ key written", "Plan: 1 change.")
            let dryRun = try await folder.run(["run", "--dry-run", "put.yaml"] + flags)
            #expect(Self.withoutSizes(dryRun.output) == Self.withoutSizes(plan.output))
            (try await folder.run(["plan", "--detailed-exitcode", "put.yaml"] + flags)).expect(2)
            #expect(try await revision(endpoints) == before)

            (try await folder.run(["run", "put.yaml"] + flags)).expect(0, "Done: wrote 1 key")
            #expect(try await revision(endpoints) == before + 1 + lockWrites)
            (try await folder.run(["run", "put.yaml"] + flags)).expect(0, "the cluster is unchanged")
            (try await folder.run(["plan", "--detailed-exitcode", "put.yaml"] + flags)).expect(0)
            #expect(try await revision(endpoints) == before + 1 + lockWrites)

            try await confirmations(from: before + 1 + lockWrites)
        }

        /// What etcd tells of its database moves by itself.
        private static func withoutSizes(_ text: String) -> String {
            text.replacing(#/ +[0-9.]+[KMG]?i?B/#, with: " size")
        }

        private func confirmations(from before: Int64) async throws {
            (try await folder.run(["run", "wipe.yaml", "--yes"] + flags)).expect(
                3, "--confirm wipe", "Nothing was changed")
            (try await folder.run(["run", "wipe.yaml", "--confirm", "put"] + flags)).expect(3, "name is \"wipe\"")
            #expect(try await revision(endpoints) == before)
            (try await folder.run(["run", "wipe.yaml", "--confirm", "wipe"] + flags)).expect(0)
            #expect(try await revision(endpoints) == before + 1 + lockWrites)
        }

        @Test("What an earlier step leaves to delete must be confirmed before the run")
        func unforeseen() async throws {
            let key = "{key: unforeseen/\(try await revision(endpoints)), value: x}"
            try folder.playbook(
                "both", "  - action: put\n    with: \(key)\n  - action: delete\n    with: {prefix: unforeseen/}")
            let before = try await revision(endpoints)
            (try await folder.run(["run", "both.yaml", "--yes"] + flags)).expect(
                3, "unforeseen/: 1 key", "--confirm both")
            #expect(try await revision(endpoints) == before)
            (try await folder.run(["run", "both.yaml", "--confirm", "both"] + flags)).expect(0)
            #expect(try await revision(endpoints) == before + 2 + lockWrites)
        }

        @Test("A check that only the run can make asks for no confirmation, and a step out of time blames nobody")
        func openCheck() async throws {
            try folder.playbook(
                "check",
                """
                  - action: wait-for
                    with: {until: len(cluster.members) == 9, interval: 50ms}
                    timeout: 300ms
                    on-failure: continue
                  - action: assert
                    with: {that: [len(cluster.members) == 1]}
                """)
            let ended = try await folder.run(["run", "check.yaml", "--yes"] + flags)
            ended.expect(1, "error: not finished within 300ms", "1 of 2 steps succeeded")
            #expect(!ended.description.contains("interrupted"))
            try folder.playbook(
                "open",
                """
                  - action: put
                    id: first
                    with: {key: first, value: x}
                  - action: put
                    with: {key: open, value: "${{ steps.first.outputs.revision }}"}
                """)
            // The second step is known only at run time, but a put cannot destroy anything.
            (try await folder.run(["run", "open.yaml", "--yes"] + flags)).expect(0, "wrote 2 keys")
            try folder.playbook(
                "open",
                """
                  - {id: first, action: put, with: {key: first, value: y}}
                  - {action: delete, with: {prefix: "open/${{ steps.first.outputs.revision }}"}}
                """)
            (try await folder.run(["plan", "open.yaml"] + flags)).expect(0, "A run may need --confirm open.")
            (try await folder.run(["run", "open.yaml", "--yes"] + flags)).expect(
                3, "a step's effects are not known yet", "--confirm open")
        }

        @Test("What is too large to be sent or taken is a failure of the step: the cluster can be reached")
        func tooLarge() async throws {
            let limits = "cluster: {max-call-send-msg-size: 64KiB, max-call-recv-msg-size: 64KiB}\n"
            try folder.write(String(repeating: "v", count: 50 << 10), to: "value")
            try folder.write(String(repeating: "v", count: 70 << 10), to: "larger")
            let puts = ["a", "b"].map { "  - {action: put, with: {key: large/\($0), value: {file: value}}}\n" }.joined()
            try folder.playbook("two", cluster: limits, puts)
            (try await folder.run(["run", "two.yaml", "--yes"] + flags)).expect(0)
            // Several values are read in parts, and one is not.
            try folder.playbook("more", "  - {action: put, with: {key: large/c, value: {file: larger}}}")
            (try await folder.run(["run", "more.yaml", "--yes"] + flags)).expect(0)
            try folder.playbook("read", cluster: limits, "  - {action: get, with: {prefix: large/}}")
            let larger = "  - {action: put, with: {key: large/a, value: {file: larger}}}"
            try folder.playbook("write", cluster: limits, larger)
            for name in ["read", "write"] {
                let ended = try await folder.run(["run", "\(name).yaml", "--yes"] + flags)
                ended.expect(1, "over the limit of 65536", "error: step 1")
            }
        }

        @Test("Reports are written whole, for their owner alone, and replace older ones")
        func reports() async throws {
            try folder.write("old", to: "r.txt")
            let ended = try await folder.run(
                ["run", "look.yaml", "--report", "json=r.json", "--report", "text=r.txt", "--format", "json"] + flags)
            ended.expect(0)
            #expect(try folder.read("r.json") == ended.output)
            #expect(try folder.read("r.txt").hasSuffix("\n") && folder.read("r.txt").contains("Run: done"))
            let mode = try FileManager.default.attributesOfItem(atPath: folder.file("r.json"))[.posixPermissions]
            #expect(mode as? Int == 0o600)
            #expect(folder.names.allSatisfy { !$0.hasSuffix(".part") })
        }

        @Test("Flags stand above the playbook's cluster with a warning, and that above ETCDCTL variables")
        func precedence() async throws {
            let cluster = "cluster:\n  endpoints: [http://127.0.0.1:1]\n  dial-timeout: 1s\n"
            try folder.playbook("own", cluster: cluster, Steps.status)
            let shell = ["ETCDCTL_ENDPOINTS": try endpoints.joined(separator: ",")]
            (try await folder.run(["plan", "own.yaml"], environment: shell)).expect(
                69, "127.0.0.1:1", "not the peer port")
            (try await folder.run(["plan", "own.yaml"] + flags)).expect(
                0, "--endpoints overrides the cluster in the playbook")
            (try await folder.run(["plan", "look.yaml"], environment: shell)).expect(0)
            try folder.write("endpoints: [\"\(try endpoints[0])\"]\ninsecure-transport: true\n", to: "cluster.conf")
            (try await folder.run("plan", "look.yaml", "--cluster", "cluster.conf")).expect(0)
            (try await folder.run("health", environment: shell)).expect(0, "Health: OK")
        }

        @Test("A playbook from standard input is confirmed at the terminal of the command; without one, it runs")
        func piped() async throws {
            let key = "piped/\(try await revision(endpoints))"
            try folder.playbook("piped", "  - action: put\n    with: {key: \(key), value: x}")
            let run =
                "\"$ETCD_PLAYBOOK\" run - --endpoints \(try endpoints[0]) --progress none --color never < piped.yaml"
            let before = try await revision(endpoints)
            let atTerminal = { (answer: String, errors: String) in
                try await folder.shell("echo \(answer) | script -qefc '\(run) \(errors)' /dev/null")
            }
            (try await atTerminal("n", "")).expect(3, "+ key \(key)", "Apply this plan? [y/N]", "nothing was changed")
            // The question is at the terminal even if messages are not.
            (try await atTerminal("n", "2> messages")).expect(3, "+ key \(key)", "Apply this plan? [y/N]")
            #expect(try await revision(endpoints) == before)
            (try await atTerminal("y", "")).expect(0, "Done: wrote 1 key")
            #expect(try await revision(endpoints) == before + 1 + lockWrites)
            try folder.playbook("piped", "  - action: put\n    with: {key: \(key), value: y}")
            let unasked = try await folder.shell("setsid --wait bash -c '\(run)'")
            unasked.expect(0, "Done: wrote 1 key")
            #expect(!unasked.errors.contains("Carry this out?"))
        }

        @Test("Inputs in UTF-16 are part of a saved plan as they were read")
        func wideInputs() async throws {
            try folder.playbook(
                "wide", inputs: "inputs:\n  value: {type: string}\n",
                "  - action: put\n    with: {key: wide, value: \"${{ inputs.value }}\"}")
            try folder.write(
                [0xFF, 0xFE] + "value: été\n".utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }, to: "in")
            (try await folder.run(["plan", "wide.yaml", "--inputs", "in", "--out", "wide.plan"] + flags)).expect(0)
            (try await folder.run(["run", "wide.plan", "--yes"] + flags)).expect(0, "+ key wide: 5B")
        }

        @Test("A failed assertion shows the values it compared")
        func comparedValues() async throws {
            try folder.playbook("wish", "  - action: assert\n    with: {that: [len(cluster.members) >= 3]}")
            (try await folder.run(["run", "wish.yaml"] + flags)).expect(
                1, "len(cluster.members) >= 3 is false (len(cluster.members) is 1)")
        }

        @Test("A path that begins with ~ leads to the home folder")
        func home() async throws {
            try folder.playbook("saved", "  - action: export\n    with: {prefix: none/, to: ~/exported/keys.json}")
            (try await folder.run(["run", "saved.yaml", "--yes"] + flags, environment: ["HOME": folder.file("me")]))
                .expect(0, "/me/exported/keys.json")
            #expect(try folder.read("me/exported/keys.json").hasPrefix("["))
            let options = ["--state-dir=~/state", "--events=~/events", "--report=json=~/report.json"]
            (try await folder.run(
                ["run", "look.yaml"] + options + flags, environment: ["HOME": folder.file("me")])).expect(0)
            let made = try FileManager.default.contentsOfDirectory(atPath: folder.file("me"))
            #expect(Set(made).isSuperset(of: ["state", "events", "report.json"]))
            #expect(!folder.names.contains("~"))
        }

        @Test("Progress goes to standard error, data alone to standard output")
        func streams() async throws {
            let plain = try await folder.run(["run", "look.yaml", "--format", "json"] + flags)
            // How long it took is the machine's affair.
            let line = /\[1\/1\] status: succeeded( after [^\n]+)?\n/
            #expect(plain.errors.wholeMatch(of: line) != nil, "\(plain.errors)")
            #expect(plain.output.hasPrefix("{\n") && plain.output.hasSuffix("}\n"))
            let quiet = try await folder.run(
                ["run", "look.yaml", "--verbose", "--progress", "none", "--color", "always"] + flags)
            #expect(quiet.errors == "")
            #expect(quiet.output.contains("\u{1B}[32m✓\u{1B}[0m"))
        }

        @Test("A disk that is full before anything changed is 73, after a change 1, and leaves the old report")
        func fullDisk() async throws {
            try folder.write("old", to: "r.json")
            let address = try endpoints[0]
            func limited(_ kibibytes: Int, _ command: String, _ format: String) async throws -> Ended {
                try await folder.shell(
                    "(ulimit -f \(kibibytes); exec \"$ETCD_PLAYBOOK\" \(command) --report \(format)=r.json "
                        + "--endpoints \(address)) 2>&1 | cat; exit ${PIPESTATUS[0]}")
            }
            (try await limited(0, "plan look.yaml", "json")).expect(73, "File too large")
            let before = try await revision(endpoints)
            try folder.playbook("another", "  - action: put\n    with: {key: another, value: \"\(before)\"}")
            (try await limited(0, "run another.yaml --progress none", "json")).expect(
                73, "the journal", "File too large")
            #expect(try await revision(endpoints) == before + lockWrites)
            // The journal has room there, a page does not.
            (try await limited(6, "run another.yaml --progress none", "html")).expect(1, "File too large")
            #expect(try await revision(endpoints) == before + 1 + 2 * lockWrites)
            #expect(try folder.read("r.json") == "old")
            #expect(folder.names.allSatisfy { !$0.hasSuffix(".part") })
        }

        @Test("Endpoints of two clusters are refused before anything changes")
        func twoClusters() async throws {
            let other = try await EtcdCluster.start(.one)
            let both = try endpoints + other.endpoints
            let ended = try await folder.run(["run", "put.yaml", "--endpoints", both.joined(separator: ",")])
            let revisions = try await [revision(endpoints), revision(other.endpoints)]
            await other.stop()
            ended.expect(78, "cluster")
            #expect(revisions[1] == 1)
        }

        @Test(
            "A run that is interrupted stops cleanly, writes its report and ends with the signal's code",
            arguments: [
                (SIGINT, Int32(130), "interrupted"), (SIGTERM, 143, "terminated"),
            ])
        func signals(signal: Int32, code: Int32, verdict: String) async throws {
            try folder.playbook(
                "wait", "  - action: wait-for\n    with: {until: \"len(cluster.members) > 5\", interval: 100ms}")
            let command = try await BuiltCommand.start(
                ["run", "wait.yaml", "--report", "json=r.json"] + flags, folder: folder.path)
            try await eventually("the step is under way") { command.errors.contains("[1/1]") || command.status != nil }
            command.signal(signal)
            #expect(await command.wait()?.code == code, "\(command.output)\(command.errors)")
            #expect(try folder.read("r.json").contains("\"verdict\": \"\(verdict)\""))
            #expect(command.errors.contains("Stopping"))
        }
    }

    @Suite("Authentication and TLS")
    struct Access {
        @Test("A refused login is 77, and changes nothing", .cluster(.one))
        func login() async throws {
            let endpoints = try TestCluster.current.endpoints
            try await withEtcdClient(EtcdConfiguration(endpoints: endpoints)) { client in
                _ = try await client.userAdd("root", password: "right-password")
                _ = try await client.roleAdd("root")
                _ = try await client.userGrantRole("root", role: "root")
                _ = try await client.authEnable()
            }
            let folder = try PlaybookFolder()
            try folder.playbook("put", Steps.put)
            let flags = ["--endpoints", endpoints[0], "--user", "root"]
            for command in [["run", "put.yaml"], ["plan", "put.yaml"], ["health"]] {
                let wrong = try await folder.run(
                    command + flags, environment: ["ETCDCTL_PASSWORD": "wrong-password"])
                wrong.expect(77, "authentication failed")
                #expect(!wrong.description.contains("wrong-password"))
            }
            let right = try await folder.run(
                ["run", "put.yaml"] + flags, environment: ["ETCDCTL_PASSWORD": "right-password"])
            right.expect(0)
            #expect(!right.description.contains("right-password"))
            (try await folder.run("run", "put.yaml", "--endpoints", endpoints[0])).expect(77)
        }

        @Test("A password that --user has by mistake, next to that of ETCDCTL_PASSWORD, is not kept", .cluster(.one))
        func passwordInName() async throws {
            let folder = try PlaybookFolder()
            try folder.playbook("put", Steps.put)
            let run = try await folder.run(
                "run", "put.yaml", "--yes", "--endpoints", try TestCluster.current.endpoints[0],
                "--user", "root:by-mistake", "--state-dir", "state", environment: ["ETCDCTL_PASSWORD": "meant-one"])
            run.expect(0, "the whole value of --user is treated as the user name")
            #expect(!run.description.contains("by-mistake"))
            (try await folder.shell("grep -rq put.yaml state && ! grep -rE 'by-mistake|meant-one' state")).expect(0)
        }

        @Test(
            "A certificate of an authority that is not trusted is 69 with a message that says so",
            .cluster(.one, security: .tls))
        func authority() async throws {
            let folder = try PlaybookFolder()
            try folder.playbook("put", Steps.put)
            let other = try await TestCertificates()
            let endpoint = try TestCluster.current.endpoints[0]
            let wrong = try await folder.run(
                "run", "put.yaml", "--endpoints", endpoint, "--cacert", other.authority)
            wrong.expect(69, "certificate")
            (try await folder.run(
                "run", "put.yaml", "--endpoints", endpoint, "--cacert", try TestCluster.certificates.authority.authority
            ))
            .expect(0)
            (try await folder.run("plan", "put.yaml", "--endpoints", endpoint, "--insecure-skip-tls-verify"))
                .expect(0, "warning")
        }
    }

    @Suite("Without a leader", .cluster(.three))
    struct Leaderless {
        @Test("A change is 69 and nothing was changed; health shows each member and is 1")
        func noLeader() async throws {
            let cluster = try TestCluster.current
            let folder = try PlaybookFolder()
            try folder.playbook("put", Steps.put)
            for member in cluster.members.dropFirst() { await member.kill() }
            let flags = ["--endpoints", cluster.endpoints.joined(separator: ",")]
            try await eventually("the last member has lost its leader") {
                try await cluster.members[0].metric("etcd_server_has_leader") == 0
            }
            (try await folder.run(["run", "put.yaml"] + flags)).expect(69, "has no quorum", "Nothing was changed")
            (try await folder.run(["health"] + flags)).expect(
                1, "1 of 3 members healthy".replacing("1 of", with: "0 of"))
        }
    }
}
