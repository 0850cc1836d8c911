import Synchronization
import SystemTools

/// Proxies between the members of a cluster, one for each pair and direction, so that any set of members can be
/// isolated while both sides continue on their own.
///
/// All members use the same address for a peer. The kernel shows which of them opened a connection: the process that
/// holds its other end.
final class PeerNetwork: Sendable {
    private struct State {
        var members: [ClusterMember] = []
        var doors: [UInt16: PeerProxy] = [:]
        var isolated: Set<String> = []
        /// Two members that cannot reach each other.
        var separated: Set<String> = []
        var delay = Duration.zero

        func isBlocked(from name: String, to port: UInt16) -> Bool {
            let target = members.last { EtcdSandbox.port(ofURL: $0.peerURL) == port }?.name
            guard let target, target != name else { return false }
            return isolated.contains(name) != isolated.contains(target) || separated == [name, target]
        }
    }
    private let state = Mutex(State())

    /// Listens on the member's public port, and returns the port for the member itself. A member that replaces another
    /// gets the same one.
    func open(_ port: UInt16) throws(SandboxError) -> UInt16 {
        if let door = state.withLock({ $0.doors[port] }) { return door.memberPort }
        let door = try PeerProxy(port: port, memberPort: try FreePorts.reserve(1)[0]) { [weak self] client in
            self?.letIn(client, through: port)
        }
        state.withLock { state in
            state.doors[port] = door
            door.setDelay(state.delay)
        }
        return door.memberPort
    }

    /// Registers the process of a member, to identify its connections.
    func add(_ member: ClusterMember) { state.withLock { $0.members.append(member) } }

    /// Isolates the members with these names from all others; an empty set connects all.
    ///
    /// - Parameter pair: two members that cannot reach each other.
    func isolate(_ names: Set<String>, separating pair: Set<String> = []) {
        state.withLock { state in
            state.isolated = names
            state.separated = pair
            for (port, door) in state.doors {
                for name in Set(state.members.map(\.name)) {
                    door.setBlocked(state.isBlocked(from: name, to: port), from: name)
                }
            }
        }
    }

    /// Delays all data between the members.
    func delay(by delay: Duration) {
        state.withLock { state in
            state.delay = delay
            for door in state.doors.values { door.setDelay(delay) }
        }
    }

    /// Closes every connection and stops listening.
    func stop() {
        let doors = state.withLock { state in
            defer { state.doors = [:] }
            return Array(state.doors.values)
        }
        for door in doors { door.stop() }
    }

    private func letIn(_ client: Socket, through port: UInt16) {
        let members = state.withLock { $0.members }
        let running = members.compactMap { member in member.pid.map { (member.name, $0) } }
        guard let holder = SocketHolder.find(client, among: running.map(\.1)),
            let name = running.first(where: { $0.1 == holder })?.0
        else { return client.reset() }
        state.withLock { state in
            guard let door = state.doors[port] else { return client.reset() }
            door.letIn(client, from: name, isBlocked: state.isBlocked(from: name, to: port))
        }
    }
}

/// The proxy in front of one member's peer port, with a separate connection for each peer.
final class PeerProxy: Sendable {
    /// Where the member itself listens.
    let memberPort: UInt16
    private let listener: Socket
    private let links = Mutex<[String: ProxyControl]>([:])
    private let delay = Mutex(Duration.zero)
    private let isStopped = Mutex(false)

    /// - Parameter welcome: called with each connection, on the proxy's thread.
    init(
        port: UInt16, memberPort: UInt16, _ welcome: @escaping @Sendable (Socket) -> Void
    ) throws(SandboxError) {
        self.memberPort = memberPort
        let socket = try Socket.listening(port: port)
        listener = socket
        let hasStarted = BlockingThread.start {
            while let client = socket.accepted() { welcome(client) }
            // Close it only on the thread that waits on it. Otherwise its number could already belong to another
            // socket.
            socket.close()
        }
        guard hasStarted else { throw .noThread }
    }

    deinit { stop() }

    /// Forwards a connection from the member with this name.
    func letIn(_ client: Socket, from name: String, isBlocked: Bool) {
        guard let link = link(from: name, isBlocked) else { return client.reset() }
        client.setNonblocking()
        link.handIn(client)
    }

    /// Drops everything between this member and the one with this name, or forwards it again. A connection that has
    /// lost bytes is closed then.
    func setBlocked(_ isBlocked: Bool, from name: String) {
        links.withLock { $0[name] }?.update { state in
            if !isBlocked, state.faults == .dropped { state.cutAll = .reset }
            state.faults = isBlocked ? .dropped : .delayed(delay.withLock { $0 })
        }
    }

    /// Delays all data from now on.
    func setDelay(_ delay: Duration) {
        self.delay.withLock { $0 = delay }
        for link in links.withLock({ Array($0.values) }) {
            link.update { if $0.faults != .dropped { $0.faults = .delayed(delay) } }
        }
    }

    /// Closes every connection and stops listening.
    func stop() {
        let wasStopped = isStopped.withLock { isStopped in
            defer { isStopped = true }
            return isStopped
        }
        guard !wasStopped else { return }
        listener.shutDown()
        for link in links.withLock({ $0 }).values { link.stop() }
    }

    private func link(from name: String, _ isBlocked: Bool) -> ProxyControl? {
        links.withLock { links in
            if let link = links[name] { return link }
            let control = ProxyControl()
            control.update { $0.faults = isBlocked ? .dropped : .delayed(delay.withLock { $0 }) }
            guard let loop = try? ProxyLoop(control: control, listenPort: nil, serverPort: memberPort),
                BlockingThread.start({ loop.run() })
            else { return nil }
            links[name] = control
            return control
        }
    }
}

extension SandboxError {
    /// The system cannot create a thread.
    static let noThread = SandboxError(.systemCallFailed, "no thread for a proxy")
}
