import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

/// What README.md shows is what the command does.
@Suite("README.md", .startsProcesses)
struct ReadmeTests {
    private let readme: ReadmePage

    init() throws { readme = try ReadmePage() }

    @Test("Its picture shows what a run of its playbook prints")
    func playbook() async throws {
        try #require(readme.blocks("yaml").count == 2)
        let folder = try PlaybookFolder()
        try folder.write(readme.blocks("yaml")[0], to: "weekly.yaml")
        // Warnings depend on the release.
        let rows = try ReadmePage.file("docs/images/run.svg").split(separator: "\n").filter { $0.hasPrefix("<text") }
            .dropFirst(3).map { $0.replacing(/<[^>]*>/, with: "") }.drop { !$0.hasPrefix("✓") }
        try #require(rows.count > 6)
        try await withEtcdCluster(.three) { cluster in
            try await cluster.fill(keys: 1_500, valueBytes: 8_000)
            try await cluster.fragment()
            let flags = ["--endpoints", cluster.endpoints.joined(separator: ",")]
            (try await folder.run("validate", "weekly.yaml")).expect(0)
            let before = try await revision(cluster.endpoints)
            let planned = try await folder.run(["plan", "weekly.yaml"] + flags)
            planned.expect(0)
            let afterwards = try await revision(cluster.endpoints)
            #expect(afterwards == before)
            let ran = try await folder.run(["run", "weekly.yaml", "--yes"] + flags)
            ran.expect(0)
            expect(ran.output, shows: rows.joined(separator: "\n"))
        }
    }

    @Test("Its calls are valid steps")
    func calls() async throws {
        let folder = try PlaybookFolder()
        try folder.playbook("calls", version: 2, try #require(readme.blocks("yaml").last))
        try folder.write(try ReadmePage.file("examples/team/lib/tenant-check.yaml"), to: "lib/tenant-check.yaml")
        (try await folder.run("validate", "--strict", "calls.yaml")).expect(0, "valid")
    }

    @Test("The commands it names are there")
    func commands() async throws {
        let makefile = try ReadmePage.file("Makefile").split(separator: "\n").map(String.init)
        let targets = readme.text.matches(of: /\bmake ([a-z]+)\b/).map { String($0.output.1) }
        #expect(Set(targets).isSuperset(of: ["demo", "test", "package", "install"]))
        for target in Set(targets) { #expect(makefile.contains { $0.hasPrefix("\(target):") }, "make \(target)") }

        let help = try await BuiltCommand.run(["--help"]).outputText
        let commands = readme.text.matches(of: /(?m)^etcd-playbook ([a-z]+)/).map { String($0.output.1) }
        #expect(Set(commands).isSuperset(of: ["health", "plan", "run"]))
        for command in Set(commands) {
            // The commands of etcdctl are in lists.
            #expect(help.contains(try Regex("(?m)^  ([a-z-]+, )*\(command)[ ,\n]")), "etcd-playbook \(command)")
        }
    }

    /// Whether the parts of a block, separated by lines with an ellipsis, are in the output, complete and in this
    /// order.
    private func expect(_ output: String, shows block: String, sourceLocation: SourceLocation = #_sourceLocation) {
        var rest = shape(output)[...]
        for part in shape(block).split(separator: "…") {
            guard let found = rest.firstRange(of: part) else {
                Issue.record(
                    "README.md shows\n\(part.joined(separator: " "))\nand the output is\n\(output)",
                    sourceLocation: sourceLocation)
                return
            }
            rest = rest[found.upperBound...]
        }
    }

    /// The words of a text without what differs from run to run: ids, names, sizes, times, and with them the width of
    /// columns and where lines are broken.
    private func shape(_ text: String) -> [String] {
        text.split(whereSeparator: \.isWhitespace).map { word in
            String(word).replacing("&lt;", with: "<").replacing(/[0-9]{8}T[0-9]{6}Z/, with: "STAMP").replacing(
                /\b[0-9a-f]{12,16}\b/, with: "ID"
            )
            .replacing(/\bm[1-3]\b/, with: "MEMBER")
            .replacing(/\b[0-9.]+(B|KiB|MiB|GiB)\b/, with: "SIZE")
            .replacing(/<?\b[0-9][0-9.]*(ms|s|m)([0-9]+s)?\b/, with: "TIME")
        }
    }
}

/// The README.md of the repository.
private struct ReadmePage {
    let text: String

    init() throws { text = try Self.file("README.md") }

    /// The blocks of code that are marked with this language, without their fences.
    func blocks(_ language: String) -> [String] {
        let parts = text.split(separator: /^```/.anchorsMatchLineEndings(), omittingEmptySubsequences: false)
        // Text and code take turns; the first part is text.
        return parts.indices.filter { $0 % 2 == 1 }.compactMap { index in
            let lines = parts[index].split(separator: "\n", maxSplits: 1, omittingEmptySubsequences: false)
            return lines.count == 2 && lines[0] == language ? String(lines[1].dropLast()) : nil
        }
    }

    static func file(_ name: String) throws -> String {
        try String(
            contentsOf: URL(filePath: #filePath).appending(path: "../../../../../\(name)").standardized, encoding: .utf8
        )
    }
}
