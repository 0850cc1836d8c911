import EtcdSandbox
import TestSupport
import Testing

extension RebuildTests {
    @Test("diagnose, check-upgrade, snapshot restore and rebuild find the same member in each kind of systemd unit")
    func layouts() async throws {
        (try await suite("layouts.py")).expect(0, "24 layouts agree")
    }

    @Test(
        "A StatefulSet is rebuilt without a command, also after a kill in each phase", .serialized,
        arguments: Repetitions.first(
            1,
            of: [
                "refusals lost_quorum served_since", "restore not_ready controller second_run",
                "kills emptied_afterwards",
            ]))
    func statefulSet(trials: String) async throws {
        (try await suite("stand_in_pods.py", trials)).expect(0, "passed")
    }

    @Test("A failing pod is named and replaced, and the only copy of the data is not deleted")
    func failingPods() async throws {
        (try await suite("stand_in_pods.py", "only_copy failing_pod")).expect(0, "failing_pod passed")
    }

    @Test("Pods that start just after their forwards have failed are reached")
    func latePods() async throws {
        (try await suite("stand_in_pods.py", "late_pods")).expect(0, "late_pods passed")
    }

    private func suite(_ file: String, _ arguments: String = "") async throws -> Ended {
        let suites = "\(DocumentedPage.root)/Tests/Suites"
        let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
        return try await PlaybookFolder().shell(
            "\(variables) python3 -B '\(suites)/Hosts/\(file)' \"$ETCD_PLAYBOOK\" \(arguments)", within: .manyHours)
    }
}
