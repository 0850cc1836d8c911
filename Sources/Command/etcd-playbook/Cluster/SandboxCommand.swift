import ArgumentParser
import EtcdSandbox
import FoundationEssentials
import Glibc
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import Synchronization
import SystemTools

/// `sandbox`: a temporary cluster that runs until Ctrl-C, or as long as a command runs.
struct SandboxCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "sandbox",
        abstract: "Start a temporary cluster of real etcd processes on this host.",
        discussion: """
            Examples:
              etcd-playbook sandbox
              etcd-playbook sandbox --fill 60MiB -- etcd-playbook run playbook.yaml
              etcd-playbook sandbox --members 1 -- sh -c 'etcdctl put greeting hello'
              etcd-playbook sandbox --tls --members 1 -- etcdctl endpoint health

            Without a command, the cluster runs until you press Ctrl-C. If you pass a command, it runs with \
            ETCDCTL_ENDPOINTS set, and the sandbox exits with the command's exit code. With --tls, ETCDCTL_CACERT, \
            ETCDCTL_CERT and ETCDCTL_KEY are set too. Data and processes are removed at the end.
            """
    )

    @Option(help: "The number of members.")
    var members = 3

    @Option(help: ArgumentHelp("The etcd binary to run (default: etcd on PATH).", valueName: "path"))
    var etcd: String?

    @Option(
        help: ArgumentHelp(
            "Write this much data, then delete and compact most of it, so that there is something to defragment.",
            valueName: "size"),
        transform: sizeOption)
    var fill: Int?

    @Option(
        help: ArgumentHelp("The quota of each member's database.", valueName: "size"),
        transform: sizeOption)
    var quota: Int?

    @Flag(
        help: """
            Serve only TLS and require a client certificate, like an etcd installed by kubeadm; the certificates are \
            generated.
            """)
    var tls = false

    @Argument(parsing: .postTerminator, help: "A command to run with the cluster, after --.")
    var command: [String] = []

    func validate() throws {
        guard (1...9).contains(members) else { throw ValidationError(memberCount(members)) }
        guard (0...(8 << 30)).contains(fill ?? 0) else { throw ValidationError(tooMuchData) }
    }

    func run(_ typed: TypedLine) async throws {
        var options = ClusterOptions(members: members)
        if let etcd { options.etcd = .path(etcd) }
        options.quotaBackendBytes = quota
        let session = SandboxSession(options, usesTLS: tls, fillBytes: fill ?? 0, command: command)
        let code = try await session.run()
        if code != 0 { throw CommandExit(code) }
    }
}

private func memberCount(_ count: Int) -> String { "--members must be 1 to 9, not \(count)" }
private let tooMuchData = "--fill must be at most 8GiB"

/// Runs a sandbox: starts it, runs the command or waits, and stops it. It also handles signals in each phase.
final class SandboxSession: Sendable {
    private let options: ClusterOptions
    private let usesTLS: Bool
    private let fillBytes: Int
    private let command: [String]
    private let child = Mutex<ChildProcess?>(nil)
    private let isUp = Mutex(false)

    /// - Parameters:
    ///   - usesTLS: whether clients need a certificate.
    ///   - fillBytes: how much data to write, and mostly delete, before the command runs.
    init(_ options: ClusterOptions, usesTLS: Bool, fillBytes: Int, command: [String]) {
        self.options = options
        self.usesTLS = usesTLS
        self.fillBytes = fillBytes
        self.command = command
    }

    /// Runs it and returns the exit code.
    func run() async throws -> Int32 {
        let (signals, continuation) = AsyncStream.makeStream(of: Int32.self)
        let watch = SignalWatch { continuation.yield($0) }
        defer { watch.stop() }
        return try await withThrowingTaskGroup(of: Int32?.self) { group in
            group.addTask { try await self.live() }
            group.addTask { await self.endingSignal(signals) }
            let first = try await group.next().flatMap { $0 } ?? 0
            group.cancelAll()
            while try await group.next() != nil {}
            return first
        }
    }

    private func live() async throws -> Int32? {
        do {
            let certificates = usesTLS ? try await SandboxCertificates() : nil
            var options = options
            options.tls = certificates?.options
            return try await withEtcdCluster(options) { cluster in
                try await fill(cluster)
                isUp.withLock { $0 = true }
                let settings = [endpoints(cluster)] + (certificates?.environment ?? [])
                return try await command.isEmpty ? wait(cluster, settings) : runCommand(settings)
            }
        } catch  where Task.isCancelled {
            return nil
        }
    }

