import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension Command {
    /// Runs the standing test in `Tests/Suites/Access`, whose judge is etcd's raft log.
    @Suite("Changes of access that are disturbed", .needs(.v35), .startsProcesses)
    struct RandomAccess {
        private static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 1

        /// The sample has a kill, an undisturbed run, a cut connection and a new leader.
        @Test(
            "After a fault within a wave, resume applies nothing twice, and no access lapses",
            arguments: Repetitions.first(4, of: 0..<36))
        func waves(_ number: Int) async throws {
            let seed = (Self.seed - 1) * 36 + number
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let script = "python3 -B '\(suites)/Access/main.py' \(seed) 1"
            try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
                .expect(0, "of which 0 failed")
        }
    }
}
