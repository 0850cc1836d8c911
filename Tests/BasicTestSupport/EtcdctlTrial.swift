import EtcdSandbox
import SystemTools
package import Testing

/// The trials of `Tests/Suites/Commands`, which a client of etcd judges.
package enum EtcdctlTrial {
    package static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 0

    package static func run(_ words: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let suites = parentFolder(of: parentFolder(of: #filePath)) + "/Suites"
        let variables = [
            "PYTHONPATH": suites, "ETCD_PLAYBOOK": BuiltCommand.path,
            "ETCD_SANDBOX_ETCD": try EtcdRelease.v35.binary.resolve(),
        ]
        let ended = try await ToolRun.run(
            "python3", ["-B", "\(suites)/Commands/main.py"] + words.split(separator: " ").map(String.init),
            environment: ProcessEnvironment.current.merging(variables) { $1 }, within: .manyHours)
        #expect(
            ended.status == .exited(0) && ended.outputText.contains(": passed"),
            "\(ended.outputText)\(ended.errorText)", sourceLocation: sourceLocation)
    }
}
