import EtcdSandbox
import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import TestSupport
import Testing

@Suite("The size of a journal")
struct JournalGrowthTests {
    @Test("The predicted outputs of a step are written once, and each of its intents has them when they are read")
    func outputsOnce() async throws {
        let folder = try TemporaryFolder(prefix: "etcd-sandbox-journal")
        let file = folder.file("keys.json")
        let pairs = (1...50).map { KeyFile.json(KeyFile.Pair(key: Array("k\($0)".utf8), value: [0x76])) }
        try "[\(pairs.joined(separator: ", "))]".write(toFile: file, atomically: true, encoding: .utf8)
        let journal = DyingJournal()
        let record = try await QuietCluster().withClient { client in
            try await PlaybookSession(client: client, catalog: Catalog.all)
                .run("- action: import\n  with: {from: \(file), batch: 1}", with: journal)
        }
        #expect(record.verdict == .done, "\(record.problems)")
        let lines = try journal.records
        let written = lines.compactMap { if case .intent(let intent) = $0 { intent.outputs } else { nil } }
        #expect(written.count == 50)
        #expect(written.count { !$0.isEmpty } == 1)
        let beforeItsEnd = lines.filter { line in
            switch line {
            case .step, .ended: false
            default: true
            }
        }
        let read = try #require(ParsedJournal(beforeItsEnd))
        let intents = try #require(read.intents.values.first)
        #expect(intents.count == 50)
        #expect(intents.allSatisfy { $0.intent.outputs.keys == written[0].keys })
    }
}
