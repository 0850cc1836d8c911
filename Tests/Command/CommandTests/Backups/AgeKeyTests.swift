import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// Mistakes with the keys of age.
    @Suite("Keys of age", .cluster(.one))
    struct AgeKeys {
        private static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
        private static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"

        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        private func run(_ line: String) async throws -> Ended {
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            return try await folder.run(
                line.split(separator: " ").map { String($0.replacing("KEY", with: Self.secret)) },
                environment: ["ETCDCTL_ENDPOINTS": endpoints, "XDG_STATE_HOME": folder.path, "OWN": Self.secret])
        }

        @Test("A secret key in the wrong place is in no output and in no file")
        func hidden() async throws {
            try folder.playbook(
                "input", inputs: "inputs:\n  key: {type: string}\n",
                "  - action: snapshot\n    with: {to: a.db, encrypt-for: [\"${{ inputs.key }}\"]}")
            let wrapped = "\(Self.secret.prefix(30))\n      \(Self.secret.dropFirst(30))"
            try folder.playbook("source", "  - action: status\n    when: \(Self.secret)\n    timeout: \(wrapped)")
            let lines = [
                "KEY", "follow --to here --encrypt-for KEY", "snapshot save a.db encrypt-for=KEY",
                "snapshot status a.db --decrypt-with KEY", "snapshot status KEY --format json", "validate KEY",
                "validate source.yaml --format sarif", "run source.yaml",
                "run input.yaml --set key=KEY --report html=report.html --events events.json",
            ]
            let end = String(Self.secret.suffix(12))
            for line in lines {
                let ended = try await run(line)
                #expect(ended.code != 0 && !"\(ended)".contains(end), "\(line): \(ended)")
            }
            #expect(try await folder.shell("grep -rl \(end) .").output == "./source.yaml\n")
        }

        @Test("A misleading name is refused, a readable key file causes a warning, and a command keeps its own key")
        func warnings() async throws {
            (try await run("do put key=age/key value=1")).expect(0)
            (try await run("snapshot save plain.db.age")).expect(3, "although its name ends in .age")
            (try await run("snapshot save unencrypted.db")).expect(0)
            for line in ["do export prefix=age/ to=keys.json.age", "snapshot export unencrypted.db --to old.json.age"] {
                (try await run(line)).expect(3, "would not be encrypted, although its name ends in .age")
            }
            #expect(!folder.names.contains { $0.hasSuffix(".age") })
            let saved = try await run("do export prefix=age/ to=a.json.age encrypt-for=\(Self.recipient)")
            #expect(saved.code == 0 && !saved.output.contains("not encrypted"), "\(saved)")

            try folder.write(Self.secret, to: "age.key")
            for (mode, warns) in [("644", true), ("600", false)] {
                _ = try await folder.shell("chmod \(mode) age.key")
                let status = try await run("snapshot status unencrypted.db --decrypt-with age.key")
                #expect(status.code == 0 && status.errors.contains("other users can read") == warns, "\(status)")
            }
            try folder.playbook(
                "import", "  - action: import\n    with: {from: a.json.age, decrypt-with: {command: [printenv, OWN]}}")
            (try await run("run import.yaml --allow-command")).expect(0, "unchanged: 1")
        }
    }
}
