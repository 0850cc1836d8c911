import EtcdClient
import EtcdConcurrency
import EtcdSandbox
import Foundation
import PlaybookHost
import PlaybookRecord
import Synchronization
import SystemTools
import TestSupport
import Testing

/// Crosses the ways to a cluster with the faults of the member in use, which stays sick until the end. The judge writes
/// directly to the two other members. The seed chooses the member's role, the moments, and the order of the ways' targets.
@Suite("Clients leave a sick member", .startsProcesses)
struct SickMembersOnClusters {
    enum Way: Int, CaseIterable { case haproxy, forward, endpoints, name, gateway }
    enum Fault: Int, CaseIterable { case cutOff, dropped, frozen, killed, hungDisk }

    private static let environment = ProcessEnvironment.current
    static let seed = environment["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { UInt64($0) } ?? 1
    /// The first three have each way, with different faults.
    private static let cases = (0..<12).map { (Way.allCases[$0 % 3], Fault.allCases[$0 % 4]) }

    @Test("A watch, a lease, elections and a continuous backup go on", arguments: Repetitions.first(2, of: cases))
    func ways(way: Way, fault: Fault) async throws { try await Self.trial(way, fault) }

    @Test(
        "They also go on through HAProxy with the JSON gateway",
        arguments: Repetitions.first(1, of: [Fault.frozen, .cutOff, .dropped, .killed]))
    func gateway(fault: Fault) async throws { try await Self.trial(.gateway, fault) }

    @Test(
        "They also leave a member whose disk hangs",
        arguments: Repetitions.first(1, of: [Way.endpoints, .haproxy, .forward, .gateway]))
    func hungDisk(way: Way) async throws { try await Self.trial(way, .hungDisk) }

    /// Runs itself again in a mount namespace with its own /etc/hosts.
    @Test(
        "They also go on through a name with three addresses",
        .enabled("this needs user namespaces") { try await run("unshare", "-rm", "true").status == .exited(0) },
        arguments: Repetitions.first(1, of: [Fault.frozen, .cutOff, .dropped, .killed]))
    func named(fault: Fault) async throws {
        if let chosen = Self.environment["SICK_MEMBER_FAULT"] {
            if chosen == "\(fault)" { try await Self.trial(.name, fault) }
            return
        }
        let folder = try TemporaryFolder(prefix: "etcd-sandbox-hosts")
        try writeFile(folder.file("hosts"), Array((4...6).map { "127.0.0.\($0) etcd.test\n" }.joined().utf8))
        let inner = try await Self.run(
            "unshare", "-rm", "sh", "-c", #"mount --bind "$0" /etc/hosts && exec "$@""#, folder.file("hosts"),
            "env", "-u", "ETCD_PLAYBOOK_TEST_WAITS", "SICK_MEMBER_FAULT=\(fault)", absolutePath("/proc/self/exe"),
            "--testing-library", "swift-testing", "--filter", "SickMembersOnClusters/named")
        let figure = inner.outputText.split(separator: "\n").first { $0.contains("events again") }
        #expect(inner.status == .exited(0) && figure != nil, "\(inner.outputText)\(inner.errorText)")
        print(figure ?? "")
    }

    private static func run(_ words: String...) async throws -> ToolRun {
        try await ToolRun.run(words[0], Array(words.dropFirst()), environment: environment, within: .seconds(550))
    }

    private static func trial(_ way: Way, _ fault: Fault) async throws {
        var random = SeededGenerator(seed: seed &* 16 &+ UInt64(way.rawValue * 4 + fault.rawValue))
        var options = ClusterOptions.threeElecting
        options.proxiesPeers = fault == .cutOff
        options.election = .seconds(1)
        options.heartbeat = .milliseconds(100)
        try await withEtcdCluster(options) { cluster in
            // A leader whose disk hangs may stall all members.
            let sick =
                random.once(in: 2) && fault != .hungDisk ? try await cluster.leader() : try await cluster.followers()[0]
            let others = cluster.members.filter { $0 !== sick }.shuffled(using: &random)
            let network = try await Network(way, to: [sick] + others)
            defer { network.stop() }
            let file = "{endpoints: \(network.flags.endpoints ?? []), wire-format: json-gateway}"
            try writeFile(network.folder.file("cluster.yaml"), Array(file.utf8))
            let flags = way == .gateway ? ["--cluster", "cluster.yaml"] : Array(network.flags.printed.joined())
            let follower = try await BuiltCommand.start(
                ["follow", "--to", "place", "--state-dir", "state"] + flags, folder: network.folder.path)
            defer { follower.signal(SIGKILL) }
            try await eventually("a snapshot is stored") { (follower.output + follower.errors).contains(" stored, ") }

            let secrets = SecretStore(HostEnvironment(variables: environment), Redactor())
            var configuration = try await network.flags.settings.configuration(secrets)
            if way == .gateway { configuration.wireFormat = .jsonGateway }
            var tracer: ChildProcess?
            defer { tracer?.signal(SIGKILL) }
            let written = try await withEtcdClient(configuration) { client in
                try await withEtcdClient(EtcdConfiguration(endpoints: others.map(\.clientURL))) { judge in
                    #expect(try await client.get(GetRequest(key: "a")).header.memberID == sick.id())
                    return try await work(client, judge, &random, "seed \(seed), \(way), \(fault)") {
                        switch fault {
                        case .cutOff: try cluster.isolate(sick)
                        case .dropped: network.dropPackets()
                        case .frozen: try sick.pause()
                        case .hungDisk:
                            tracer = try await sick.delaySyncs(by: .seconds(600), network.folder)
                            // This user may not trace the member.
                            if tracer == nil { try sick.pause() }
                        case .killed: await sick.kill()
                        }
                    }
                }
            }
            var stored: [String] = []
            try await eventually("the backup has the last key", every: .seconds(2)) {
                let changes = try await BuiltCommand.run(
                    ["snapshot", "changes", "place", "--prefix", "/k/"], folder: network.folder.path)
                stored = changes.outputText.matches(of: /\/k\/\d+/).map { String($0.output) }.sorted()
                return stored.last == written.last
            }
            let log = follower.output + follower.errors
            #expect(stored == written && !log.contains(/rebuild|restore|are lost/), "\(log)")
        }
    }

    /// The client leads one election, and is the standby of another. Returns the keys that the judge has written.
    private static func work(
        _ client: EtcdClient, _ judge: EtcdClient, _ random: inout SeededGenerator, _ label: String,
        fault: () async throws -> Void
    ) async throws -> [String] {
        let book = Book()
        let keys = (10..<22).map { "/k/\($0)" }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { await book.watch(client) }
            group.addTask { await book.campaign(client, as: "client", in: "kept") }
            group.addTask { await book.campaign(judge, as: "judge", in: "passed") }
            try await eventually("both lead") { book.leaders.count == 2 }
            group.addTask { await book.campaign(judge, as: "judge", in: "kept") }
            group.addTask { await book.campaign(client, as: "client", in: "passed") }
            try await eventually("both stand by") { try await judge.get(prefix: "/elections/").count == 4 }

            var start = ContinuousClock.now
            let moment = keys[random.number(3...8)]
            for key in keys {
                try await Task.sleep(for: .milliseconds(random.number(0...400)))
                if key == moment {
                    try await fault()
                    start = .now
                }
                try await eventually { (try? await judge.putIfAbsent(key, "x", options: .timeout(.seconds(2)))) != nil }
            }
            book.state.withLock { $0.resigning = "judge passed" }
            try await eventually("the last event arrives") { book.state.withLock { $0.events.last } == keys.last }
            print("\(label): events again after \(start.duration(to: .now).components.seconds) s")
            try await eventually("the standby leads") { book.leaders == ["kept": "client", "passed": "client"] }

            let first = try await judge.get(.first(of: .prefix("/elections/kept/"), by: .createRevision))
            let lease = try #require(first.keyValues.first { $0.valueText == "client" }).lease
            var last = Int64.max
            try await eventually("the lease is renewed", every: .seconds(1)) {
                let ttl = try await judge.leaseTimeToLive(lease).ttl
                defer { last = ttl }
                return ttl > last
            }
            book.state.withLock { $0.resigning = "client kept" }
            try await eventually("the client hands over") { book.leaders == ["kept": "judge", "passed": "client"] }
            #expect(book.state.withLock { $0.events } == keys)
        }
        return keys
    }
}

