import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// The tests of the engine use a cluster in memory. Here it shows that it does what etcd does.
    @Suite("The cluster in memory, compared with real ones", .cluster(.one))
    struct QuietClusterTests {
        private static let steps = """
            - {action: lease-grant, with: {ttl: 1h, id: 7001}}
            - {action: put, with: {key: a/1, value: one, lease: 7001}}
            - {action: put, with: {key: a/1, value: two}}
            - {action: put, with: {key: a/1, value: two}}
            - {action: put, with: {key: a/2, value: three, lease: 7001}}
            - {action: put, on-failure: continue, with: {key: a/3, value: x, lease: 7002}}
            - {action: put, with: {key: b, value: x, only-if: absent}}
            - {action: get, with: {prefix: a/, limit: 1, sort: {by: version, order: descending}}}
            - {action: get, with: {prefix: a/, revision: 2}}
            - {action: get, with: {prefix: a/, count-only: true}}
            - {action: get, with: {prefix: a/, keys-only: true, min-mod-revision: 4}}
            - {action: get, on-failure: continue, with: {key: a/1, revision: 999}}
            - action: txn
              with:
                if: [{prefix: a/, version: {gt: 0}}, {key: none, value: {ne: x}}]
                then: [{put: {key: c, value: then}}]
                else: [{put: {key: c, value: else}}, {get: {prefix: a/}}, {delete: {key: b}}]
            - action: txn
              with:
                if: [{key: c, value: {eq: else}}, {key: none, create-revision: {eq: 0}}]
                then: [{txn: {then: [{put: {key: d, value: x}}]}}, {put: {key: e, value: x}}]
            - {action: delete, with: {prefix: c}}
            - {action: delete, with: {prefix: c}}
            - {action: lease-revoke, with: {id: 7001}}
            - {action: lease-revoke, on-failure: continue, with: {id: 7001}}
            - {action: assert, with: {that: [cluster.healthy, len(cluster.alarms) == 0]}}
            - for-each: members
              action: put
              with: {key: "healthy/${{ member.healthy }}/${{ member.leader }}", value: "${{ len(cluster.voters) }}"}
            """

        /// What a step leaves in the record, apart from times and URLs.
        private struct Seen: Equatable {
            var status: StepRecord.Status
            var changed: Bool
            var outputs: [String: RecordedValue]
            var effects: [String]
            var error: String?

            init(_ step: StepRecord) {
                status = step.status
                changed = step.changed
                outputs = Dictionary(step.outputs.map { ($0.name, $0.value) }) { first, _ in first }
                effects = step.effects.map { "\($0.id) \($0.outcome)" }
                error = step.error?.message.replacing(#/http://[^ ]+/#, with: "URL")
            }
        }

        private static func run(_ session: PlaybookSession) async throws -> (steps: [Seen], pairs: [KeyValue]) {
            let record = try await session.run(steps)
            return (record.steps.map(Seen.init), try await session.client.get(GetRequest(.all)).keyValues)
        }

        @Test("The same steps have the same results")
        func same() async throws {
            let quiet = try await QuietCluster().withClient { try await Self.run(PlaybookSession(client: $0)) }
            let real = try await OnRealClusters.onCluster(of: .lane) { try await Self.run($0) }
            #expect(quiet.pairs == real.pairs)
            #expect(quiet.steps.count == real.steps.count)
            for (quiet, real) in zip(quiet.steps, real.steps) { #expect(quiet == real) }
        }
    }
}
