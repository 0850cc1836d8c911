import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test("replace-ca leads a cluster to a new authority, and health shows the authorities")
    func replaceAuthority() async throws {
        let old = try await TestCertificates(authority: "Old CA")
        let new = try await TestCertificates(authority: "New CA")
        let folder = try TemporaryFolder(prefix: "authority")
        let trusted = folder.file("trusted.pem")
        let both = folder.file("both.pem")
        try folder.join([old.authority], to: trusted)
        try folder.join([old.authority, new.authority], to: both)
        let server = CertificateFiles(certificate: folder.file("server.pem"), key: folder.file("server.key"))
        try folder.copy(try await old.server(), to: server)
        var options = ClusterOptions.three
        options.tls = TLSOptions(server: server, trustedCA: trusted, requiresClientCertificate: true)
        try await withEtcdCluster(options) { cluster in
            var client = try await old.client(commonName: "root")
            func run(_ stage: String) throws -> OperatedRun {
                try OperatedRun(
                    "replace-ca", ["stage=\(stage)", "authority=\(new.authority)"], on: cluster,
                    flags: ["--cacert", both, "--cert", client.certificate, "--key", client.key])
            }
            let trust = try run("trust")
            let check = folder.file("check.yaml")
            let step = "{action: check-certificates, with: {accepted: \(new.authority), valid-for: 1h}}"
            try "version: 1\nname: check\nsteps: [\(step)]\n".write(toFile: check, atomically: true, encoding: .utf8)
            let before = try await BuiltCommand.run(["run", check] + trust.connection, environment: trust.environment)
            // Messages are broken into lines.
            let words = before.outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(before.status == .exited(1), "\(words)")
            #expect(words.contains("does not accept certificates issued by New CA from clients"), "\(words)")
            let first = try await trust.start(["run", path("replace-ca")])
            let members = try await trust.restart(.system, 3, for: first) { try folder.join([both], to: trusted) }
            let status = await first.wait(within: .seconds(240))
            #expect(status == .exited(0) && members.count == 3, "\(first.output)\(first.errors)")

            let early = try await run("issue").command(["run", path("replace-ca")])
            #expect(early.status == .exited(1), "\(early.outputText)\(early.errorText)")
            #expect(early.outputText.contains("Old CA"), "\(early.outputText)")
            try folder.copy(try await new.server(), to: server)
            client = try await new.client(commonName: "root")
            let issued = try await run("issue").command(["run", path("replace-ca")])
            #expect(issued.status == .exited(0), "\(issued.outputText)\(issued.errorText)")

            let finish = try run("finish")
            let last = try await finish.start(["run", path("replace-ca")])
            _ = try await finish.restart(.system, 3, for: last) { try folder.join([new.authority], to: trusted) }
            let end = await last.wait(within: .seconds(240))
            #expect(end == .exited(0), "\(last.output)\(last.errors)")

            let health = try await BuiltCommand.run(["health"] + finish.connection, environment: finish.environment)
            #expect(health.outputText.contains("the CA New CA is valid until"), "\(health.outputText)")
            let issuers = /New CA is .* \(issued: m\d, m\d, m\d, client\)/
            #expect(health.outputText.contains(issuers), "\(health.outputText)")
        }
    }
}

extension TemporaryFolder {
    /// Writes the contents of some files into one.
    fileprivate func join(_ files: [String], to path: String) throws {
        let text = try files.map { try String(contentsOfFile: $0, encoding: .utf8) }.joined(separator: "\n")
        try text.write(toFile: path, atomically: true, encoding: .utf8)
    }

    fileprivate func copy(_ files: CertificateFiles, to target: CertificateFiles) throws {
        try join([files.certificate], to: target.certificate)
        try join([files.key], to: target.key)
    }
}
