import TestSupport
import Testing

extension Command {
    @Suite("Digests")
    struct Digests {
        @Test("If libcrypto cannot compute SHA-256 of a long file, the command ends with the reason")
        func noProvider() async throws {
            let folder = try PlaybookFolder()
            try folder.playbook("short", Steps.put)
            try folder.playbook("long", Steps.put + "\n# " + String(repeating: "x", count: 1 << 16))
            // A provider that is named switches off the one that is there by default.
            try folder.write(
                """
                openssl_conf = main
                [main]
                providers = providers
                [providers]
                base = base
                [base]
                activate = 1

                """, to: "openssl.cnf")
            let environment = ["OPENSSL_CONF": folder.file("openssl.cnf")]
            try await folder.run("plan", "long.yaml", "--offline", environment: environment)
                .expect(127, "libcrypto cannot compute SHA-256", "unsupported", "openssl.cnf")
            try await folder.run("plan", "long.yaml", "--offline").expect(0)
            try await folder.run("plan", "short.yaml", "--offline", environment: environment).expect(0)
        }
    }
}
