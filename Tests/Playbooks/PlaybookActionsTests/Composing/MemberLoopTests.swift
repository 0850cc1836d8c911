import EtcdSandbox
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Loops over members", .cluster(.three), .serialized)
    struct MemberLoopTests {
        private func run(_ steps: String) async throws -> RunRecord {
            try await OnRealClusters.withTrials { try await $0.run(steps) }
        }

        @Test("Members are taken in their order, each once, and defragmented one by one")
        func members() async throws {
            let cluster = try TestCluster.of(.lane)
            let leader = try await cluster.leader().name
            let record = try await run(
                """
                - for-each: {order: leader-last}
                  block:
                    - {action: trial, with: {book: m, mark: "${{ member.name }}"}}
                    - {action: defragment, id: d, with: {min-reclaim: 0B, members: ["${{ member.id }}"]}}
                - action: assert
                  with: {that: [len(steps.d.outputs) == 3]}
                """)
            #expect(record.verdict == .done, "\(record.problems)")
            let marks = Trials.marks(in: "m")
            #expect(Set(marks).count == 3 && marks.last == leader)
        }

        @Test("The order is found anew before each: leadership that moves meanwhile is followed")
        func movingLeader() async throws {
            let cluster = try TestCluster.of(.lane)
            let leader = try await cluster.leader().name
            let next = try await cluster.followers().map(\.name).sorted()
            let record = try await run(
                """
                - for-each: {order: leader-first}
                  block:
                    - {action: trial, with: {book: order, mark: "${{ member.name }}"}}
                    - {action: move-leader, when: 'member.name == "\(leader)"', with: {to: "name:\(next[1])"}}
                """)
            #expect(record.verdict == .done, "\(record.problems)")
            #expect(Trials.marks(in: "order").prefix(2) == [leader, next[1]])
        }
    }
}
