import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

@Suite("Certificates that a check must not miss", .startsProcesses)
struct CertificateChainTests {
    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    /// Issues NAME.pem with openssl, which is also the judge of its date.
    ///
    /// - Returns: the day on which it expires.
    @discardableResult
    private func issue(_ name: String, by issuer: String?, days: Int, _ extensions: String) async throws -> String {
        let signer = issuer.map { "-CA \($0).pem -CAkey \($0).key" } ?? "-key \(name).key"
        let issued = try await folder.shell(
            """
            set -e
            [ -e \(name).key ] || openssl ecparam -name prime256v1 -genkey -noout -out \(name).key
            openssl req -new -key \(name).key -subj /CN=\(name) |
                openssl x509 -req \(signer) -days \(days) -extfile <(echo \(extensions)) -out \(name).pem
            date -u +%F -d "$(openssl x509 -in \(name).pem -noout -enddate | cut -d= -f2)"
            """)
        issued.expect(0)
        return String(issued.output.dropLast())
    }

    private let authority = "basicConstraints=critical,CA:TRUE"
    private let server = "subjectAltName=IP:127.0.0.1"

    private func options(_ options: ClusterOptions) -> ClusterOptions {
        var options = options
        let files = CertificateFiles(certificate: folder.file("server.pem"), key: folder.file("server.key"))
        options.tls = TLSOptions(server: files)
        return options
    }

    @Test("An intermediate CA counts, and so does the certificate of a member that the client refuses")
    func chain() async throws {
        try await issue("root", by: nil, days: 400, authority)
        let day = try await issue("issuing", by: "root", days: 5, authority)
        try await issue("server", by: "issuing", days: 400, server)
        try await folder.shell("cat issuing.pem >>server.pem").expect(0)
        try await withEtcdCluster(options(.three)) { cluster in
            func run(_ arguments: String...) async throws -> Ended {
                try await folder.run(
                    arguments + ["--cacert", "root.pem", "--endpoints", cluster.endpoints.joined(separator: ",")])
            }
            try await run("health").expect(0, "the intermediate CA issuing expires on \(day)")
            try await run("do", "check-certificates").expect(1, "the CA issuing on \(day)")
            try await run("do", "check-certificates", "valid-for=1d", "issued-by=root.pem").expect(0)

            let member = try await cluster.followers()[0]
            await member.kill()
            try await run("do", "check-certificates", "valid-for=1d").expect(0, "of \(member.name)", "was not checked")
            try await run("do", "check-certificates", "valid-for=1d", "issued-by=root.pem").expect(1, member.name)

            let expired = try await issue("old", by: "root", days: -1, server)
            try await member.restart(extraArguments: [
                "--cert-file=\(folder.file("old.pem"))", "--key-file=\(folder.file("old.key"))",
            ])
            try await eventually("the expired certificate is found") {
                let check = try await run("do", "check-certificates", "valid-for=1d")
                return check.code == 1 && (check.output + check.errors).contains(expired)
            }
        }
    }
}
