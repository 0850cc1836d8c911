import EtcdctlDialect
import PlaybookHost
import PlaybookJobs
import Testing

@testable import etcd_playbook

@Suite("A parsed command line")
struct ParsedCommandTests {
    @Test(
        "A change without the flags of a run has the defaults that those flags declare",
        arguments: [[], ["--endpoints", "http://127.0.0.1:1"], ["-w", "table"]])
    func defaults(flags: [String]) throws {
        let words = ["put", "key", "value"] + flags
        let short = try choices(words)
        #expect(short != nil)
        #expect(try choices(words + ["--parallel", "1"]) == short)
    }

    private func choices(_ words: [String]) throws -> String? {
        let name = ProgramName("etcd-playbook") { [] }
        let parsed = try ParsedCommand(SplitLine(words, isLink: false), name, HostEnvironment())
        guard case .etcdctl(let command) = parsed.command else { return nil }
        return "\(command.flags) \(parsed.typed.output) \(parsed.typed.connection.flags)"
    }
}
