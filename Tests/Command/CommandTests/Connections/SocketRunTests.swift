import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("Over a Unix socket", .cluster(.oneWithSocket))
    struct SocketRuns {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private static let steps = """
              - action: check-health
              - action: put
                with: {key: /socket, value: x}
              - action: snapshot
                with: {to: saved.db}
              - action: compact
                with: {keep-revisions: 1}
              - action: assert
                with: {that: [len(cluster.members) == 1 and cluster.healthy]}
            """

        private func socket(_ release: EtcdRelease) throws -> String {
            try #require(try TestCluster.of(release).members.first).socketURL
        }

        @Test("A playbook's own cluster may be a socket")
        func playbook() async throws {
            let cluster = "cluster:\n  endpoints: [\"\(try socket(.lane))\"]\n"
            try folder.playbook("own", cluster: cluster, Self.steps)
            let run = try await folder.run("run", "own.yaml", "--yes", "--confirm", "own")
            run.expect(0, "✓ 5. ", "Run: done; wrote 1 key, saved 1 file, compacted the history")
            #expect(folder.names.contains("saved.db"))
        }

        @Test("So may --endpoints, and etcdctl's variable")
        func flags() async throws {
            let socket = try socket(.lane)
            try folder.playbook("told", Self.steps)
            try await folder.run("run", "told.yaml", "--yes", "--confirm", "told", "--endpoints", socket)
                .expect(0, "✓ 5. ", "Run: done; saved 1 file, compacted the history")
            try await folder.run("health", environment: ["ETCDCTL_ENDPOINTS": socket]).expect(0, socket)
        }

        @Test("A socket that is not there is named, before anything is changed")
        func missing() async throws {
            try folder.playbook("gone", cluster: "cluster: {endpoints: [\"unix:///no/etcd.sock\"]}\n", Self.steps)
            try await folder.run("run", "gone.yaml", "--yes", "--confirm", "gone")
                .expect(69, "unix:///no/etcd.sock")
        }
    }
}

extension ClusterOptions {
    fileprivate static var oneWithSocket: ClusterOptions {
        var options = ClusterOptions.one
        options.hasUnixSockets = true
        return options
    }
}
