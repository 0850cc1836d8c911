import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension Command {
    /// Runs the standing test in `Tests/Suites/Flows`, which shares no code with the checker.
    @Suite("Values in random playbooks", .needs(.v35), .startsProcesses, .serialized)
    struct RandomFlows {
        private static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 0
        /// Each round is a test case of its own, so that the long lane does not take the test for one that hangs.
        private static let seedsPerRound = 16

        @Test(
            "Hidden values stay hidden, and resume succeeds only with the right keys, through calls and loops",
            arguments: Repetitions.first(1, of: 0..<20))
        func flows(round: Int) async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let etcd = try EtcdRelease.v35.binary.resolve()
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(etcd)'"
            let count = Self.seedsPerRound
            let ended = try await PlaybookFolder().shell(
                "\(variables) python3 -B '\(suites)/Flows/main.py' \(Self.seed + round * count) \(count)",
                within: .seconds(30 * count))
            ended.expect(0, "\(count) seeds")
        }
    }
}
