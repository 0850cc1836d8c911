import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Over the JSON gateway", .cluster(.one))
    struct GatewayRuns {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private func playbook(_ name: String, _ release: EtcdRelease, _ steps: String) throws {
            let endpoint = try TestCluster.of(release).endpoints[0]
            let cluster = "cluster:\n  endpoints: [\"\(endpoint)\"]\n  wire-format: json-gateway\n"
            try folder.playbook(name, cluster: cluster, steps)
        }

        private static let steps = """
              - action: check-health
              - action: put
                with: {key: /gateway, value: "1"}
              - action: put
                with: {key: /gateway, value: "2"}
              - action: txn
                with:
                  if: [{key: /gateway, value: {eq: "2"}}]
                  then: [{put: {key: /gateway, value: "3"}}]
              - action: get
                with: {key: /gateway}
              - action: snapshot
                with: {to: saved.db}
              - action: compact
                with: {keep-revisions: 1}
              - action: alarm-disarm
              - action: defragment
                with: {min-reclaim: 0B, allow-downtime: true}
            """

        @Test("A playbook runs as it does over gRPC, lock and all")
        func runs() async throws {
            try playbook("all", .lane, Self.steps)
            let run = try await folder.run("run", "all.yaml", "--yes", "--confirm", "all")
            run.expect(0)
            #expect(run.output.ranges(of: "\n✓ ").count == 9, "\(run)")
            #expect(folder.names.contains("saved.db"))
        }

        @Test("What the gateway cannot do is told before anything is changed")
        func cannot() async throws {
            let steps = "  - action: put\n    with: {key: /never, value: x}\n  - action: check-hash"
            try playbook("hash", .lane, steps)
            let run = try await folder.run("run", "hash.yaml", "--yes")
            if EtcdRelease.lane.version >= "3.5.10" { return run.expect(0, "✓ 2. check-hash") }
            run.expect(1, "does not support HashKV", "Nothing was changed")
        }
    }
}
