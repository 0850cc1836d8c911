import BasicTestSupport
import EtcdClient
import EtcdClientLifecycle
import EtcdSandbox
import Testing

/// Counts the streams of watches that a client opens.
private struct WatchAttempts: EtcdInterceptor {
    let methods = Log<String>()

    var count: Int { methods.all.count { $0 == "Watch" } }

    func begin(_ attempt: inout EtcdAttempt) -> (any EtcdAttemptObserver)? {
        methods.add(attempt.method)
        return nil
    }
}

extension OnClusters {
    /// A simple token ends with a raft index. A restored member holds each call with it until it has reached that index,
    /// and rejects the token after that.
    @Suite(
        "Simple tokens after a restore", .startsProcesses, .enabled(if: EtcdCluster.canRestore, "this needs etcdutl"))
    struct RestoredTokens {
        @Test(
            "follow drops the keys that were rolled back, and gets later changes",
            arguments: [(Route.direct, true), (.grpcProxy, true), (.grpcProxy, false)])
        func follow(route: Route, isHeld: Bool) async throws {
            var options = ClusterOptions.one
            options.etcd = EtcdRelease.lane.binary
            options.extraArguments = ["--bcrypt-cost=4"]
            try await withEtcdCluster(options) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    try await client.userAdd("root", password: "secret")
                    try await client.roleAdd("root")
                    try await client.userGrantRole("root", role: "root")
                    try await client.authEnable()
                }
                try await Entrance.with(route, to: cluster) { try await play(cluster, $0, isHeld: isHeld) }
            }
        }

        private func play(_ cluster: EtcdCluster, _ entrance: Entrance, isHeld: Bool) async throws {
            let member = cluster.members[0]
            let snapshot = try await cluster.saveSnapshot(["--user", "root:secret"])
            try await withEtcdClient(asRoot(member.clientURL)) { writer in
                try await writer.write(past: 50)
                try await writer.put("config/undone", "1")
            }
            let watches = WatchAttempts()
            var configuration = asRoot(entrance.urls[0])
            configuration.interceptors = [watches]
            let client = try EtcdClient(configuration)
            let monitor = EtcdStatusMonitor(client)
            let seen = Log<String>()
            let follower = Job {
                try await client.follow(prefix: "config/", monitor: monitor) { events in
                    for event in events { seen.add((event.kind == .put ? "+" : "-") + event.keyValue.keyText) }
                }
            }
            let atOnce = ComparisonSchedule(longestDelay: .zero, interval: .zero)
            let program = ComparisonSchedule.$ofRanges.withValue(atOnce) { Program(client, [follower]) }
            try await eventually("it is current") { monitor.status.isActive }

            entrance.uplink?.refuse()
            await member.kill()
            try await eventually("it is disturbed") { monitor.status.phase == .disturbed }
            let earlierWatches = watches.count
            try await cluster.restore(snapshot, raisesRevision: false)
            try await withEtcdClient(asRoot(member.clientURL)) { writer in
                if !isHeld { try await writer.write(past: 100) }
                if let uplink = entrance.uplink {
                    uplink.heal()
                    try await eventually("the stream is replaced") { watches.count > earlierWatches }
                    // The proxy serves no watch while etcd holds its own stream, which has the old token.
                    try await writer.write(past: 100)
                }
                try await eventually("it has compared") { monitor.status.isActive && seen.all.last == "-config/undone" }
                try await writer.put("config/later", "1")
                try await eventually("it has the change") { seen.all.last == "+config/later" }
            }
            try await program.shutDown()
        }

        private func asRoot(_ url: String) -> EtcdConfiguration {
            var configuration = EtcdConfiguration(url: url)
            configuration.username = "root"
            configuration.password = "secret"
            return configuration
        }
    }
}
