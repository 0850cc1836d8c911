import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// The promises of docs/explanations/security.md, in its order. Commands and their environment: `SecretStoreTests`; output:
    /// `SecretLeakTests`; each promise for each command: `EveryCommandTests`.
    @Suite("Security", .cluster(.one, on: [.lane, .v35]))
    struct Security {
        private let folder: PlaybookFolder
        private let flags: [String]

        init() throws {
            folder = try PlaybookFolder()
            flags = ["--endpoints", try TestCluster.of(.lane).endpoints[0], "--progress", "none"]
        }

        private func mode(_ mode: Int, of name: String) throws {
            try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: folder.file(name))
        }

        private func value(of key: String) async throws -> String? {
            try await withEtcdClient(TestCluster.of(.lane).clientConfiguration) { try await $0.get(key)?.valueText }
        }

        @Test("What is stored is closed to other users, except metrics")
        func modes() async throws {
            try folder.playbook(
                "files",
                """
                  - action: snapshot
                    with: {to: backup.db}
                  - action: export
                    with: {prefix: "", to: keys.json}
                """)
            (try await folder.run(
                [
                    "run", "files.yaml", "--yes", "--state-dir", "state", "--events", "events.jsonl", "--report",
                    "json=r.json",
                ]
                    + ["--report", "prometheus=r.prom"] + flags)).expect(0)
            try folder.playbook("put", Steps.put)
            (try await folder.run(["plan", "put.yaml", "--out", "reviewed.plan"] + flags)).expect(0)
            let journal =
                "state/runs/" + (try FileManager.default.contentsOfDirectory(atPath: folder.file("state/runs"))[0])
            for (name, mode) in [
                ("state/runs", 0o700), (journal, 0o600), ("backup.db", 0o600), ("keys.json", 0o600),
                ("events.jsonl", 0o600), ("r.json", 0o600), ("reviewed.plan", 0o600), ("r.prom", 0o644),
            ] {
                let found = try FileManager.default.attributesOfItem(atPath: folder.file(name))[.posixPermissions]
                #expect(found as? Int == mode, "\(name)")
            }
        }

        @Test("1. Journals that others could have changed are not read")
        func journals() async throws {
            try folder.playbook("put", Steps.put)
            (try await folder.run(["run", "put.yaml", "--yes", "--state-dir", "state"] + flags)).expect(0)
            let journal =
                "state/runs/" + (try FileManager.default.contentsOfDirectory(atPath: folder.file("state/runs"))[0])
            for command in ["resume", "history"] {
                try mode(0o777, of: "state/runs")
                (try await folder.run(command, "--state-dir", "state")).expect(
                    66, "must belong to you and have mode 0700")
                try mode(0o700, of: "state/runs")
                try mode(0o666, of: journal)
                let ended = try await folder.run(command, "--state-dir", "state")
                ended.expect(command == "history" ? 0 : 66, "others can write to it")
                try mode(0o600, of: journal)
                (try await folder.run(command, "--state-dir", "state")).expect(0)
            }
        }

        @Test("2. A saved plan writes the reviewed values or nothing")
        func savedPlans() async throws {
            try folder.playbook(
                "values",
                """
                  - action: put
                    with: {key: reviewed/limit, value: {file: value.txt}}
                  - action: import
                    with: {from: keys.json}
                  - action: put
                    with: {key: reviewed/time, value: "${{ run.stamp }}"}
                """)
            func write(_ limit: String, _ mode: String) throws {
                try folder.write(limit, to: "value.txt")
                try folder.write("[{\"key\": \"reviewed/mode\", \"value\": \"\(mode)\"}]", to: "keys.json")
            }
            try write("10", "safe")
            (try await folder.run(["plan", "values.yaml", "--out", "reviewed.plan"] + flags)).expect(
                0, "the value is known after the run: it contains the run's id or time")
            for other in [("99", "safe"), ("10", "fast")] {
                try write(other.0, other.1)
                (try await folder.run(["run", "reviewed.plan", "--yes"] + flags)).expect(3, "not the reviewed value")
            }
            #expect(try await value(of: "reviewed/limit") == nil)
            try write("10", "safe")
            let text = try folder.read("reviewed.plan")
            try folder.write(text.replacing("\"valueDigests\"", with: "\"others\""), to: "old.plan")
            (try await folder.run(["run", "--dry-run", "old.plan"] + flags)).expect(
                0, "an earlier version of etcd-playbook")
            try folder.write(
                text.replacing("\"settings\": []", with: "\"settings\": [{\"name\": \"a\", \"text\": \"b\"}]"),
                to: "changed.plan")
            (try await folder.run(["run", "changed.plan"] + flags)).expect(3, "were changed after the plan was made")
            (try await folder.run(["run", "reviewed.plan", "--yes"] + flags)).expect(0)
            #expect(try await value(of: "reviewed/mode") == "safe")
        }

        @Test("3. The operator's login does not go where only the playbook says")
        func logins() async throws {
            let own = try TestCluster.of(.lane).endpoints[0]
            let other = try TestCluster.of(.v35).endpoints[0]
            try folder.playbook("status", cluster: "cluster: {endpoints: [\"\(other)\"]}\n", Steps.status)
            let login = ["ETCDCTL_PASSWORD": "Readers-Pa55word", "ETCDCTL_ENDPOINTS": own]
            let dropped = try await folder.run("plan", "status.yaml", "--user", "reader", environment: login)
            dropped.expect(0, "the credentials from --user are not sent")
            let same = login.merging(["ETCDCTL_ENDPOINTS": other]) { $1 }
            let used = try await folder.run("plan", "status.yaml", "--user", "reader", environment: same)
            #expect(!"\(used)".contains("are not sent"), "\(used)")
            try folder.playbook(
                "named",
                cluster: "cluster: {endpoints: [\"\(other)\"], username: reader, password: {env: ETCDCTL_PASSWORD}}\n",
                Steps.status)
            (try await folder.run("plan", "named.yaml", environment: login)).expect(78, "ETCDCTL_PASSWORD is not sent")
        }

        @Test("4. The command of a secret does not get the keys of a store")
        func storeKeys() async throws {
            try folder.playbook(
                "key", cluster: "lock: {prefix: /key/}\n",
                "  - action: user-add\n    with: {user: key, password: {command: [printenv, AWS_SESSION_TOKEN]}}")
            let ended = try await folder.run(
                ["run", "key.yaml", "--yes", "--allow-command"] + flags,
                environment: ["AWS_SESSION_TOKEN": "Long-Token-0123"])
            ended.expect(78, "the command does not receive AWS_SESSION_TOKEN")
        }

        @Test(
            "5. The URL of a webhook is not in the journal, and a resumed run still notifies it",
            arguments: ["--set", "--inputs", "variable", "plan", "lost"])
        func webhooks(source: String) async throws {
            let hook = try WebhookStub()
            let url = hook.url + "/T0KEN"
            let key = "hook/\(UInt32.random(in: 0 ... .max))"
            try folder.playbook(
                "hook",
                inputs:
                    "inputs: {to: {type: string}}\nnotify: {url: '${{ inputs.to }}', on: [done, failed]}\nlock: {prefix: /\(key)/}\n",
                """
                  - {action: notify, with: {url: "${{ inputs.to }}"}}
                  - {action: wait-for, timeout: 100ms, with: {until: "len(cluster.members) == 2"}}
                """)
            try folder.write("to: '\(url)'\n", to: "inputs.yaml")
            var words = ["hook.yaml", "--set", "to=\(url)"]
            var environment = [String: String]()
            switch source {
            case "--inputs", "lost": words = ["hook.yaml", "--inputs", "inputs.yaml"]
            case "variable":
                words = ["hook.yaml"]
                environment = ["ETCD_PLAYBOOK_INPUT_TO": url]
            case "plan":
                (try await folder.run(["plan", "--out", "hook.plan"] + words + flags)).expect(0)
                words = ["hook.plan"]
            default: break
            }
            let state = ["--state-dir", "state"]
            (try await folder.run(["run", "--yes"] + words + state + flags, environment: environment)).expect(1)
            if source == "lost" { try FileManager.default.removeItem(atPath: folder.file("state/runs-playbooks")) }
            let resumed = try await folder.run(["resume"] + state)
            resumed.expect(1, source == "lost" ? "this run sends no notifications" : "Resuming")
            #expect(hook.calls.count { $0.head.hasPrefix("POST /T0KEN ") } == (source == "lost" ? 2 : 3))
            for name in try FileManager.default.contentsOfDirectory(atPath: folder.file("state/runs")) {
                #expect(try !LeakSearch.finds("T0KEN", in: folder.read("state/runs/\(name)")))
            }
        }

        @Test("No journal has the URLs of a list, or a token that is a part of one")
        func webhookParts() async throws {
            let hook = try WebhookStub()
            try folder.playbook(
                "parts", inputs: "inputs: {all: {type: list, of: string}, token: {type: string}}\n",
                """
                  - for-each: ${{ inputs.all }}
                    block:
                      - {action: notify, with: {url: "${{ item }}"}}
                      - {action: notify, with: {url: "\(hook.url)/${{ inputs.token }}"}}
                  - {action: wait-for, timeout: 100ms, with: {until: "len(cluster.members) == 2"}}
                """)
            let inputs = [
                "--set", "all=\(hook.url)/T0KEN-a,\(hook.url)/T0KEN-b", "--set", "token=T0KEN-part", "--state-dir",
                "state",
            ]
            (try await folder.run(["run", "parts.yaml", "--yes"] + inputs + flags)).expect(1)
            (try await folder.run(["resume", "--state-dir", "state"])).expect(1, "Resuming")
            #expect(hook.calls.count { $0.head.hasPrefix("POST /T0KEN-") } == 4)
            for name in try FileManager.default.contentsOfDirectory(atPath: folder.file("state/runs")) {
                #expect(try !LeakSearch.finds("T0KEN", in: folder.read("state/runs/\(name)")))
            }
        }

        @Test(
            "5. No finding shows a password that is written in a playbook",
            arguments: [
                "password: Hunter2", "password: Hunter2: x", "password: @Hunter2", "password: !Hunter2",
                "password: *Hunter2", "password: \"Hunter2", "password: \"Hunter2\n        x\"", "pasword: Hunter2",
                "password:\n        Hunter2: [", "password:Hunter2", "password: {Hunter2", "password: [Hunter2, ]]",
                "password: {env: P}\nnotify: {url: \"http://bob:Hunter2@127.0.0.1/\"}",
            ])
        func findings(line: String) async throws {
            try folder.playbook("user", "  - action: user-add\n    with:\n      user: shop\n      \(line)")
            let reports = ["html", "markdown", "json", "sarif", "junit"].flatMap { ["--report", "\($0)=\($0).out"] }
            let ended = try await folder.run(["validate", "user.yaml"] + reports)
            #expect(ended.code != 0 && !"\(ended)".contains("Hunter2"), "\(ended)")
            for name in folder.names where name.hasSuffix(".out") {
                #expect(try !LeakSearch.finds("Hunter2", in: folder.read(name)), "\(name)")
            }
        }

        @Test("5. A password that is a common word does not destroy paths and words, and causes a warning")
        func commonWords() async throws {
            try folder.playbook("health", "  - action: put\n    with: {key: health, value: \"${{ run.stamp }}\"}")
            let login = "cluster: {endpoints: [\"\(flags[1])\"]}\n"
            try folder.playbook(
                "users", cluster: login, "  - action: user-add\n    with: {user: word, password: {env: WORD}}")
            let ended = try await folder.run(
                "run", "users.yaml", "--yes", "--verbose", "--report", "prometheus=users.prom", "--state-dir", "state",
                environment: ["WORD": "users"])
            ended.expect(0, "is not redacted from output; choose a long random value", "users.yaml")
            #expect(!"\(ended)".contains("***"), "\(ended)")
            #expect(try folder.read("users.prom").contains("playbook=\"users\""))
        }

        @Test("6. The name of a key neither mentions a channel nor changes a message")
        func messages() async throws {
            let hook = try WebhookStub()
            let name = "chat/x\",\"channel\":\"#all <!channel> @channel"
            try await withEtcdClient(TestCluster.of(.lane).clientConfiguration) { client in
                _ = try await client.put(PutRequest(key: name, value: "x"))
            }
            try folder.playbook(
                "chat",
                """
                  - id: found
                    action: get
                    with: {prefix: chat/, keys-only: true}
                  - action: notify
                    with: {url: "\(hook.url)", message: "changed: ${{ steps.found.outputs.keys[0] }}"}
                  - action: notify
                    with:
                      url: "\(hook.url)"
                      body: '{"text": "changed: ${{ steps.found.outputs.keys[0] }}", "key": ${{ json(steps.found.outputs.keys[0]) }}}'
                """)
            (try await folder.run(["run", "chat.yaml", "--yes"] + flags)).expect(0)
            let bodies = try hook.calls.map {
                try JSONSerialization.jsonObject(with: Data($0.body.utf8)) as? [String: Any]
            }
            try #require(bodies.count == 2)
            let text = bodies[0]?["text"] as? String ?? ""
            #expect(text.contains("&lt;!channel&gt;") && !text.contains("@channel"), "\(text)")
            #expect(bodies[1]?.count == 2 && bodies[1]?["text"] as? String == "changed: \(name)")
            #expect(bodies[1]?["key"] as? String == name)
        }

        @Test("6. A message that cannot be sent says nothing about the cluster")
        func unsentMessage() async throws {
            let closed = try ClosedPort()
            try folder.playbook("first", "  - action: notify\n    with: {url: \"http://127.0.0.1:\(closed.port)\"}")
            (try await folder.run(["run", "first.yaml", "--yes"] + flags)).expect(1, "cannot send the message")
        }

        @Test("7. Keys and connection files with a password that others can read cause a warning")
        func access() async throws {
            try folder.write("endpoints: [\"\(flags[1])\"]\nusername: root\npassword: long-pa55word\n", to: "c.yaml")
            try mode(0o644, of: "c.yaml")
            let ended = try await folder.run("health", "--cluster", "c.yaml")
            #expect("\(ended)".contains("other users can read the secret in"), "\(ended)")
        }
    }
}
