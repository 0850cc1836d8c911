import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// A temporary copy of the files that one release wrote.
struct StoredCopy {
    static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../StoredFiles")
        .standardizedFileURL.path

    /// The public key of `age.key`.
    static var recipient: Substring? {
        (try? String(contentsOfFile: root + "/age.key", encoding: .utf8))?.firstMatch(of: /age1\w+/)?.output
    }

    /// The folders of all releases. That of the first is always there, so that a test without files fails.
    static var all: [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? []
        return Set(names.filter { $0.hasPrefix("version-") } + ["version-1"]).sorted()
    }

    /// The folder with the number `first`, so that a test without files fails, and the later ones that have this file.
    static func having(_ name: String, first: Int = 3) -> [String] {
        since(first).filter {
            $0 == "version-\(first)" || FileManager.default.fileExists(atPath: "\(root)/\($0)/\(name)")
        }
    }

    /// The folder with this number, and all later ones.
    static func since(_ first: Int) -> [String] { (first...max(first, all.count)).map { "version-\($0)" } }

    /// A cluster with the IDs that are in the files. They follow from the peer URL and the token.
    static var options: ClusterOptions {
        var options = ClusterOptions.one
        options.etcd = EtcdRelease.v35.binary
        options.extraArguments += [
            "--initial-advertise-peer-urls=http://127.0.0.1:1", "--initial-cluster=m1=http://127.0.0.1:1",
            "--initial-cluster-token=stored",
        ]
        return options
    }

    /// Starts that cluster, without keys.
    static func onItsCluster(_ flags: [String] = [], _ body: (EtcdClient, _ endpoint: String) async throws -> Void)
        async throws
    {
        var options = options
        options.extraArguments += flags
        try await withEtcdCluster(options) { cluster in
            try await withEtcdClient(cluster.clientConfiguration) { try await body($0, cluster.endpoints[0]) }
        }
    }

    let folder: PlaybookFolder

    init(_ version: String, in existing: PlaybookFolder? = nil) throws {
        folder = try existing ?? PlaybookFolder()
        for name in try FileManager.default.contentsOfDirectory(atPath: "\(Self.root)/\(version)") {
            try FileManager.default.copyItem(atPath: "\(Self.root)/\(version)/\(name)", toPath: folder.file(name))
        }
    }

    var environment: [String: String] {
        ["XDG_STATE_HOME": folder.file("state"), "XDG_CONFIG_HOME": folder.file("config")]
    }

    func run(_ arguments: String...) async throws -> Ended { try await folder.run(arguments, environment: environment) }

    func names(in name: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder.file(name)).sorted()
    }

    func change(_ name: String, _ change: (String) -> String) throws {
        try folder.write(change(try folder.read(name)), to: name)
    }

    /// Keeps a saved plan from expiring.
    func extend(plan name: String) throws {
        try change(name) { $0.replacing(/"expires": "\d{4}/, with: #""expires": "2096"#) }
    }

    /// Runs `changes.plan`.
    func runChanges(on endpoint: String) async throws -> Ended {
        try extend(plan: "changes.plan")
        return try await folder.run(
            ["run", "changes.plan", "--confirm", "changes", "--endpoints", endpoint],
            environment: environment.merging(["ANN_PASSWORD": "made-up-for-the-test"]) { $1 })
    }

    /// Moves a file into folders that only their owner can read, as the command creates them.
    func move(_ name: String, to target: String) throws {
        var parent = folder.path
        for part in target.split(separator: "/").dropLast() {
            parent += "/\(part)"
            mkdir(parent, 0o700)
        }
        try FileManager.default.moveItem(atPath: folder.file(name), toPath: folder.file(target))
    }

    /// Puts a journal among those of the command, as that of a run in this folder. Returns the run's ID.
    func install(journal name: String) throws -> String {
        let id = String(try #require(try folder.read(name).firstMatch(of: /"run":\{"id":"([^"]+)"/)).1)
        try change(name) { $0.replacing("/opt/playbooks", with: folder.path) }
        chmod(folder.file(name), 0o600)
        try move(name, to: "state/etcd-playbook/runs/\(id).jsonl")
        // The run's copy of its playbook has the built-in playbooks as that release had them.
        let copy = name + ".playbook"
        if FileManager.default.fileExists(atPath: folder.file(copy)) {
            try move(copy, to: "state/etcd-playbook/runs-playbooks/\(id).json")
        }
        return id
    }

    /// The keys and values of a backup.
    func keys(in backup: String, _ flags: String...) async throws -> [String: String] {
        let file = "keys-\(UUID()).json"
        let arguments = ["snapshot", "export", backup, "--prefix", "/followed/", "--to", file] + flags
        (try await folder.run(arguments, environment: environment)).expect(0)
        let pairs = try JSONDecoder().decode([[String: String]].self, from: Data(try folder.read(file).utf8))
        return Dictionary(uniqueKeysWithValues: pairs.map { ($0["key"] ?? "", $0["value"] ?? "") })
    }
}
