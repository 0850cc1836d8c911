import EtcdSandbox
import SystemTools
import TestSupport
import Testing

/// Runs the standing test in `Tests/Suites/Applications`, which shares no code with the tool.
@Suite("Applications beside the maintenance", .needs(.v35), .startsProcesses)
struct ApplicationTests {
    private static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 0
    private static let troubles = [
        "calm", "learner", "late-learner", "open-snapshot", "slow-leader", "late-slow-leader", "slow-follower",
        "lagging-follower",
    ]

    @Test(
        "No write, event or renewed lease is lost in a sample of the jobs",
        arguments: [
            ("rolling-defragmentation", "late-slow-leader"), ("rolling-defragmentation", "late-learner"),
            ("kubeadm-weekly", "calm"), ("replace-ca", "calm"),
        ])
    func sample(playbook: String, trouble: String) async throws { try await trial(playbook, trouble) }

    @Test(
        "No write, event or renewed lease is lost in any job, with any trouble",
        arguments: [
            "rolling-defragmentation", "kubeadm-weekly", "space-recovery", "rehearse-backup", "replace-ca", "rebuild",
        ], troubles)
    func atLength(playbook: String, trouble: String) async throws { try await trial(playbook, trouble) }

    @Test(
        "No write, event or renewed lease is lost in a change of the version, with any trouble",
        .only(.v35, from: "3.5.2", before: "3.6"), .needs(.v351), arguments: ["upgrade", "downgrade"], troubles)
    func versionsAtLength(playbook: String, trouble: String) async throws { try await trial(playbook, trouble) }

    @Test("The judge blames a careless script for a lost lease, and nobody for a frozen machine")
    func judgeAtLength() async throws { try await run("planted.py") }

    private func trial(_ playbook: String, _ trouble: String) async throws {
        try await run("main.py", ["--seed", "\(Self.seed)", "--playbook", playbook, "--trouble", trouble])
    }

    private func run(_ script: String, _ arguments: [String] = []) async throws {
        let suites = "\(DocumentedPage.root)/Tests/Suites"
        var environment = ProcessEnvironment.current
        environment["PYTHONPATH"] = suites
        environment["ETCD_PLAYBOOK"] = BuiltCommand.path
        environment["ETCD_SANDBOX_ETCD"] = try EtcdRelease.v35.binary.resolve()
        let ended = try await ToolRun.run(
            "python3", ["-u", "-B", "\(suites)/Applications/\(script)"] + arguments, environment: environment,
            within: .manyHours)
        #expect(
            ended.status == .exited(0) && ended.outputText.contains("passed, 0 failed"),
            "\(ended.outputText)\(ended.errorText)")
    }
}
