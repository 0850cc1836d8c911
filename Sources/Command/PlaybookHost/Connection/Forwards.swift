import ClusterReading
import EtcdClient
import Glibc
import KubernetesPods
import PlaybookEngine
import PlaybookRecord
import Synchronization
import SystemTools

/// Keeps the operator's forwarding command running, once for each endpoint, for as long as a client uses it.
final class Forwards: PodForwards {
    let statefulSet: StatefulSet?
    let endpoints: [EtcdEndpoint]
    private let all: [Forward]
    private let tasks: [Task<Void, Never>]

    /// - Parameter command: has the placeholders `{local}`, `{host}`, `{port}` and `{name}`.
    init(_ command: [String], to endpoints: [EtcdEndpoint], pods: StatefulSet? = nil, environment: [String: String]) {
        statefulSet = pods
        self.endpoints = endpoints
        all = endpoints.map { Forward(command, to: $0, environment) }
        tasks = all.map { forward in Task { await forward.keepRunning() } }
    }

    deinit { for task in tasks { task.cancel() } }

    func state(ofHost host: String, port: Int) -> ForwardState {
        forward(host, port)?.state ?? .down("no port is forwarded to it; add it to the endpoints")
    }

    func count(_ change: Int, toHost host: String, port: Int) { forward(host, port)?.count(change) }

    func noteFailure(ofHost host: String, port: Int) -> String? {
        guard let failed = forward(host, port) else { return nil }
        // The forwards share a way, so the unused ones may be silent too. Finding that out one by one outlasts a lease.
        if failed.noteFailure() { for other in all where other.isUnused { _ = other.noteFailure() } }
        return failed.lastWords
    }

    private func forward(_ host: String, _ port: Int) -> Forward? {
        zip(endpoints, all).first { $0.0.host == host && $0.0.port == port }?.1
    }

    /// Waits until each has started or failed.
    ///
    /// - Returns: the reason of the first, if all have failed.
    func settle() async -> String? {
        while all.contains(where: { $0.state == .starting }), (try? await Task.sleep(for: .milliseconds(20))) != nil {}
        let reasons = all.compactMap { if case .down(let reason) = $0.state { reason } else { nil } }
        return reasons.count == all.count ? reasons.first : nil
    }
}

private final class Forward: Sendable {
    private let words: [String]
    private let environment: [String: String]
    private let known = Mutex(Known())

    private struct Known {
        var state = ForwardState.starting
        /// The error output of the latest command.
        var output: UnnamedFile?
        var connections = 0
        var hasWorked = false
        /// Whether a connection has failed since the last one opened. A forward listens also if it leads nowhere.
        var hasFailed = false
        /// How often the command has ended since then.
        var ends = 0
    }

    init(_ command: [String], to endpoint: EtcdEndpoint, _ environment: [String: String]) {
        let host = endpoint.host.contains(":") ? "[\(endpoint.host)]" : endpoint.host
        words = command.map {
            $0.replacing("{host}", with: host).replacing("{port}", with: "\(endpoint.port)").replacing(
                "{name}", with: host.prefix { $0 != "." })
        }
        self.environment = environment
    }

    var state: ForwardState {
        let state = known.withLock { $0.state }
        if case .open(_, let port) = state, Self.listener(on: port) == nil { return .starting }
        return state
    }

    func count(_ change: Int) {
        known.withLock {
            $0.connections += change
            if change > 0 {
                $0.hasWorked = true
                $0.hasFailed = false
                $0.ends = 0
            }
        }
    }

    var isUnused: Bool { known.withLock { $0.connections == 0 } }

    /// Returns whether it has worked until now.
    func noteFailure() -> Bool {
        known.withLock { known in
            defer {
                known.hasFailed = true
                known.hasWorked = false
            }
            return known.hasWorked
        }
    }

    var lastWords: String? {
        let bytes = try? known.withLock { $0.output }?.lastLines(within: 2000)
        return String(decoding: bytes ?? [], as: UTF8.self).split(whereSeparator: \.isNewline).last.map(String.init)
    }

    func keepRunning() async {
        while !Task.isCancelled {
            let port = Self.freePort()
            let problem: String?
            do { problem = try await run(on: port) } catch { problem = "\(error)" }
            await useDetached(on: port)
            let pause = known.withLock { known -> Duration in
                known.state = problem.map { .down("its port forward failed: \($0)") } ?? .starting
                defer { known.ends += 1 }
                return problem == nil ? .milliseconds(50) : .seconds(1 << min(known.ends / 2, 3))
            }
            try? await Task.sleep(for: pause)
            await useDetached(on: port)
        }
        known.withLock { $0.state = .down("its port forward was closed") }
    }

    /// Uses a port that outlives its command, as with `ssh -f`. Each further start would leave another one behind.
    private func useDetached(on port: Int) async {
        guard let host = Self.listener(on: port) else { return }
        known.withLock { $0.state = .open(host: host, port: port) }
        while Self.listener(on: port) != nil, (try? await Task.sleep(for: .milliseconds(200))) != nil {}
    }

