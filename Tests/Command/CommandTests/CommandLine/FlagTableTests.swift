import EtcdctlDialect
import FoundationEssentials
import Testing

@testable import etcd_playbook

@Suite("The table of flags")
struct FlagTableTests {
    private struct Command: Decodable {
        var commandName: String
        var arguments: [Argument]?
        var subcommands: [Command]?

        var all: [Command] { [self] + (subcommands ?? []).flatMap(\.all) }
    }

    private struct Argument: Decodable {
        struct Name: Decodable { var name: String }

        var kind: String
        var isRepeating: Bool
        var names: [Name]?
    }

    @Test("It has the flags that the commands declare, and each has one form in all of them")
    func declarations() throws {
        let dump = try JSONDecoder().decode(
            Description.self, from: Data(EtcdPlaybookCommand.description.utf8))
        var declared: Set<String> = []
        for command in dump.command.all {
            for argument in command.arguments ?? [] {
                let names = (argument.names ?? []).map { FlagTable.otherNames[$0.name] ?? $0.name }
                for name in names where !["help", "version"].contains(name) {
                    let kind = try #require(FlagTable.kind(of: name), "\(command.commandName) --\(name)")
                    #expect((kind == .toggle) == (argument.kind == "flag"), "\(command.commandName) --\(name)")
                    let isKeyOfEtcd = command.commandName == "export" && name == "key"
                    #expect(kind.addsUp == argument.isRepeating || isKeyOfEtcd, "\(command.commandName) --\(name)")
                    declared.insert(name)
                }
            }
        }
        #expect(declared == Set([FlagTable.connection, FlagTable.run, FlagTable.own].flatMap(\.keys)))
    }

    private struct Description: Decodable { var command: Command }

    @Test("The help of each command of etcdctl explains its operands and flags")
    func explained() {
        for command in EtcdctlManual.commands.subtracting(["compact"]) {
            let paragraphs = EtcdctlManual.text(of: command).split(separator: "\n\n")
            let terms = paragraphs[0].matches(of: /--[a-z-]+|\b[A-Z]{2,}\b/).map(\.output)
            let rows = paragraphs[1].split(separator: "\n")
            for term in terms {
                let row = rows.first { $0.prefix(28).contains(term) }
                #expect(row?.dropFirst(24).contains(/[A-Z][a-zA-Z]*\s/) == true, "\(command) \(term)")
            }
        }
    }
}
