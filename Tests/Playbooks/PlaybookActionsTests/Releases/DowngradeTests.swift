import ClusterObservation
import ClusterReading
import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

@testable import PlaybookActions

@Suite("The action downgrade, of members as 3.6 describes them")
struct DowngradePredictionTests {
    private static func view(_ version: String, target: String? = nil) -> ClusterView {
        let members = (1...3).map { (id: UInt64) in
            MemberView(id: id, name: "m\(id)", status: MemberStatus(version: version, leader: 1), answersReads: true)
        }
        var view = ClusterView(id: 1, members: members)
        view.members[0].status?.downgradeTarget = target
        return view
    }

    private static func predict(
        _ arguments: String, _ version: String, current: String? = nil, refusal: StepFailure? = nil
    ) throws -> Prediction<DowngradeCluster.Outputs> {
        let action = try bound(DowngradeCluster.self, arguments)
        return try action.predict(.init(view: view(version), current: current, refusal: refusal))
    }

    @Test("It enables one, and finds it enabled")
    func enable() throws {
        #expect(try Self.predict("{enable: \"3.5\"}", "3.6.12").words == ["downgrade: - → to 3.5 in progress"])
        #expect(try Self.predict("{enable: \"3.5\"}", "3.6.12", current: "3.5").words == [])
        #expect(try Self.predict("{validate: \"3.5\"}", "3.6.12").words == [])
        #expect(
            try Self.predict("{cancel: true}", "3.6.12", current: "3.5").words == ["downgrade: to 3.5 in progress → -"])
        #expect(try Self.predict("{cancel: true}", "3.6.12").words == [])
    }

    @Test("A target that the servers refuse fails with the one that they accept")
    func refused() throws {
        let refusal = StepFailure(.failed, "etcdserver: invalid downgrade target version")
        #expect(throws: StepFailure.self) { try Self.predict("{enable: \"3.5\"}", "3.7.1", refusal: refusal) }
        #expect(throws: StepFailure.self) { try Self.predict("{enable: \"3.5\"}", "3.7.1", current: "3.6") }
    }

    @Test("A half-done upgrade is rolled back without preparation")
    func halfDone() throws {
        var seen = DowngradeCluster.Observation(view: Self.view("3.6.12"))
        seen.view.members[2].status?.version = "3.7.1"
        seen.hasOldVersion = true
        #expect(try bound(DowngradeCluster.self, "{enable: \"3.6\"}").predict(seen).effects.isEmpty)
    }

    @Test("The state is read from Status")
    func status() { #expect(Self.view("3.6.12", target: "3.5.0").downgradeTarget == "3.5") }

    @Test("Members of 3.5 need no preparation, and a minor version cannot be skipped")
    func older() throws {
        let prediction = try Self.predict("{enable: \"3.4\"}", "3.5.30")
        #expect(prediction.effects.isEmpty)
        #expect(prediction.notes.first?.contains("--next-cluster-version-compatible") == true)
        #expect(try Self.predict("{enable: \"3.5.1\"}", "3.5.30").effects.isEmpty)
        #expect(throws: StepFailure.self) { try Self.predict("{enable: \"3.3\"}", "3.5.30") }
    }
}

extension OnRealClusters {
    @Suite("Downgrades", .startsProcesses)
    struct DowngradeTests {
        @Test(
            "One that was enabled in a 3.5 cluster by mistake is cancelled, although the servers never answer",
            .only(.v35, from: "3.5", before: "3.6"))
        func cancel() async throws {
            try await withEtcdCluster(ClusterOptions(members: 1, etcd: EtcdRelease.v35.binary, unsafeNoFsync: true)) {
                cluster in
                try await OnRealClusters.withSession(cluster) { session in
                    // The server does it, and its answer is an error.
                    _ = try? await session.client.downgrade(.enable("3.4.0"))
                    let check = try await session.run("- {action: check-upgrade, with: {to: \"3.5\"}}")
                    #expect(check.verdict == .failed, "\(check.problems)")
                    #expect(check.problems.contains("a downgrade to 3.4 is in progress"))

                    let cancelled = try await session.run("- {action: downgrade, with: {cancel: true}}")
                    #expect(cancelled.verdict == .done, "\(cancelled.problems)")
                    #expect(cancelled.steps[0].changed)
                    let again = try await session.run("- {action: downgrade, with: {cancel: true}}")
                    #expect(again.verdict == .done && !again.steps[0].changed, "\(again.problems)")
                }
            }
        }
    }
}
