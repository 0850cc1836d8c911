import Glibc
import SystemTools

/// A CA and certificates for tests, created with the `openssl` program in a temporary folder.
///
/// Keys are on the curve P-256; a certificate is valid for a day, on this host's clock.
public final class TestCertificates: Sendable {
    private let folder: TemporaryFolder
    private let name: String
    /// How many days the certificates are valid.
    private let days: Int

    /// Creates a new CA.
    public convenience init(authority name: String = "Sandbox CA") async throws(SandboxError) {
        try await self.init(authority: name, days: 1)
    }

    /// Creates a new CA whose certificates are valid for some days.
    package init(authority name: String = "Sandbox CA", days: Int) async throws(SandboxError) {
        self.name = name
        self.days = days
        folder = try TemporaryFolder(prefix: "etcd-sandbox-tls")
        try await makeKey("ca")
        try await openssl(
            "req", "-x509", "-new", "-key", folder.file("ca.key"), "-subj", "/CN=\(name)", "-days", "\(days)",
            "-out", authority, "-addext", "basicConstraints=critical,CA:TRUE",
            "-addext", "keyUsage=critical,keyCertSign,cRLSign")
    }

    /// The path of the CA certificate.
    public var authority: String { folder.file("ca.pem") }

    /// A certificate for a server.
    ///
    /// - Parameters:
    ///   - names: the host names it is for.
    ///   - addresses: the IP addresses it is for.
    ///   - expired: whether it has already expired.
    public func server(
        names: [String] = ["localhost"], addresses: [String] = ["127.0.0.1"], expired: Bool = false
    ) async throws(SandboxError) -> CertificateFiles {
        let alternatives = names.map { "DNS:\($0)" } + addresses.map { "IP:\($0)" }
        // etcd's own gateway uses this certificate as a client certificate, so it needs both key usages.
        var extensions = ["extendedKeyUsage=serverAuth,clientAuth"]
        if !alternatives.isEmpty { extensions.append("subjectAltName=\(alternatives.joined(separator: ","))") }
        return try await issue("server", extensions: extensions, days: expired ? -1 : self.days)
    }

    /// A certificate for a client; its common name is the user if a cluster requires client certificates.
    public func client(commonName: String, expired: Bool = false) async throws(SandboxError) -> CertificateFiles {
        try await issue(commonName, extensions: ["extendedKeyUsage=clientAuth"], days: expired ? -1 : self.days)
    }

    /// Replaces a certificate of this CA with one for the same key and names, which has expired or is valid for a day.
    ///
    /// Members read their certificate for each new connection; open connections remain unchanged.
    public func reissue(_ files: CertificateFiles, expired: Bool) async throws(SandboxError) {
        let base = String(files.certificate.dropLast(".pem".count))
        try await sign(base, days: expired ? -1 : self.days, as: base + ".next")
        guard rename(base + ".next", files.certificate) == 0 else {
            throw SandboxError(
                .systemCallFailed, "cannot replace \(files.certificate): \(systemMessage(errno))")
        }
    }

    /// The same certificate with its key encrypted by a passphrase (PKCS#8, AES-256).
    public func encrypted(
        _ files: CertificateFiles, passphrase: String
    ) async throws(SandboxError) -> CertificateFiles {
        let path = folder.file("\(uniqueName("encrypted")).key")
        let secret = folder.file(uniqueName("passphrase"))
        try saveFile(secret, Array(passphrase.utf8))
        try await openssl(
            "pkcs8", "-topk8", "-v2", "aes256", "-in", files.key, "-out", path, "-passout", "file:\(secret)")
        return CertificateFiles(certificate: files.certificate, key: path)
    }

    /// An RSA key pair for ``AuthTokens/jwt(publicKey:privateKey:ttl:)``.
    public func tokenKeys() async throws(SandboxError) -> (publicKey: String, privateKey: String) {
        let name = uniqueName("token")
        let publicKey = folder.file("\(name).pub")
        let privateKey = folder.file("\(name).key")
        try await openssl("genrsa", "-out", privateKey, "2048")
        try await openssl("rsa", "-in", privateKey, "-pubout", "-out", publicKey)
        return (publicKey, privateKey)
    }

