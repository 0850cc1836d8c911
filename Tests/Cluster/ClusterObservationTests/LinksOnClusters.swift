import ClusterObservation
import EtcdClient
import EtcdSandbox
import SystemTools
import TestSupport
import Testing

@Suite("The link between two followers, when its test is disturbed", .startsProcesses)
struct LinksOnClusters {
    private struct Scene {
        let cluster: EtcdCluster
        let followers: [ClusterMember]
        var observer: ClusterObserver
        var view: ClusterView

        func measured() async throws -> ClusterView {
            var view = view
            _ = try await observer.addLinks(to: &view, known: nil)
            return view
        }
    }

    private func withScene(isBroken: Bool, _ body: (inout Scene) async throws -> Void) async throws {
        var options = ClusterOptions.three
        // The leader must outlast the pauses of its followers.
        options.proxiesPeers = true
        options.election = .seconds(10)
        try await withEtcdCluster(options) { cluster in
            let followers = try await cluster.followers()
            try await withEtcdClient(cluster.clientConfiguration) { client in
                let view = try await ClusterObserver(client, timeout: .seconds(60)).look(votes: true)
                if isBroken { try cluster.separate(followers[0], from: followers[1]) }
                var scene = Scene(cluster: cluster, followers: followers, observer: ClusterObserver(client), view: view)
                try await body(&scene)
            }
        }
    }

    @Test("Packets that are held up neither hide a broken link nor break a healthy link", arguments: [true, false])
    func heldPackets(isBroken: Bool) async throws {
        var random = SeededGenerator(
            seed: ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { UInt64($0) } ?? 1)
        try await withScene(isBroken: isBroken) { scene in
            try await withThrowingTaskGroup(of: ClusterView.self) { [scene] group in
                for _ in 0..<6 {
                    try await Task.sleep(for: .milliseconds(random.number(1_000...2_000)))
                    try scene.cluster.delayPeers(by: .milliseconds(1_200))
                    try await Task.sleep(for: .milliseconds(random.number(900...1_200)))
                    try scene.cluster.delayPeers(by: .zero)
                    group.addTask { try await scene.measured() }
                }
                for try await view in group { #expect(view.missingLinks.count == (isBroken ? 1 : 0)) }
            }
        }
    }

    // The shorter pause makes the followers skip heartbeats. The longer pauses also make a call time out.
    @Test(
        "If the followers pause, the link is tested again",
        arguments: [(true, 300, 5), (true, 0, 6), (true, 300, 7), (false, 300, 7)])
    func pause(isBroken: Bool, afterMilliseconds: Int, seconds: Int) async throws {
        try await withScene(isBroken: isBroken) { scene in
            let scene = scene
            async let measured = scene.measured()
            if afterMilliseconds > 0 { try await Task.sleep(for: .milliseconds(afterMilliseconds)) }
            for member in scene.followers { try member.pause() }
            try await Task.sleep(for: .seconds(seconds))
            for member in scene.followers { try member.resume() }
            let view = try await measured
            #expect(view.missingLinks.count == (isBroken ? 1 : 0))
            #expect(view.members.count(where: \.hasUntestedLinks) < 2)
        }
    }

    @Test("A link that fails during the followers' turns is found before the leader's turn", arguments: [true, false])
    func duringWork(fails: Bool) async throws {
        try await withScene(isBroken: false) { scene in
            let observer = scene.observer
            var view = scene.view
            let leader = try #require(view.leader)
            let follower = try #require(view.members.first { $0.id != leader.id })
            let first = try await observer.addLinks(to: &view, known: nil)
            if fails { try scene.cluster.separate(scene.followers[0], from: scene.followers[1]) }
            try await Task.sleep(for: .seconds(11))
            let reused = try await observer.addLinks(to: &view, known: first, blocking: follower.hexID)
            #expect(reused?.time == first?.time)
            let updated = try await observer.addLinks(to: &view, known: first, blocking: leader.hexID)
            #expect(updated?.time != first?.time)
            #expect(view.missingLinks.count == (fails ? 1 : 0))
        }
    }

    @Test("The heartbeats of this release of etcd have the size that a count over a long time assumes")
    func heartbeatSize() async throws {
        try await withScene(isBroken: false) { scene in
            let follower = try #require(scene.view.members.first { $0.id != scene.view.leader?.id })
            let endpoint = try #require(follower.endpoint)
            let version = try #require(follower.version)
            let client = scene.observer.client
            @Sendable func read() async throws -> PeerTraffic.Reading {
                let time = ContinuousClock.now
                let page = try await client.serverMetrics(of: endpoint)
                return PeerTraffic.Reading(page, at: time, taking: time.duration(to: .now))
            }
            try await eventually("the counters prove both links") {
                let start = try await read()
                try await Task.sleep(for: .seconds(11))
                return PeerTraffic([try await read()]).lastLinked(to: 2, since: start, version: version) != nil
            }
        }
    }

    @Test("Without readings, a link is unknown, and a link that was seen closed stays broken")
    func noReadings() async throws {
        try await withScene(isBroken: false) { scene in
            let leader = try #require(scene.view.leader)
            for member in scene.followers { await member.kill() }
            scene.observer.timeout = .milliseconds(500)
            let unknown = try await scene.measured()
            #expect(unknown.missingLinks.isEmpty)
            #expect(unknown.untestedLinks(without: leader.hexID, required: 2) != nil)

            let ends = Set(scene.view.members.map(\.id)).subtracting([leader.id])
            for (index, member) in scene.view.members.enumerated() where ends.contains(member.id) {
                scene.view.members[index].missingLinks = ends.subtracting([member.id])
            }
            #expect(try await scene.measured().missingLinks.count == 1)
        }
    }

    @Test("A full count proves nothing at a member that has smaller heartbeats than its peers")
    func duringUpgrade() async throws {
        try await withScene(isBroken: false) { scene in
            let leader = try #require(scene.view.leader)
            for (old, new, isUnknown) in [("3.6.14", "3.7.1", true), ("3.4.23", "3.5.16", false)] {
                for (index, member) in scene.view.members.enumerated() {
                    scene.view.members[index].status?.version = member.id == leader.id ? old : new
                }
                let view = try await scene.measured()
                #expect((view.untestedLinks(without: leader.hexID, required: 2) != nil) == isUnknown, "\(new)")
            }
        }
    }
}
