import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// The first release wrote these journals. They do not say after which failures the run continued.
    @Suite("Journals of version 1", .cluster(.one))
    struct StoredJournals {
        private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../../StoredFiles/version-1").standardizedFileURL

        private static func text(_ name: String) throws -> String {
            String(decoding: try Data(contentsOf: folder.appending(path: name)), as: UTF8.self)
        }

        /// The steps of the playbook, without the two spaces of indentation.
        private static func steps() throws -> String {
            try text("kept.yaml").split(separator: "\n").drop { $0 != "steps:" }.dropFirst()
                .map { String($0.dropFirst(2)) }.joined(separator: "\n")
        }

        /// Makes the changes that a journal says were made.
        private static func replay(_ journal: DyingJournal, on client: EtcdClient) async throws {
            _ = try await client.delete(DeleteRequest(.prefix("kept/")))
            for case .step(let step) in try journal.records {
                for effect in step.record.effects where effect.outcome == .done {
                    if case .key(let key) = effect.change {
                        _ = try await client.put(PutRequest(key: key.description, value: "v"))
                    }
                }
            }
        }

        @Test("A run can be resumed from each line of its journal")
        func resumed() async throws {
            try await OnRealClusters.onCluster(of: .lane) { session in
                let members = try await session.client.memberList()
                let member = try #require(members.members.first)
                let lines = try Self.text("kept.jsonl")
                    .replacing("d1cfaf999eb97a2a", with: String(members.header.clusterID, radix: 16))
                    .replacing("bdae9bbc11dd390d", with: MemberID.format(member.id))
                    .replacing("\"m1\"", with: "\"\(member.name)\"").split(separator: "\n").map(String.init)
                let whole = try #require(ParsedJournal(DyingJournal(lines).records)).record
                #expect(whole.steps.count > 12)
                for count in 2..<lines.count {
                    let journal = DyingJournal(Array(lines.prefix(count)))
                    try await Self.replay(journal, on: session.client)
                    let resumed = try await session.run(try Self.steps(), with: journal)
                    let place: Comment = "after line \(count): \(resumed.problems)"
                    #expect(resumed.steps.map(\.status) == whole.steps.map(\.status), place)
                    #expect(resumed.verdict == whole.verdict, place)
                    #expect(ParsedJournal(try journal.records)?.record.steps.map(\.status) == whole.steps.map(\.status))
                }
            }
        }
    }
}
