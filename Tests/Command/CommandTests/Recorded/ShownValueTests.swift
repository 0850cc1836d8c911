import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("Plans for a review", .cluster(.one))
    struct ShownValues {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private func run(_ line: String) async throws -> Ended {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            return try await folder.run(
                line.split(separator: " ").map(String.init),
                environment: ["ETCDCTL_ENDPOINTS": endpoints, "XDG_STATE_HOME": folder.path, "P": "a-known-secret"])
        }

        @Test("Written values are shown, the others with a flag, and secrets never")
        func values() async throws {
            try await withEtcdClient(EtcdConfiguration(endpoints: try TestCluster.current.endpoints)) { client in
                _ = try await client.put("shown/limit", "old-limit")
                _ = try await client.put("shown/text", "first\nold-line\nlast")
                _ = try await client.put("/registry/secrets/shop/db", "of-kubernetes")
                // A key with a tab is printed in hexadecimal.
                _ = try await client.put("/registry/secrets/shop/a\tb", "of-kubernetes")
            }
            try folder.write("first\nnew-line a-known-secret\n```\nlast", to: "text")
            try folder.playbook(
                "p", version: 2,
                """
                  - {action: put, with: {key: shown/limit, value: new-limit}}
                  - {action: put, with: {key: shown/text, value: {file: text}}}
                  - {action: delete, with: {key: /registry/secrets/shop/db}}
                  - {action: delete, with: {key: "/registry/secrets/shop/a\\tb"}}
                  - {action: user-add, with: {user: shown, password: {env: P}}}
                """)
            let plain = try await run("plan p.yaml")
            plain.expect(0, "+ new-limit")
            #expect(!plain.output.contains("old-") && !plain.output.contains("new-line"), "\(plain)")
            for format in ["text", "markdown", "html", "json"] {
                let all = try await run("plan p.yaml --show-values --out p.plan -w \(format)")
                all.expect(0, "- old-limit", "+ new-limit", "- old-line", "+ new-line ***")
                #expect(!all.output.contains("a-known-secret") && !all.output.contains("of-kubernetes"), "\(all)")
                #expect(format != "markdown" || all.output.contains("````diff"))
            }
            #expect(try !LeakSearch.finds("old-l", in: folder.read("p.plan")))
            #expect(try await !run("do put key=shown/limit value=typed-value --dry-run").output.contains("typed-value"))
        }

        @Test("A playbook of version 1 may be rendered with a password, so only the flag shows its values")
        func renderedPlaybook() async throws {
            try folder.playbook("old", version: 1, "  - {action: put, with: {key: rendered, value: made-up-4711}}")
            for format in ["text", "markdown", "html", "json"] {
                let plan = try await run("plan old.yaml -w \(format)")
                #expect(plan.code == 0 && !LeakSearch.finds("made-up-4711", in: "\(plan)"), "\(plan)")
            }
            (try await run("plan old.yaml --show-values")).expect(0, "+ made-up-4711")
        }

        @Test("The JSON says at its top whether anything changes")
        func changed() async throws {
            try folder.playbook("p", "  - {action: put, with: {key: top, value: x}}")
            for (command, changed) in [("plan", true), ("run", true), ("plan", false), ("run", false)] {
                let json = try JSONSerialization.jsonObject(
                    with: Data(try await run("\(command) p.yaml -w json").output.utf8))
                #expect((json as? [String: Any])?["changed"] as? Bool == changed, "\(command)")
            }
        }

        @Test("A rehearsal with a member down shows what the guards do then")
        func down() async throws {
            try folder.playbook("p", "  - {action: put, with: {key: down, value: x}}")
            try folder.playbook("all", "  - {action: defragment, with: {min-reclaim: 0B}}")
            let flags = "--members 3 --etcd \(try EtcdRelease.v35.binary.resolve()) --down"
            (try await run("rehearse p.yaml \(flags) m2")).expect(0, "m2 is down")
            (try await run("rehearse all.yaml \(flags) m1 --verbose")).expect(3, "voters-healthy")
            (try await run("rehearse p.yaml \(flags) m9")).expect(64, "the members are m1, m2, m3")
        }

        @Test("record-state replaces its own file, and no other")
        func replacing() async throws {
            for _ in 0..<2 { (try await run("do record-state to=new/state.yaml")).expect(0) }
            try folder.write("mine", to: "other.yaml")
            (try await run("do record-state to=other.yaml")).expect(1, "is not a recorded state")
            #expect(try folder.read("other.yaml") == "mine")
        }
    }
}