/// What the watch and the candidates have seen. Any error of theirs fails the test.
private final class Book: Sendable {
    struct State {
        var events: [String] = []
        var leaders: [String: String] = [:]
        var resigning = ""
    }

    let state = Mutex(State())
    var leaders: [String: String] { state.withLock { $0.leaders } }

    func watch(_ client: EtcdClient) async {
        do {
            try await client.watch(prefix: "/k/", startRevision: 1) { watch in
                for try await update in watch { state.withLock { $0.events += update.events.map(\.keyValue.keyText) } }
            }
        } catch { if !Task.isCancelled { Issue.record(error) } }
    }

    func campaign(_ client: EtcdClient, as name: String, in election: String) async {
        do {
            try await client.withSession(ttl: .seconds(30)) { session in
                _ = try await EtcdElection(session, name: "/elections/\(election)").campaign(name)
                let other = state.withLock { $0.leaders.updateValue(name, forKey: election) }
                #expect(other == nil, "two leaders")
                defer { state.withLock { $0.leaders[election] = nil } }
                while state.withLock({ $0.resigning }) != "\(name) \(election)" {
                    if let loss = session.loss { throw loss }
                    try await Task.sleep(for: .milliseconds(100))
                }
            }
        } catch { if !Task.isCancelled { Issue.record(error) } }
    }
}

