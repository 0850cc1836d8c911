import EtcdSandbox
import TestSupport
import Testing

extension Command {
    /// Files of TLS that are there and can be read, and are not what they should be.
    @Suite("Files of TLS", .cluster(.one, security: .mutualTLS))
    struct TLSFiles {
        private let folder: PlaybookFolder
        private let endpoint: String
        private let files: TestTLS

        init() throws {
            folder = try PlaybookFolder()
            endpoint = try TestCluster.current.endpoints[0]
            files = try TestCluster.certificates
            try folder.playbook("put", Steps.put)
            try folder.write("not what it should be\n", to: "garbage.pem")
            try folder.write("", to: "empty.pem")
            try folder.write(
                "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", to: "hollow.pem")
        }

        private func flags(authority: String? = nil, certificate: String? = nil, key: String? = nil) -> [String] {
            [
                "--endpoints", endpoint, "--cacert", authority ?? files.authority.authority,
                "--cert", certificate ?? files.client.certificate, "--key", key ?? files.client.key,
            ]
        }

        private func expect(
            _ code: Int32, _ words: String, _ flags: [String], sourceLocation: SourceLocation = #_sourceLocation
        ) async throws {
            for command in [["health"], ["plan", "put.yaml"], ["run", "put.yaml", "--yes"], ["lock", "show"]] {
                let ended = try await folder.run(command + flags)
                ended.expect(code, words, sourceLocation: sourceLocation)
            }
        }

        @Test("Certificates and keys can come from pipes")
        func pipes() async throws {
            let client = "--cert <(cat \(files.client.certificate)) --key <(cat \(files.client.key))"
            for (source, code) in [("cat \(files.authority.authority)", Int32(0)), ("false", 78)] {
                let line = "$ETCD_PLAYBOOK run put.yaml --yes --endpoints \(endpoint) --cacert <(\(source)) \(client)"
                (try await folder.shell("bash -c '\(line)'")).expect(code)
            }
        }

        @Test("health and check-health tell when certificates expire")
        func expiry() async throws {
            let health = try await folder.run(["health"] + flags())
            health.expect(0, "the server certificates are valid until", "the client's certificate expires on")
            try folder.playbook("check", "  - action: check-health")
            (try await folder.run(["run", "check.yaml", "--state-dir", "state"] + flags())).expect(
                0, "of its 2GiB quota", "the certificate of m1", "the client's certificate expires on")
        }

        @Test("The right ones are taken")
        func right() async throws {
            (try await folder.run(["run", "put.yaml", "--yes"] + flags())).expect(0)
        }

        @Test("The certificate may be a flag and its key a variable, or the other way round")
        func halves() async throws {
            let certificate = files.client.certificate
            let key = files.client.key
            let flags = ["health", "--endpoints", endpoint, "--cacert", files.authority.authority]
            try await folder.run(flags + ["--cert", certificate], environment: ["ETCDCTL_KEY": key]).expect(0)
            try await folder.run(flags + ["--key", key], environment: ["ETCDCTL_CERT": certificate]).expect(0)
        }

        @Test("One that is none is 78, and is named", arguments: ["garbage.pem", "empty.pem", "hollow.pem"])
        func none(name: String) async throws {
            try await expect(78, "the trusted CA file \"\(name)\" cannot be used", flags(authority: name))
            try await expect(78, "the client certificate \"\(name)\" cannot be used", flags(certificate: name))
            try await expect(78, "the key \"\(name)\" cannot be used", flags(key: name))
        }

        @Test("A key that is not the certificate's is 78, and is named, of whatever kind it is")
        func otherKey() async throws {
            let other = try await files.authority.client(commonName: "other")
            let rsa = try await files.authority.tokenKeys().privateKey
            for key in [other.key, rsa] {
                try await expect(78, "the key \"\(key)\" cannot be used", flags(key: key))
            }
        }

        @Test("An encrypted key with the wrong password, or with none, is 78")
        func wrongPassword() async throws {
            let encrypted = try await files.authority.encrypted(files.client, passphrase: "pass")
            try await expect(78, "the key \"\(encrypted.key)\" cannot be used", flags(key: encrypted.key))
        }

        @Test("What only the server can tell stays 69")
        func others() async throws {
            let others = try await TestCertificates(authority: "Other CA")
            let client = try await others.client(commonName: "root")
            try await expect(69, "not signed by a CA in the trusted CA", flags(authority: others.authority))
            try await expect(
                69, "did not accept the client certificate", flags(certificate: client.certificate, key: client.key))
        }
    }
}
