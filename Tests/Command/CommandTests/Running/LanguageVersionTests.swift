import EtcdClient
import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Versions of the language", .cluster(.one), .serialized)
    struct LanguageVersions {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private func run(_ arguments: String...) async throws -> Ended {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            return try await folder.run(arguments + ["--endpoints", endpoints, "--progress", "none"])
        }

        private func withClient(_ body: (EtcdClient) async throws -> Void) async throws {
            try await withEtcdClient(try TestCluster.current.clientConfiguration, body)
        }

        /// A step, with what it removes, and whether that needs `--confirm`, as the manual says.
        private struct Removal {
            var step: String
            var removes: Set<String>
            var needsConfirmation = false
        }

        private static let removals = [
            Removal(step: "{action: delete, with: {key: v/a}}", removes: ["v/a"]),
            Removal(step: "{action: delete, with: {key: v/b}}", removes: ["v/b"]),
            Removal(
                step: "{action: txn, with: {then: [delete: {key: v/c}, delete: {key: v/d}]}}", removes: ["v/c", "v/d"]),
            Removal(
                step: #"{for-each: [e, f], action: delete, with: {key: "v/${{ item }}"}}"#, removes: ["v/e", "v/f"],
                needsConfirmation: true),
            Removal(
                step: #"{for-each: [g], block: [{action: txn, with: {then: [delete: {key: "v/${{ item }}"}]}}]}"#,
                removes: ["v/g"], needsConfirmation: true),
            Removal(step: "{action: user-delete, with: {user: ann}}", removes: ["ann"], needsConfirmation: true),
            Removal(step: "{action: role-delete, with: {role: shop}}", removes: ["shop"], needsConfirmation: true),
            Removal(step: "{action: delete, with: {prefix: v/h}}", removes: ["v/h"], needsConfirmation: true),
            Removal(
                step: "{action: delete, with: {prefix: v/, listed-in: list.txt}}", removes: ["v/i", "v/j"],
                needsConfirmation: true),
        ]

        @Test("Random playbooks of both versions remove exactly what is allowed without a confirmation")
        func confirmations() async throws {
            var random = SeededGenerator(seed: 47)
            let all = Set(Self.removals.flatMap(\.removes))
            try folder.write("v/i\nv/j\n", to: "list.txt")
            try await withClient { client in
                var present: Set<String> = []
                for round in 0..<40 {
                    for name in all.subtracting(present) {
                        switch name {
                        case "ann": try await client.userAddWithoutPassword(name)
                        case "shop": try await client.roleAdd(name)
                        default: try await client.put(name, "x")
                        }
                    }
                    let version = 1 + round % 2
                    let isConfirmed = Int.random(in: 0..<4, using: &random) == 0
                    let steps = Self.removals.shuffled(using: &random).prefix(.random(in: 1...3, using: &random))
                    let text = steps.map { "  - \($0.step)" }.joined(separator: "\n")
                    try folder.playbook("tidy", version: version, text)
                    let ended = try await run("run", "tidy.yaml", isConfirmed ? "--confirm=tidy" : "--yes")
                    let runs = isConfirmed || !steps.contains(where: \.needsConfirmation)
                    present = Set(try await client.get(prefix: "v/").keyValues.map(\.keyText))
                        .union(try await client.userList().users).union(try await client.roleList().roles)
                    let comment: Comment = "version \(version), confirmed: \(isConfirmed)\n\(text)\n\(ended)"
                    #expect(present == (runs ? all.subtracting(steps.flatMap(\.removes)) : all), comment)
                    #expect(ended.code == (runs ? 0 : 3), comment)
                }
            }
        }

        @Test("A run stops before a deletion in a loop that its plan could not see")
        func unforeseen() async throws {
            let steps = """
                  - {action: watch, with: {key: late/a}, timeout: 1h}
                  - {for-each: [a], action: delete, with: {key: "late/${{ item }}"}}
                """
            try folder.playbook("late", steps)
            let running = try await BuiltCommand.start(
                [
                    "run", "late.yaml", "--yes", "--events", "late.jsonl", "--endpoints",
                    try TestCluster.current.endpoints[0],
                ],
                folder: folder.path)
            try await eventually("it waits") {
                running.status != nil || (try? folder.read("late.jsonl"))?.contains("\"event\":\"waiting\"") == true
            }
            try await withClient { client in
                try await client.put(PutRequest(key: "late/a", value: "x"))
                #expect(await running.wait()?.code == 3, "\(running.output)")
                #expect(running.output.contains("--confirm late"), "\(running.output)")
                let left = try await client.get("late/a")
                #expect(left != nil)
            }
        }

        @Test("A playbook can include one of the other version, and its own version decides what a plan shows")
        func included() async throws {
            for (own, other) in [(1, 2), (2, 1)] {
                try folder.playbook(
                    "part", version: other, "  - {action: put, with: {key: part/a, value: written-here}}")
                try folder.playbook("whole", version: own, "  - include: part.yaml\n  - include: built-in:backup")
                let planned = try await run("plan", "whole.yaml")
                planned.expect(0)
                #expect(planned.output.contains("written-here") == (own == 2), "\(planned)")
            }
        }
    }
}
