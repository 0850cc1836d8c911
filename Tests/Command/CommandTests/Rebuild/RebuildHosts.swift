import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// The hosts of a sandbox's members. The real script works on their data, and asks the test to stop and start etcd.
struct RebuildHosts: Sendable {
    let cluster: EtcdCluster
    let folder: PlaybookFolder

    /// Starts a cluster, and serves its hosts while `body` runs.
    static func with(_ options: ClusterOptions, _ body: (RebuildHosts) async throws -> Void) async throws {
        var options = options
        // Some releases do not even write their log without it.
        options.unsafeNoFsync = false
        try await withEtcdCluster(options) { cluster in
            let hosts = try RebuildHosts(cluster)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for member in cluster.members { group.addTask { try await hosts.serve(member) } }
                try await body(hosts)
                group.cancelAll()
                try await group.waitForAll()
            }
        }
    }

    private init(_ cluster: EtcdCluster) throws {
        self.cluster = cluster
        folder = try PlaybookFolder()
        for member in cluster.members { try folder.write(member.dataDirectory, to: "data-\(member.name)") }
        try folder.write("", to: "calls")
        try folder.write(
            """
            export MEMBER=$1
            echo "$5 $MEMBER" >>calls
            [ ! -e "silent-$MEMBER" ] || exit 255
            [ ! -e "fails-$5" ] || exit 255
            # The test can hold a command, by its number.
            while [ -e "holds-$(wc -l <calls)" ]; do sleep 0.05; done
            printf 'running maintenance tonight\\nWelcome'
            shift
            exec "$@"
            """, to: "login.sh")
        try folder.write(
            """
            ask() { : >"$1-$MEMBER"; while [ -e "$1-$MEMBER" ]; do sleep 0.02; done; }
            locate() { data=$(cat "data-$MEMBER"); }
            stop_etcd() { ask stop; }
            start_etcd() { ask start; }
            df() { if [ -e "full-$MEMBER" ]; then echo 1024; else command df "$@"; fi; }
            """, to: "own.sh")
    }

    private func serve(_ member: ClusterMember) async throws {
        while (try? await Task.sleep(for: .milliseconds(20))) != nil {
            for verb in ["stop", "start"] where isRegularFile(folder.file("\(verb)-\(member.name)")) {
                if verb == "stop" { await member.kill() } else { try await member.start() }
                unlink(folder.file("\(verb)-\(member.name)"))
            }
        }
    }

    /// The commands that have run, as in "stop m1".
    var calls: [String] { get throws { try folder.read("calls").split(separator: "\n").map(String.init) } }

    var initialCluster: String {
        "initial-cluster=" + cluster.members.map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",")
    }

    var environment: [String: String] {
        [
            "ETCDCTL_ENDPOINTS": cluster.endpoints.joined(separator: ","), "XDG_STATE_HOME": folder.file("state"),
            "TMPDIR": folder.path, "HOME": folder.path,
        ]
    }

    func tool(_ words: [String], adding more: [String: String] = [:]) async throws -> Ended {
        try await folder.run(words, environment: environment.merging(more) { $1 })
    }

    @discardableResult
    func rebuild(_ words: String..., adding more: [String: String] = [:]) async throws -> Ended {
        let head = ["do", "rebuild", "script=~/own.sh", "--confirm", "rebuild"]
        return try await tool(head + words + ["--", "sh", "login.sh", "{name}"], adding: more)
    }

    func resume() async throws -> Ended { try await tool(["resume", "--confirm", "rebuild"]) }

    func save(_ file: String) async throws {
        (try await tool(["snapshot", "save", file, "overwrite=true", "--yes"])).expect(0)
    }

    /// Restores one member by hand, as etcdutl does. Whatever the file is, all members get the same cluster ID.
    func restore(_ file: String, on member: ClusterMember) async throws {
        let flags = ["--name", member.name, "--data-dir", member.dataDirectory, "--initial-cluster-token", "same"]
        (try await tool(["snapshot", "restore", file, "--bump-revision=0", "--" + initialCluster] + flags)).expect(0)
    }

    /// Diagnoses the host of the first member.
    func diagnose() async throws -> Ended {
        let member = cluster.members[0]
        try folder.write(
            """
            ETCD_NAME=m1
            ETCD_DATA_DIR=\(member.dataDirectory)
            ETCD_INITIAL_ADVERTISE_PEER_URLS=\(member.peerURL)
            ETCD_LISTEN_PEER_URLS=\(member.peerURL)
            ETCD_LISTEN_CLIENT_URLS=\(member.clientURL)
            """, to: "m1.env")
        return try await tool(["diagnose", "--etcd-config", "m1.env"])
    }

    /// Calls `body` with a client of one member; by default of the first.
    @discardableResult
    func client<Value: Sendable>(
        _ member: ClusterMember? = nil, _ body: (EtcdClient) async throws -> Value
    ) async throws -> Value {
        var configuration = EtcdConfiguration(endpoints: [(member ?? cluster.members[0]).clientURL])
        configuration.requestTimeout = .seconds(60)
        return try await withEtcdClient(configuration) { try await body($0) }
    }

    func put(_ key: String, through member: ClusterMember? = nil) async throws {
        try await eventually("\(key) is written") { (try? await client(member) { try await $0.put(key, key) }) != nil }
    }

    /// The keys and values of a member, after it has caught up.
    func pairs(on member: ClusterMember? = nil) async throws -> [String: String] {
        var found: [KeyValue]?
        try await eventually("the keys are read") {
            found = try? await client(member) { try await $0.get(prefix: "").keyValues }
            return found != nil
        }
        return Dictionary(uniqueKeysWithValues: (found ?? []).map { ($0.keyText, $0.valueText) })
    }

    func expectKeys(_ keys: [String], sourceLocation: SourceLocation = #_sourceLocation) async throws {
        for member in cluster.members where member.isRunning {
            #expect(try await pairs(on: member).keys.sorted() == keys.sorted(), sourceLocation: sourceLocation)
        }
        #expect(cluster.members[0].isRunning, sourceLocation: sourceLocation)
    }

    /// Kills all members, and erases the data of all but the first `count`.
    func destroy(keeping count: Int = 0) async throws {
        for member in cluster.members { await member.kill() }
        for member in cluster.members.dropFirst(count) { try member.eraseData() }
    }

    /// The directories with old data on the host of a member.
    func kept(by member: ClusterMember) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: member.dataDirectory)
            .filter { $0.hasPrefix("member.before-") }.map { "\(member.dataDirectory)/\($0)" }
    }

    /// Overwrites all of a member's database but its first two pages.
    func corrupt(_ member: ClusterMember) throws {
        let file = try FileHandle(forUpdating: URL(filePath: member.dataDirectory + "/member/snap/db"))
        let size = try file.seekToEnd()
        try file.seek(toOffset: 8192)
        try file.write(contentsOf: Data(repeating: 0xA5, count: Int(size) - 8192))
        try file.close()
    }
}
