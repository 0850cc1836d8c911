import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("A cluster that gets worse during a run", .startsProcesses)
    struct GettingWorse {
        @Test("If a link breaks after the guard has looked, leadership goes back")
        func movesBack() async throws {
            var options = ClusterOptions.three
            options.proxiesPeers = true
            try await withEtcdCluster(options) { cluster in
                let leader = try await cluster.leader()
                let followers = try await cluster.followers()
                try await OnRealClusters.withSession(cluster) { session in
                    var planned = try await session.plan(
                        "- {action: move-leader, with: {to: 'name:\(followers[0].name)'}}")
                    planned.setting.log = RunLog { event in
                        if case .effectStarted = event { try? cluster.separate(followers[0], from: followers[1]) }
                    }
                    let record = await planned.run()
                    #expect(record.verdict == .failed && record.problems.contains("went back"), "\(record.problems)")
                    #expect(record.outcomes(1) == [.done, .done], "\(record.problems)")
                }
                #expect(try await leader.isLeader())
                for member in followers { try await member.waitUntilHealthy() }
            }
        }

        @Test("A member that freezes while the run uses it does not end the run")
        func freezes() async throws {
            try await withEtcdCluster(.three) { cluster in
                let frozen = try await cluster.followers()[0]
                var configuration = cluster.clientConfiguration
                configuration.endpoints = [frozen.clientURL] + cluster.endpoints.filter { $0 != frozen.clientURL }
                configuration.requestTimeout = .seconds(5)
                try await withEtcdClient(configuration) { client in
                    let planned = try await PlaybookSession(client: client).plan(
                        "- {action: get, with: {key: a}}\n- {action: put, with: {key: a, value: b}}")
                    try frozen.pause()
                    let record = await planned.run()
                    #expect(record.verdict == .done, "\(record.problems)")
                }
            }
        }
    }
}
