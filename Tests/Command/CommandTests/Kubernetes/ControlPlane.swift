import EtcdClient
import EtcdSandbox
import Foundation
import Synchronization
import SystemTools
import TestSupport
import Testing

/// Real members with the flags and ports of a distribution, and a folder with the files of each node.
///
/// Each node has two addresses of its own in 127.0.0.0/8: one stands for its loopback, one for its network. So the ports
/// are the real ones, and are still free. Peers use no TLS.
final class ControlPlane: Sendable {
    let distribution: KubernetesDistribution
    let nodes: [ControlPlaneNode]
    let folder: PlaybookFolder
    private let tls: TestTLS
    private let extraFlags: [String: String]
    private let processes = Mutex<[String: ChildProcess]>([:])
    private static let networks = Mutex(Int.random(in: 0..<50_000))

    /// Starts the members, calls `body`, and ends them.
    static func with(
        _ distribution: KubernetesDistribution, nodes: Int, flags: [String: String] = [:],
        _ body: (ControlPlane) async throws -> Void
    ) async throws {
        let plane = try await ControlPlane(distribution, nodes, flags)
        do {
            try await plane.start(plane.nodes)
            try await body(plane)
        } catch {
            await plane.stop(plane.nodes)
            throw error
        }
        await plane.stop(plane.nodes)
    }

    private init(_ distribution: KubernetesDistribution, _ count: Int, _ flags: [String: String]) async throws {
        let number = Self.networks.withLock { next in
            next += 1
            return next
        }
        let network = "127.\(16 + number / 256).\(number % 256)"
        self.distribution = distribution
        extraFlags = flags
        folder = try PlaybookFolder()
        nodes = (1...count).map { ControlPlaneNode(name: "n\($0)", network: network, number: $0) }
        var tls = try await TestTLS.make(days: 365)
        tls.server = try await tls.authority.server(addresses: nodes.flatMap { [$0.loopback, $0.address] })
        self.tls = tls
        let keys = try [tls.authority.authority, tls.client.certificate, tls.client.key].map {
            try String(contentsOfFile: $0, encoding: .utf8)
        }
        for node in nodes {
            let files = distribution.files(of: node, among: nodes).merging(zip(distribution.keyFiles, keys)) { $1 }
            for (path, text) in files { try folder.write(text, to: node.name + path) }
            chmod(folder.file(node.name + distribution.keyFiles[2]), 0o600)
        }
    }

    /// Starts members, and waits until each serves reads.
    func start(_ some: [ControlPlaneNode]) async throws {
        for node in some {
            var flags = distribution.flags(of: node, among: nodes).merging(extraFlags) { $1 }
            flags["data-dir"] = folder.file(node.name + distribution.dataFolder)
            // All start at once here, while kubeadm adds them one by one.
            flags["initial-cluster"] = nodes.initialCluster
            flags["cert-file"] = tls.server.certificate
            flags["key-file"] = tls.server.key
            flags["trusted-ca-file"] = tls.authority.authority
            flags["client-cert-auth"] = "true"
            flags["unsafe-no-fsync"] = "true"
            flags["election-timeout"] = nodes.count == 1 ? "500" : "3000"
            let log = folder.file("\(node.name).log")
            let child = try await ChildProcess.start(
                ChildLaunch(
                    try EtcdRelease.v35.binary.resolve(), flags.map { "--\($0.key)=\($0.value)" }, environment: [:],
                    output: log, errors: log))
            processes.withLock { $0[node.name] = child }
        }
        for node in some {
            try await eventually("\(node.name) serves reads", every: .milliseconds(100)) {
                let status = processes.withLock { $0[node.name] }?.exitStatus
                try #require(status == nil, "\((try? folder.read("\(node.name).log"))?.suffix(2000) ?? "")")
                return
                    (try? await client(node) { try await $0.get(GetRequest(key: "a"), options: .timeout(.seconds(2))) })
                    != nil
            }
        }
    }

    func stop(_ some: [ControlPlaneNode]) async {
        for node in some { await processes.withLock { $0[node.name] }?.kill() }
    }

    /// Pauses the member of a node meanwhile. Its port still accepts connections.
    func blocking(_ node: ControlPlaneNode, _ body: () async throws -> Void) async throws {
        let process = try #require(processes.withLock { $0[node.name] })
        process.signal(SIGSTOP)
        defer { process.signal(SIGCONT) }
        try await body()
    }

    /// The URL at which a node's own programs reach its member.
    func url(_ node: ControlPlaneNode) -> String { distribution.localURL(of: node) }

    func client<Result: Sendable>(
        _ node: ControlPlaneNode, _ body: @Sendable (EtcdClient) async throws -> Result
    ) async throws -> Result {
        var configuration = EtcdConfiguration(endpoints: [url(node)])
        configuration.trustedCAFile = tls.authority.authority
        configuration.certFile = tls.client.certificate
        configuration.keyFile = tls.client.key
        configuration.requestTimeout = .seconds(60)
        return try await withEtcdClient(configuration) { try await body($0) }
    }

    /// Runs a line of the shell on a node. Its words that begin with /etc/ or /var/ are files of that node.
    func run(_ line: String, on node: ControlPlaneNode) async throws -> Ended {
        let root = folder.file(node.name)
        let local = line.replacing(/([ =])(\/etc\/|\/var\/)/) { "\($0.1)\(root)\($0.2)" }
        var environment = BuiltCommand.cleanEnvironment
        environment["ETCD_PLAYBOOK_TEST_ROOT"] = root
        environment["XDG_STATE_HOME"] = "\(root)/state"
        environment["PATH"] = "\(parentFolder(of: BuiltCommand.path)):\(environment["PATH"] ?? "")"
        let run = try await ToolRun.run(
            "bash", ["-ec", local], environment: environment, folder: folder.path, within: .manyHours)
        return Ended(code: run.status?.code, output: run.outputText, errors: run.errorText)
    }
}

/// A host of a control plane.
struct ControlPlaneNode: Sendable {
    var name: String
    var network: String
    var number: Int

    /// Stands for its 127.0.0.1.
    var loopback: String { "\(network).\(number)" }
    var address: String { "\(network).\(100 + number)" }
    var peerURL: String { "http://\(address):2380" }
}

extension Sequence<ControlPlaneNode> {
    var initialCluster: String { map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",") }
}