/// A way on which connections lead to the first member at first.
private struct Network {
    let folder: TemporaryFolder
    private(set) var flags = ConnectionFlags()
    private let proxies: [FaultProxy]
    private var haproxy: ChildProcess?

    init(_ way: SickMembersOnClusters.Way, to members: [ClusterMember]) async throws {
        folder = try TemporaryFolder(prefix: "etcd-sandbox-ways")
        proxies = try members.map { try FaultProxy(to: $0.clientURL) }
        flags.endpoints = proxies.map(\.url)
        let port = try FreePorts.reserve(1)[0]
        let servers = proxies.map { " server s\($0.port) 127.0.0.1:\($0.port)" }
        switch way {
        case .endpoints: break
        case .forward:
            let script = #"echo $PPID >>"$0.groups"; exec socat TCP-LISTEN:$1,bind=127.0.0.1,fork TCP:127.0.0.1:$2"#
            try writeFile(folder.file("forward"), Array(script.utf8))
            flags.forward = ["sh", folder.file("forward"), "{local}", "{port}"]
        case .haproxy, .gateway:
            // Like a Kubernetes Service, it takes a sick member out and leaves its connections open.
            let head = "listen etcd\n bind 127.0.0.1:\(port)\n balance first\n option httpchk GET /health\n"
            try await serve(head + servers.map { "\($0) check inter 2s fall 2\n" }.joined(), on: port)
            flags.endpoints = ["http://127.0.0.1:\(port)"]
        case .name:
            try await serve(
                zip(4..., servers).map { "listen a\($0)\n bind 127.0.0.\($0):\(port)\n\($1)\n" }.joined(), on: port)
            flags.endpoints = ["http://etcd.test:\(port)"]
        }
    }

    private mutating func serve(_ sections: String, on port: UInt16) async throws {
        let defaults = "global\n maxconn 200\ndefaults\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n"
        try writeFile(folder.file("haproxy.cfg"), Array((defaults + sections).utf8))
        haproxy = try await ChildProcess.start(
            ChildLaunch("haproxy", ["-db", "-f", folder.file("haproxy.cfg")], environment: [:]))
        try await eventually("HAProxy listens") { !ListeningSocket.all(on: Int(port)).isEmpty }
    }

    /// All forwards go silent too, as when a firewall has forgotten their sessions.
    func dropPackets() {
        proxies[0].faults = .dropped
        let groups = (readFile(folder.file("forward.groups"), limit: 4096) ?? "").split(separator: "\n")
        for group in groups.compactMap({ Int32($0) }) where group > 1 {
            kill(-group, SIGSTOP)
            // The shell that ends the group with its parent keeps running.
            kill(group, SIGCONT)
        }
    }

    func stop() {
        haproxy?.signal(SIGKILL)
        for proxy in proxies { proxy.stop() }
    }
}