    /// - Returns: why the command does not work; nil if it is to be started again at once.
    private func run(on port: Int) async throws(FileProblem) -> String? {
        let output = try UnnamedFile()
        // The shell ends the whole process group, so that a wrapper script leaves nothing behind either.
        let keeper = ["-c", #"trap 'kill -KILL 0' TERM EXIT; "$@" & wait $!"#, "forward"]
        var launch = ChildLaunch(
            "/bin/sh", keeper + words.map { $0.replacing("{local}", with: "\(port)") }, environment: environment,
            errors: output.path)
        // sudo remembers a password only for the terminal in which it was typed.
        launch.deathSignal = SIGTERM
        launch.hasTerminal = words.contains { $0.contains(/\b(sudo|doas)\b/) }
        let child = try await ChildProcess.start(launch)
        let start = ContinuousClock.now
        known.withLock { $0.output = output }
        var wasOpen = false
        var isUseless = false
        while child.exitStatus == nil, !Task.isCancelled, !isUseless {
            let age = start.duration(to: .now)
            if let host = Self.listener(on: port) {
                isUseless = known.withLock { known in
                    if !wasOpen {
                        known.state = .open(host: host, port: port)
                        known.hasFailed = false
                    }
                    // It keeps running during the pause, because only the member may be down.
                    return known.hasFailed && known.connections == 0 && age > .seconds(4 << min(known.ends, 3))
                }
                wasOpen = true
            } else if wasOpen || age > .seconds(20) {
                break
            }
            if !isUseless { try? await Task.sleep(for: .milliseconds(wasOpen ? 200 : 25)) }
        }
        if wasOpen { known.withLock { $0.state = .starting } }
        await child.kill()
        if isUseless || wasOpen && known.withLock({ $0.ends < 3 }) { return nil }
        return lastWords ?? "\(words[0]) keeps no port open; it must stay in the foreground"
    }

    /// The loopback address at which a port listens. A connection would not do as a test: kubectl ends when the pod
    /// refuses it.
    private static func listener(on port: Int) -> String? {
        let addresses = ListeningSocket.all(on: port).map(\.address)
        if addresses.contains("127.0.0.1") || addresses.contains("0.0.0.0") { return "127.0.0.1" }
        guard addresses.contains("::1") || addresses.contains("::") else { return nil }
        return readFile("/proc/net/if_inet6", limit: 1 << 20)?.contains(" lo\n") == true ? "::1" : "127.0.0.1"
    }

    /// The kernel may offer a port again before its command has taken it.
    private static let offered = Mutex<[Int]>([])

    private static func freePort() -> Int {
        let file = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(file) }
        var address = sockaddr_in()
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                if bind(file, $0, size) == 0 { getsockname(file, $0, &size) }
            }
        }
        let port = Int(UInt16(bigEndian: address.sin_port))
        let isNew = offered.withLock { ports in
            defer { ports = ports.suffix(100) + [port] }
            return !ports.contains(port)
        }
        return isNew || port == 0 ? port : freePort()
    }
}

extension ConnectionSettings {
    /// Starts the forwards, if the connection has any. A StatefulSet also gives the endpoints.
    func addForwards(to configuration: inout EtcdConfiguration, _ secrets: SecretStore) async throws(StepFailure) {
        guard statefulSet != nil || forward != nil else { return }
        if let forward, configuration.endpoints.count > 1, !forward.joined().contains(/\{(host|name)\}/),
            !forward.joined().contains("{port}")
                || Set(configuration.endpoints.map { try? EtcdEndpoint($0).port }).count == 1
        {
            throw StepFailure(
                .configuration, "the forwarding command would lead all endpoints to the same member",
                help: "use {host} and {port} in it")
        }
        let environment = Kubectl.environment(from: secrets.commandEnvironment.variables)
        let start: () -> Forwards
        var help =
            "run the forwarding command by hand. It cannot ask questions here, so first accept the host key, "
            + "load your key with ssh-add, or log in"
        if let statefulSet {
            let found = try await StatefulSet.connectable(statefulSet, environment)
            let endpoints = found.endpoints(usesTLS: trustedCAFile != nil || insecureSkipTLSVerify == true)
            let command =
                forward ?? found.kubectl.words + [
                    "port-forward", "--address", "127.0.0.1", "pod/{name}", "{local}:{port}",
                ]
            start = { Forwards(command, to: endpoints, pods: found, environment: environment) }
            configuration.endpoints = endpoints.map(\.description)
            help =
                "check the pods with kubectl, and that you may get pods and create pods/portforward in \(statefulSet.namespace)"
        } else {
            let endpoints = configuration.endpoints.compactMap { try? EtcdEndpoint($0) }
            start = { Forwards(forward ?? [], to: endpoints, environment: environment) }
        }
        var reason = ""
        for _ in 0..<2 {
            let forwards = start()
            let began = ContinuousClock.now
            let failure = await forwards.settle()
            let hasHung = began.duration(to: .now) > .seconds(10)
            let hasPod = failure == nil ? nil : await forwards.statefulSet?.hasRunningPod()
            guard let failure, hasPod != false else {
                configuration.forwards = forwards
                return
            }
            reason = failure
            // A pod may have started just after kubectl refused its forward. Nothing else is worth a second attempt.
            if hasHung || hasPod == nil { break }
        }
        throw StepFailure(
            .unreachable,
            "no endpoint can be reached, so the state of the cluster is unknown. For the first one, \(reason)",
            help: help
        ).explained(by: Remedy(help: help + ". Then test the connection", command: ["health"]))
    }
}
