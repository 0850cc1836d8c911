import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension Command {
    /// Runs the standing test in `Tests/Plans`, which shares no code with the planner.
    @Suite("Plans of random playbooks", .cluster(.one, on: [.v35]))
    struct RandomPlans {
        private static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 0

        @Test("A run does what its plan has announced, and loses nothing that was changed after the review")
        func planIsWhatHappens() async throws {
            let endpoint = try TestCluster.current.endpoints[0]
            let seeds = Repetitions.first(50, of: 0..<500).count
            let script = "python3 -B '\(DocumentedPage.root)/Tests/Plans/main.py' \"$ETCD_PLAYBOOK\""
            let ended = try await PlaybookFolder().shell(
                "\(script) \(endpoint) \(Self.seed) \(seeds)", within: .seconds(12 * seeds))
            ended.expect(0, "\(seeds) seeds", "refused saved plans", "refused resumed runs")
        }
    }
}