    private func issue(
        _ commonName: String, extensions: [String], days: Int
    ) async throws(SandboxError) -> CertificateFiles {
        let name = uniqueName("certificate")
        try await makeKey(name)
        let files = CertificateFiles(certificate: folder.file("\(name).pem"), key: folder.file("\(name).key"))
        let base = folder.file(name)
        try await openssl("req", "-new", "-key", files.key, "-subj", "/CN=\(commonName)", "-out", base + ".csr")
        try saveFile(base + ".ext", Array(extensions.joined(separator: "\n").utf8))
        try await sign(base, days: days, as: files.certificate)
        return files
    }

    /// Signs the request `base.csr` with the extensions of `base.ext`.
    private func sign(_ base: String, days: Int, as certificate: String) async throws(SandboxError) {
        try await openssl(
            "x509", "-req", "-in", base + ".csr", "-CA", authority, "-CAkey", folder.file("ca.key"), "-days", "\(days)",
            "-set_serial", "\(UInt32.random(in: 1 ... .max))", "-extfile", base + ".ext", "-out", certificate)
    }

    private func makeKey(_ name: String) async throws(SandboxError) {
        try await openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", folder.file("\(name).key"))
    }

    private func uniqueName(_ kind: String) -> String { "\(kind)-\(UInt32.random(in: 0 ... .max))" }

    private func openssl(_ arguments: String...) async throws(SandboxError) {
        let run = try await ToolRun.run("openssl", arguments, environment: ProcessEnvironment.forEtcd)
        guard run.status == .exited(0) else { throw .openssl(arguments.first ?? "", run) }
    }
}

extension SandboxError {
    fileprivate static func openssl(_ command: String, _ run: ToolRun) -> SandboxError {
        let how = run.status?.description ?? "no answer in time"
        let hint = run.status == .exited(127) ? " (is the package openssl installed?)" : ""
        return SandboxError(.toolFailed, "openssl \(command): \(how)\(hint): \(run.errorText)")
    }
}

/// The result of running a program, with its output.
package struct ToolRun: Sendable {
    /// How it ended; nil if it was killed because of its time limit.
    package var status: ExitStatus?
    /// All of standard output.
    package var output: [UInt8]
    /// All of standard error.
    package var errors: [UInt8]

    /// Standard output as text.
    package var outputText: String { String(decoding: output, as: UTF8.self) }
    /// Standard error as text.
    package var errorText: String { String(decoding: errors, as: UTF8.self) }

    /// Runs a program and waits for its end, up to `limit`; `input` is its standard input.
    package static func run(
        _ executable: String, _ arguments: [String], environment: [String: String]? = nil, input: [UInt8] = [],
        folder: String? = nil, within limit: Duration = .seconds(60)
    ) async throws(SandboxError) -> ToolRun {
        let files = try TemporaryFolder(prefix: "etcd-sandbox-run")
        let inputPath = files.file("in")
        let outputPath = files.file("out")
        let errorPath = files.file("err")
        try saveFile(inputPath, input)
        let launch = ChildLaunch(
            executable, arguments, environment: environment ?? ProcessEnvironment.current, input: inputPath,
            output: outputPath, errors: errorPath, folder: folder)
        let child: ChildProcess
        do throws(FileProblem) { child = try await .start(launch) } catch {
            guard error.isMissing else { throw SandboxError(error) }
            return ToolRun(status: .exited(127), output: [], errors: Array("\(error)".utf8))
        }
        let status = await child.wait(within: limit)
        if status == nil { await child.kill() }
        return ToolRun(
            status: status, output: (try? readBytes(outputPath)) ?? [], errors: (try? readBytes(errorPath)) ?? [])
    }
}
