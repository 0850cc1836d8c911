import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookLanguage
import TestSupport
import Testing

extension Command {
    @Suite("In a pipeline", .cluster(.one), .serialized)
    struct Pipelines {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private func run(_ line: String) async throws -> Ended {
            try await folder.run(
                line.components(separatedBy: " "),
                environment: ["ETCDCTL_ENDPOINTS": try TestCluster.current.endpoints[0]])
        }

        private func pairs(below prefix: String) async throws -> [KeyValue] {
            try await withEtcdClient(TestCluster.current.clientConfiguration) {
                try await $0.get(GetRequest(.prefix(prefix))).keyValues
            }
        }

        private func write(_ path: String, inputs: String = "", _ step: String) throws {
            try folder.write("version: 2\nname: job\n\(inputs)steps:\n  - \(step)\n", to: path)
        }

        @Test(
            "plan takes a folder: it plans each playbook, skips those that lack an input, and continues after a failure"
        )
        func planOfFolder() async throws {
            try write("all/keys.yaml", "{action: put, with: {key: folder/a, value: one}}")
            try write("all/more/look.yaml", "{action: status}")
            try write(
                "all/urgent.yaml", inputs: "inputs: {key: {type: string}}\n",
                "{action: get, with: {key: \"${{ inputs.key }}\"}}")
            let planned = try await run("plan all --detailed-exitcode --out {playbook}.plan")
            planned.expect(
                2, "all/urgent.yaml: skipped: it needs a value for key", "2 planned", "1 would or may change")
            #expect(folder.names == ["all", "keys.plan", "more-look.plan"])
            (try await run("plan all --out one.plan")).expect(64, "{playbook}")
            (try await run("plan all --set kye=a")).expect(65, "did you mean \"key\"")
            try write("all/check.yaml", "{action: assert, with: {that: [\"1 > 2\"]}}")
            let failed = try await run("plan all --set key=a --format json")
            failed.expect(1, "all/check.yaml", "all/keys.yaml", "all/urgent.yaml")
            #expect(try await JSONSchemaCheck.problems(in: [failed.output], against: "report.schema.json") == [])
            #expect(try await pairs(below: "folder/").isEmpty)
        }

        @Test("A saved plan runs without its playbook, and is refused if the playbook was edited")
        func carriedPlaybook() async throws {
            try write("job.yaml", "{action: put, with: {key: carried/a, value: reviewed}}")
            (try await run("plan job.yaml --out job.plan")).expect(0)
            try write("job.yaml", "{action: put, with: {key: carried/a, value: edited}}")
            (try await run("run job.plan")).expect(3)
            try FileManager.default.removeItem(atPath: folder.file("job.yaml"))
            (try await run("run job.plan")).expect(0)
            #expect(try await pairs(below: "carried/").map(\.valueText) == ["reviewed"])
        }

        @Test(
            "A batch leaves the keys that the same loop leaves, in fewer transactions",
            arguments: ["", ", only-if: absent"])
        func batch(condition: String) async throws {
            var random = SeededGenerator(seed: 64)
            let loop = "loop\(condition.count)/"
            let batch = "batch\(condition.count)/"
            for _ in 0..<2 {
                let items = (0..<60).map { _ in
                    "{key: k\(Int.random(in: 0..<70, using: &random)), value: v\(Int.random(in: 0..<3, using: &random))}"
                }
                for (prefix, more) in [(loop, condition), (batch, condition + ", batch: 25")] {
                    let fields = "key: \"\(prefix)${{ item.key }}\", value: \"${{ item.value }}\"\(more)"
                    try write(
                        "job.yaml", "{for-each: [\(items.joined(separator: ", "))], action: put, with: {\(fields)}}")
                    (try await run("run job.yaml")).expect(0)
                }
            }
            let single = try await pairs(below: loop)
            let shared = try await pairs(below: batch)
            #expect(single.map { $0.key.dropFirst(loop.count) } == shared.map { $0.key.dropFirst(batch.count) })
            #expect(single.map(\.value) == shared.map(\.value))
            #expect(shared.count > 40 && Set(shared.map(\.modRevision)).count <= 6)
            (try await run("plan job.yaml --detailed-exitcode")).expect(0)
        }

        @Test(
            "A batch that cannot be one is invalid",
            arguments: [
                ("{action: put, with: {key: a, value: b, batch: 9}}", "needs a for-each"),
                (
                    "{for-each: [a], when: item == 'a', action: put, with: {key: a, value: b, batch: 9}}",
                    "cannot use item"
                ),
                (
                    "{for-each: [a], action: put, with: {key: a, value: b, only-if: present, batch: 9}}",
                    "only-if cannot be used this way"
                ),
            ])
        func invalidBatch(step: String, words: String) async throws {
            try write("job.yaml", step)
            (try await run("validate job.yaml")).expect(65, words)
        }

        @Test("A later step is planned on the keys of a large import, of which the model keeps only those")
        func afterBulk() async throws {
            let keys = (0..<3000).map { "{\"key\": \"bulk/\($0)\", \"value\": \"v\"}" }
            try folder.write("[\(keys.joined(separator: ","))]", to: "keys.json")
            try write(
                "job.yaml",
                "{action: import, with: {from: keys.json}}\n  - {action: delete, with: {prefix: bulk/299, expect-count: 11}}"
            )
            let planned = try await run("plan job.yaml")
            planned.expect(0, "11 keys")
            #expect(!planned.output.contains("may differ"), "\(planned)")
        }
    }
}
