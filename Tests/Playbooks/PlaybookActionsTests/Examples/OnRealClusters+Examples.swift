import ClusterReading
import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// Every example of every action does what its caption says, once.
    @Suite("The actions' examples", .cluster(.three), .serialized)
    struct Examples {
        static let secrets = [
            "ETCD_ROOT_PASSWORD": "root's secret", "ETCD_SHOP_PASSWORD": "shop's secret",
            "ETCD_SHOP_NEXT_PASSWORD": "shop's next secret",
        ]
        static let all = Example.all.filter { $0.trial.suite == nil && $0.trial.next > EtcdRelease.lane.version }
        static let onThree = all.filter { $0.trial.options == nil }
        static let onOwn = all.filter { $0.trial.options != nil }
    }
}

extension OnRealClusters.Examples {
    @Test("On a cluster of three members", arguments: onThree)
    func three(_ example: Example) async throws {
        try await Self.attempt(example, on: try TestCluster.of(.lane))
    }

    @Test(
        "With etcd 3.5.1, whose defragmentation is risky", .needs(.v351),
        arguments: onThree.filter { $0.trial.refusalOn351 != nil })
    func risky(_ example: Example) async throws {
        try await withEtcdCluster(.three(.v351)) { cluster in
            try await Self.attempt(example, on: cluster, expecting: example.trial.refusalOn351)
        }
    }

    @Test("On a cluster of its own", arguments: onOwn)
    func own(_ example: Example) async throws {
        let options = try #require(example.trial.options)
        try await withEtcdCluster(options) { cluster in try await Self.attempt(example, on: cluster) }
    }

    @Test("Where nothing is as the example wants it, the plan says what is missing")
    func unprepared() async throws {
        let reasons = [
            "Promote a learner after it has caught up.": "no member matches name:m4",
            "Remove a member whose host is lost.": "is healthy; set even-if-healthy: true to remove it anyway",
            "Defragment a cluster of one member, which is unavailable in the meantime.": nil,
            "Add a learner.": nil,
            "Change the peer URL of a member.": nil,
            "Allow writes again after space was reclaimed.": nil,
            "Disable authentication.": nil,
        ]
        try await Self.withSession(try TestCluster.of(.lane)) { session in
            for example in Self.onOwn {
                guard let reason = reasons[example.caption] else { continue }
                let blocker = try await session.plan(example.yaml).plan.blocker
                #expect((blocker == nil) == (reason == nil), "\(example.testDescription) \(blocker?.message ?? "")")
                if let reason { #expect(blocker?.message.contains(reason) == true, "\(blocker?.message ?? "")") }
            }
        }
    }

    @Test("What is prepared is prepared for an example")
    func captions() {
        let captions = Example.all.map(\.caption)
        #expect(Set(captions).count == captions.count)
        #expect(ExampleTrial.all.keys.filter { !captions.contains($0) } == [])
    }

    /// Prepares the cluster, plans the example, runs it as a saved plan, and plans it again.
    private static func attempt(_ example: Example, on cluster: EtcdCluster, expecting refusal: String? = nil)
        async throws
    {
        try await withSession(cluster) { session in
            let trial = example.trial
            let ground = try ExampleGround(cluster, session)
            try await trial.setUp(ground)
            if !trial.steps.isEmpty {
                let prepared = try await session.run(ground.local(trial.steps))
                try #require(prepared.verdict == .done, "\(prepared.problems)")
            }
            try await trial.settle(ground)

            let planned = try await session.plan(ground.local(example.yaml))
            if let refusal {
                #expect(planned.plan.blocker?.message.contains(refusal) == true, "\(planned.record.problems)")
                return
            }
            #expect(planned.plan.blocker == nil, "\(planned.record.problems)")
            #expect(planned.plan.hasChanges == example.changesCluster)
            let saved = try await planned.saved { expectBound($0) }
            #expect(saved.plan.comparison.differences == [])
            let record = try await Self.run(saved, trial, ground)
            #expect(record.verdict == .done, "\(record.problems)")
            #expect(PredictionCheck(plan: planned.record, run: record).problems == [], "it did what the plan said")
            try await expectSecondPlan(of: example, trial, ground)
        }
    }

    /// Every action has an example, so none can change keys with only a count in its saved plan.
    private static func expectBound(_ saved: SavedPlan) {
        for (step, review) in zip(saved.plan.steps, saved.review?.steps ?? []) where step.status == .planned {
            for (effect, binding) in zip(step.effects, review.effects) {
                switch effect.change {
                case .key, .keys, .keysWritten, .v2Data(_?): break
                default: continue
                }
                // The plan says that these values are not known; and the marks of a migration are the tool's own.
                let words = ([effect.after ?? ""] + step.notes.texts).joined()
                if words.contains(/known after the run|all changes/) || effect.id == "marks" { continue }
                // A rename writes the value that it deletes.
                let isOldValue = effect.after == nil || step.action == "rename"
                let hasRevision = (step.action == "rename" ? step.effects.last : effect)?.reviewedRevision != nil
                let hasValue = if case .key = effect.change { effect.value != nil && hasRevision } else { false }
                #expect(!binding.keys.isEmpty || hasValue || isOldValue && hasRevision, "\(step.action): \(effect.id)")
            }
        }
    }

    /// Runs a plan while another client does what the example waits for.
    private static func run(
        _ planned: PlannedSession, _ trial: ExampleTrial, _ ground: ExampleGround
    ) async throws -> RunRecord {
        guard let meanwhile = trial.meanwhile else { return await planned.run() }
        let other = Task {
            while !Task.isCancelled {
                try? await meanwhile(ground)
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
        let record = await planned.run()
        other.cancel()
        _ = await other.result
        return record
    }

    /// Plans an example that was run. One that is unconditional has a place of its own again: its file is there now.
    private static func expectSecondPlan(
        of example: Example, _ trial: ExampleTrial, _ ground: ExampleGround
    ) async throws {
        let ground = example.isUnconditional ? try ExampleGround(ground.cluster, ground.session) : ground
        if trial.needsFiles { _ = try await ground.session.run(ground.local(trial.steps)) }
        let second = try await ground.session.plan(ground.local(example.yaml))
        #expect((second.plan.blocker == nil) == !trial.isForGood, "\(second.record.problems)")
        #expect(second.plan.hasChanges == trial.changesAgain, "\(effects(second.record))")
        #expect(effects(second.record).isEmpty == !(trial.changesAgain || example.isUnconditional))
    }

    private static func withSession(
        _ cluster: EtcdCluster, _ body: (PlaybookSession) async throws -> Void
    ) async throws {
        try await OnRealClusters.withSession(cluster, secrets: secrets, body)
    }

    private static func effects(_ record: RunRecord) -> [String] { record.steps.flatMap(\.effects).map(\.id) }
}
