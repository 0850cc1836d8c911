import EtcdSandbox
import TestSupport
import Testing

extension Command {
    /// Runs `Tests/Suites/Output`. The stored texts are those of etcd 3.5.
    @Suite("What an operator reads", .only(.lane, from: "3.5", before: "3.6"), .startsProcesses)
    struct Scenes {
        @Test("Each scene prints its stored text, and its next command works")
        func texts() async throws {
            let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Output/main.py'"
            let ended = try await PlaybookFolder().shell(
                "ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())' \(script)", within: .seconds(540))
            ended.expect(0, "scenes, 0 problems")
        }
    }
}