    private func fill(_ cluster: EtcdCluster) async throws {
        guard fillBytes > 0 else { return }
        say("Filling the sandbox, then deleting most of the data.")
        let valueBytes = 16 << 10
        try await cluster.fill(keys: max(4, fillBytes / valueBytes), valueBytes: valueBytes)
        try await cluster.fragment()
    }

    private typealias Setting = (name: String, value: String)

    private func endpoints(_ cluster: EtcdCluster) -> Setting {
        ("ETCDCTL_ENDPOINTS", cluster.endpoints.joined(separator: ","))
    }

    private func wait(_ cluster: EtcdCluster, _ settings: [Setting]) async throws -> Int32 {
        for member in cluster.members {
            print("\(member.name)  \(member.clientURL)  pid \(member.pid.map(String.init) ?? "-")")
        }
        for setting in settings { print("export \(setting.name)=\(CommandWords.quoted(setting.value))") }
        fflush(nil)
        say("The cluster runs until Ctrl-C.")
        while true { try await Task.sleep(for: .seconds(3_600)) }
    }

    private func runCommand(_ settings: [Setting]) async throws -> Int32 {
        // The login is that of another cluster.
        let login = ["ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_AUTH_JWT_TOKEN"]
        var environment = ProcessEnvironment.current.filter { !login.contains($0.key) }
        for setting in settings { environment[setting.name] = setting.value }
        environment["ETCDCTL_API"] = "3"
        var launch = ChildLaunch(foreground: command[0], Array(command.dropFirst()), environment: environment)
        let started: ChildProcess
        do throws(FileProblem) { started = try await .start(launch) } catch {
            // As in a shell: it runs a script without #! itself, and has these exit codes.
            guard error.code == ENOEXEC else {
                say("\(error)")
                return error.isMissing ? 127 : 126
            }
            launch.executable = "/bin/sh"
            launch.arguments = ["-c", #"exec "$@""#, "sh"] + command
            started = try await .start(launch)
        }
        child.withLock { $0 = started }
        return await started.wait().shellCode
    }

    /// The exit code for a signal that ends the sandbox. While a command runs, the command handles signals.
    private func endingSignal(_ signals: AsyncStream<Int32>) async -> Int32? {
        for await signal in signals {
            guard let running = child.withLock({ $0 }) else {
                // Ctrl-C is the normal end of a sandbox without a command.
                return isUp.withLock { $0 } && command.isEmpty ? 0 : 128 + signal
            }
            // The terminal has already sent Ctrl-C to the command.
            if signal != SIGINT || !hasTerminal() { running.signal(signal) }
        }
        return nil
    }
}

/// Writes a line to standard error.
private func say(_ line: String) {
    let bytes = Array(Redactor().redact("\(line)\n").utf8)
    _ = write(STDERR_FILENO, bytes, bytes.count)
}

/// Whether Ctrl-C in a terminal reaches this process and its foreground children.
private func hasTerminal() -> Bool {
    let terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC)
    guard terminal >= 0 else { return false }
    defer { close(terminal) }
    return tcgetpgrp(terminal) == getpgrp()
}

/// The certificates of a sandbox with TLS, in a temporary folder. They have the names that kubeadm uses, so that
/// playbooks for `/etc/kubernetes/pki/etcd` can be tried.
final class SandboxCertificates: Sendable {
    /// The members' settings, which also require a client certificate.
    let options: TLSOptions
    private let authority: TestCertificates
    private let folder: TemporaryFolder

    init() async throws {
        authority = try await TestCertificates(days: 365)
        options = TLSOptions(
            server: try await authority.server(), trustedCA: authority.authority, requiresClientCertificate: true)
        folder = try TemporaryFolder(prefix: "etcd-sandbox-pki")
        // The common name is the user name, once authentication is enabled.
        let client = try await authority.client(commonName: "root")
        for (source, name) in [
            (authority.authority, Self.authorityName), (client.certificate, Self.certificateName),
            (client.key, Self.keyName),
        ] { try FileManager.default.copyItem(atPath: source, toPath: folder.file(name)) }
    }

    /// The client's certificate, key and CA certificate.
    var environment: [(name: String, value: String)] {
        [
            ("ETCDCTL_CACERT", folder.file(Self.authorityName)), ("ETCDCTL_CERT", folder.file(Self.certificateName)),
            ("ETCDCTL_KEY", folder.file(Self.keyName)),
        ]
    }

    private static let authorityName = "ca.crt"
    private static let certificateName = "healthcheck-client.crt"
    private static let keyName = "healthcheck-client.key"
}
