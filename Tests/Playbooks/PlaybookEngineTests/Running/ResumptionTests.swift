import EtcdClient
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

/// A run takes the same course after an interruption, whatever it had decided by then: the items of a loop, whether a
/// group runs, why a block stops, and how each step ended.
@Suite("Journals of runs that are cut off anywhere")
struct ResumptionTests {
    /// Each `put` writes on every run, so that one that is made twice shows in the version of its key.
    private static let steps = """
        - {id: first, action: put, with: {key: first, value: one, always: true}}
        - {id: read, action: get, with: {key: first}}
        - {action: put, with: {key: copy, value: "${{ steps.read.outputs.values[0] }}", always: true}}
        - id: loop
          for-each: [x, "y"]
          block:
            - {id: inner, action: put, with: {key: "loop/${{ item }}", value: v, always: true}}
            - {action: put, when: 'item == "y"', with: {key: loop/last, value: v, always: true}}
        - for-each: ${{ [steps.first.outputs.version, 7] }}
          action: put
          with: {key: "numbers/${{ item }}", value: v, always: true}
        - for-each: {order: leader-last, where: not member.learner}
          action: put
          with: {key: "members/${{ member.name }}", value: v, always: true}
        - {for-each: [], action: put, with: {key: never, value: v}}
        - when: not cluster.healthy
          block: [{action: put, with: {key: never, value: v}}]
          always: [{action: put, with: {key: never, value: v}}]
        - id: required
          require: not cluster.healthy
          on-failure: continue
          block: [{action: put, with: {key: never, value: v}}]
        - id: broken
          for-each: ${{ [steps.first.outputs.version / 0] }}
          on-failure: continue
          block: [{id: unreached, action: put, with: {key: never, value: v}}]
        - {action: put, needs: [unreached], with: {key: never, value: v}}
        - retry: {attempts: 3, backoff: 1ms, on: [failed]}
          block:
            - {id: attempt, action: put, with: {key: attempts, value: v, always: true}}
            - {action: assert, with: {that: [steps.attempt.outputs.version > 2]}}
            - for-each: [1, 2]
              action: put
              with: {key: after-attempts, value: v, always: true}
        - block:
            - {action: put, with: {key: block, value: v, always: true}}
            - {action: assert, with: {that: [not cluster.healthy]}}
            - {action: put, with: {key: never, value: v}}
          rescue:
            then: continue
            steps:
              - {action: put, with: {key: rescue/first, value: v, always: true}}
              - {action: put, with: {key: rescue/second, value: v, always: true}}
          always:
            - {action: put, with: {key: always, value: v, always: true}}
        - {action: lease-grant, with: {ttl: 1h, id: 7001}}
        - {action: lease-revoke, with: {id: 7001}}
        - keep-alive: 7001
          block: [{action: put, with: {key: never, value: v}}]
          rescue:
            then: continue
            steps: [{action: put, with: {key: without-lease, value: v, always: true}}]
        - action: put
          when: steps.required.status == "failed" and steps.broken.status == "failed"
          with: {key: end, value: "${{ steps.unreached.status }}", always: true}
        """

    /// What the record says about a step, apart from its times.
    private struct Ended: Equatable {
        var number: Int
        var item: String?
        var status: StepRecord.Status
        var changed: Bool
        var error: String?

        init(_ step: StepRecord) {
            number = step.number
            item = step.item
            status = step.status
            changed = step.changed
            error = step.error?.message
        }
    }

    private static func written(_ client: EtcdClient) async throws -> [String] {
        try await client.get(GetRequest(.all)).keyValues.map { "\($0.keyText)=\($0.valueText), version \($0.version)" }
    }

    @Test("Resumed after any line, a run ends as if nothing had happened", arguments: DyingJournal.Death.allCases)
    func everyLine(death: DyingJournal.Death) async throws {
        let whole = DyingJournal()
        let (record, expected) = try await onQuietCluster(members: 3) { session in
            (try await session.run(Self.steps, with: whole), try await Self.written(session.client))
        }
        #expect(record.verdict == .failed, "\(record.problems)")
        #expect(!expected.contains { $0.hasPrefix("never") } && expected.contains("end=not-reached, version 1"))
        #expect(expected.contains("attempts=v, version 3") && expected.contains("after-attempts=v, version 2"))
        let ends = record.steps.map(Ended.init)
        let intents = try whole.records.map(\.isIntent)
        // After the last line, nothing can be interrupted.
        for (index, isIntent) in intents.dropLast().enumerated() where isIntent || death == .afterTheCall {
            guard Repetitions.includes(line: index + 1) else { continue }
            try await onQuietCluster(members: 3) { session in
                let dying = DyingJournal(limit: index + 1, death)
                _ = try await session.run(Self.steps, with: dying)
                let journal = DyingJournal(dying.text)
                let resumed = try await session.run(Self.steps, with: journal)
                let place: Comment = "line \(index + 1): \(dying.text.last ?? "") \(resumed.problems)"
                #expect(resumed.verdict == record.verdict, place)
                #expect(resumed.steps.map(Ended.init) == ends, place)
                #expect(try await Self.written(session.client) == expected, place)
                #expect(ParsedJournal(try journal.records)?.record.steps.map(Ended.init) == ends, place)
            }
        }
    }
}
