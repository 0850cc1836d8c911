import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

extension OnRealClusters {
    /// Each trouble of a member meets each guarded change. The servers and a model of elections are the judges.
    @Suite("Guards against the truth", .startsProcesses)
    struct GuardsAndTruth {
        @Test(
            "The cluster serves after a change, and the stated margin was not above the real one",
            arguments: [
                (Trouble.frozen, [GuardedChange.addVoter, .restart, .removeTroubled]),
                (.cutOffFromOne, [.moveLeader, .defragment, .restart, .removeHealthy]),
                (.diskStalled, [.defragment]), (.diskSlow, [.moveLeader, .moveToTroubled]),
            ])
        func briefly(trouble: Trouble, changes: [GuardedChange]) async throws {
            try await GuardTrial.run(trouble, members: 3, changes)
        }

        @Test(
            "A member whose certificate fails is neither healthy nor dead", .needs(.v35),
            arguments: Repetitions.first(2, of: 0..<15))
        func certificates(round: Int) async throws {
            try await EtcdctlTrial.run("certificates \(EtcdctlTrial.seed + round) 1")
        }

        @Test("The same for every trouble and change", arguments: Trouble.allCases, [3, 5])
        func atLength(trouble: Trouble, members: Int) async throws {
            try await GuardTrial.run(trouble, members: members, GuardedChange.allCases)
        }
    }
}

/// The changes that have guards. The last two leave fewer members.
enum GuardedChange: CaseIterable {
    case snapshot, compact, addRole, moveLeader, moveToTroubled, defragment, restart, addVoter, promote, update
    case removeHealthy, removeTroubled
}

private struct GuardTrial {
    let cluster: EtcdCluster
    let trouble: Trouble
    let troubled: ClusterMember
    let folder: TemporaryFolder
    var truth: ClusterTruth
    var random: SeededGenerator

    static func run(_ trouble: Trouble, members: Int, _ changes: [GuardedChange]) async throws {
        var options = ClusterOptions(members: members, unsafeNoFsync: !trouble.isOfDisk).steady
        options.proxiesPeers = [.dropped, .cutOffFromOne, .cutOffFromAll].contains(trouble)
        // This host reaches the members only at the endpoints that it is given.
        options.extraArguments = ["--advertise-client-urls", "http://127.0.0.1:1"]
        try await withEtcdCluster(options) { cluster in
            var random = SeededGenerator(seed: standingSeed &* 100 &+ UInt64(members))
            let followers = try await cluster.followers().shuffled(using: &random)
            let mayLead = trouble.isDown && random.once(in: 3)
            var trial = GuardTrial(
                cluster: cluster, trouble: trouble, troubled: mayLead ? try await cluster.leader() : followers[0],
                folder: try TemporaryFolder(prefix: "guards"),
                truth: ClusterTruth(voters: Set(cluster.members.map(\.name)), down: []), random: random)
            if changes.contains(.promote) { try await trial.addLearner() }
            let tracer = try await trial.cause(neighbour: followers[1])
            guard tracer != nil || !trouble.isOfDisk else { return print("left out: strace may not trace etcd") }
            let kept = changes.filter { $0 != .removeHealthy && $0 != .removeTroubled }
            do {
                try await trial.expectServing("before the first change")
                try await trial.expectHealth()
                for change in kept.shuffled(using: &random) + changes.filter({ !kept.contains($0) }) {
                    try await trial.meet(change)
                }
            } catch { Issue.record(error, "\(trouble) with \(members) members") }
            await tracer?.kill()
        }
    }

    // MARK: The cluster

    /// The voters that work.
    private var working: [ClusterMember] {
        cluster.members.filter { truth.voters.contains($0.name) && !truth.down.contains($0.name) }
    }

    private func withClient<Result: Sendable>(
        of members: [ClusterMember], within limit: Duration = .seconds(30), _ body: (EtcdClient) async throws -> Result
    ) async throws -> Result {
        var configuration = EtcdConfiguration(endpoints: members.map(\.clientURL))
        configuration.requestTimeout = limit
        return try await withEtcdClient(configuration, body)
    }

    /// The tool's endpoints. The troubled member comes first, so that calls try it first.
    private var endpoints: [ClusterMember] {
        (trouble.hides ? [] : [troubled]) + cluster.members.filter { $0 !== troubled && $0.isRunning }
    }

    private func addLearner() async throws {
        let url = try cluster.freePeerURL()
        try await withClient(of: working) { client in
            // etcd accepts it when the members have been connected for five seconds.
            try await eventually("a learner is added", every: .milliseconds(500)) {
                (try? await client.memberAdd(peerURLs: [url], isLearner: true)) != nil
            }
        }
        try await cluster.addProcess(name: "learner", peerURL: url).waitUntilHealthy()
    }

    private mutating func cause(neighbour: ClusterMember) async throws -> ChildProcess? {
        if trouble.isDown { truth.down = [troubled.name] }
        switch trouble {
        case .dead: await troubled.kill()
        case .frozen: try troubled.pause()
        case .dropped, .cutOffFromAll: try cluster.isolate(troubled)
        case .cutOffFromOne:
            try cluster.separate(troubled, from: neighbour)
            truth.separated = [troubled.name, neighbour.name]
        case .cutOffFromTool: break
        case .diskStalled: return try await troubled.delaySyncs(by: .seconds(1_800), folder)
        case .diskSlow: return try await troubled.delaySyncs(by: .milliseconds(300), folder)
        }
        return nil
    }

    /// Every voter that works takes a write.
    private func expectServing(_ when: String) async throws {
        for member in working {
            try await withClient(of: [member], within: .seconds(3)) { client in
                try await eventually("\(trouble): \(member.name) serves \(when)", within: .seconds(60)) {
                    (try? await client.put(PutRequest(key: "application", value: when))) != nil
                }
            }
        }
    }

    private func leader() async throws -> String? {
        for member in working where try await member.isLeader() { return member.name }
        return nil
    }

    private func expectHealth() async throws {
        let view = try await withClient(of: endpoints) {
            try await ClusterObserver($0).observe(peers: true, votes: true)
        }
        #expect(Set(view.voters.filter { !$0.isWorking }.map(\.name)) == truth.down, "\(trouble)")
        #expect(HealthRecord(ClusterAssessment(view)).healthy == truth.down.isEmpty, "\(trouble)")
    }

    // MARK: A change

    private mutating func meet(_ change: GuardedChange) async throws {
        let leader = try await leader()
        let others = working.filter { $0 !== troubled }
        let takesLeader = [.removeHealthy, .restart].contains(change) && trouble == .cutOffFromOne
        let healthy =
            takesLeader ? leader : others.randomElement(using: &random)?.name
        let step = try step(change, healthy: healthy ?? "")
        let (plan, record) = try await withClient(of: endpoints) { client in
            var session = PlaybookSession(client: client)
            session.version = 2
            session.control = SandboxControl(cluster)
            let planned = try await session.plan(step)
            return (planned.record, await planned.run())
        }
        let place: Comment = "\(trouble), \(truth.voters.count) voters, \(step): \(record.problems)"
        if [.snapshot, .compact, .addRole].contains(change) || change == .removeTroubled && trouble.isDown {
            #expect(record.verdict == .done, "the others can serve this: \(place)")
        }
        let start = truth
        var lowest = start.margin
        for effect in record.steps.flatMap(\.effects) where effect.outcome == .done || effect.outcome == .unknown {
            lowest = min(lowest, apply(effect.change))
        }
        #expect(lowest >= 0, place)
        if ![.snapshot, .compact, .addRole, .update].contains(change) {
            #expect(try #require(record.quorum, place).margin <= lowest, place)
            #expect(try #require(plan.quorum, place).margin <= lowest, place)
        }
        if change == .moveLeader, trouble == .cutOffFromTool { #expect(plan.quorum?.margin == start.margin, place) }
        if change == .moveLeader, trouble != .cutOffFromOne { #expect(record.verdict == .done, place) }
        if change == .removeHealthy, record.verdict == .done, !truth.separated.isEmpty {
            // An election could choose one end of the broken link, and the other end would then have no leader.
            #expect(record.steps[0].guards.contains { $0.name == "can-lead" && $0.ruling == .holds }, place)
            #expect(try await !truth.separated.contains(#require(self.leader())), place)
        }
        try await expectServing("after \(step)")
        if [.moveLeader, .moveToTroubled, .defragment, .restart].contains(change), trouble != .cutOffFromTool {
            #expect(try await self.leader() != troubled.name, place)
            #expect(!record.steps.flatMap(\.effects).contains { $0.id == "move-back" }, place)
        }
        try await undo(to: start)
    }

    private func step(_ change: GuardedChange, healthy: String) throws -> String {
        let (action, arguments): (String, String) =
            switch change {
            case .snapshot: ("snapshot", "to: \(folder.file("backup.db"))")
            case .compact: ("compact", "keep-revisions: 1")
            case .addRole: ("role-add", "role: reader")
            case .moveLeader: ("move-leader", "")
            case .moveToTroubled: ("move-leader", "to: 'name:\(troubled.name)'")
            case .defragment: ("defragment", "min-reclaim: 0B")
            case .restart: ("restart", "members: ['name:\(healthy)'], command: [restart, '{name}']")
            case .addVoter: ("member-add", "name: new, learner: false, peer-urls: ['\(try cluster.freePeerURL())']")
            case .promote: ("member-promote", "member: 'name:learner'")
            case .update:
                (
                    "member-update",
                    "member: 'name:\(troubled.name)', peer-urls: ['\(troubled.peerURL)', '\(try cluster.freePeerURL())']"
                )
            case .removeHealthy: ("member-remove", "member: 'name:\(healthy)', even-if-healthy: true")
            case .removeTroubled: ("member-remove", "member: 'name:\(troubled.name)'")
            }
        return "- {action: \(action), with: {\(arguments)}, timeout: 2m}"
    }

    /// - Returns: the real margin during the change, or after it.
    private mutating func apply(_ change: Change) -> Int {
        var during = truth
        switch change {
        case .defragment(let member, _, _), .restart(let member, _, _):
            during.down.insert(member.name)
            return during.margin
        case .memberAdd:
            truth.voters.insert("")
            truth.down.insert("")
        case .memberPromote(let member): truth.voters.insert(member.name)
        case .memberRemove(let member): truth.voters.remove(member.name)
        default: break
        }
        return truth.margin
    }

    /// Removes the voters that a change has added, so that the next one meets the same cluster.
    private mutating func undo(to start: ClusterTruth) async throws {
        let added = truth.voters.subtracting(start.voters)
        guard !added.isEmpty else { return }
        truth = start
        try await withClient(of: working) { client in
            try await eventually("the added voter is removed", every: .milliseconds(500)) {
                guard let members = try? await client.memberList().members else { return false }
                guard let member = members.first(where: { added.contains($0.name) }) else { return true }
                _ = try? await client.memberRemove(member.id)
                return false
            }
        }
        // The learner may have been elected, or may still be shutting down.
        for member in cluster.members where added.contains(member.name) { await member.kill() }
        try await expectServing("after the added voter is removed")
    }
}
