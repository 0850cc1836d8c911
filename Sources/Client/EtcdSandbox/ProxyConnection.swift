import Glibc

/// One proxied connection: the client's socket, the server's socket, and a buffer for each direction.
struct ProxyConnection {
    private enum Phase {
        case open
        /// Both sides have received FIN. Discard what still arrives, because closing a socket with unread bytes resets
        /// the connection.
        case finishing(until: ContinuousClock.Instant, ended: Set<Socket>)
        case closed
    }

    private let client: Socket
    private let server: Socket
    private var pipes: [ProxySide: ProxyPipe] = [.toServer: ProxyPipe(), .toClient: ProxyPipe()]
    private var phase = Phase.open

    init(client: Socket, server: Socket) {
        self.client = client
        self.server = server
        client.sendAtOnce()
        server.sendAtOnce()
    }

    var isClosed: Bool { if case .closed = phase { true } else { false } }

    /// The events for `poll`: the client's, then the server's.
    func interest(_ state: ProxyControl.State, now: ContinuousClock.Instant) -> [pollfd] {
        [
            watch(client, reads: .toServer, writes: .toClient, state, now),
            watch(server, reads: .toClient, writes: .toServer, state, now),
        ]
    }

    /// The next time when something must be done without an event from the sockets.
    func nextTime(_ state: ProxyControl.State) -> ContinuousClock.Instant? {
        if case .finishing(let until, _) = phase { return until }
        return ProxySide.allCases.compactMap { pipes[$0]?.nextDue(flow($0, state)) }.min()
    }

    /// Reads from and writes to the sockets that are ready.
    mutating func step(
        _ events: [Int16], _ state: ProxyControl.State, _ control: ProxyControl, now: ContinuousClock.Instant
    ) {
        if case .finishing(let until, let ended) = phase { return drain(events, until, ended, now) }
        let readable = Int16(POLLIN) | Int16(POLLHUP) | Int16(POLLERR)
        if events[0] & readable != 0 { read(.toServer, state, control, now) }
        if events[1] & readable != 0 { read(.toClient, state, control, now) }
        for side in ProxySide.allCases { write(side, state, control, now) }
        if ProxySide.allCases.allSatisfy({ pipes[$0]?.endPassedOn ?? true }) { close(.finish) }
    }

    /// Closes the connection on both sides.
    mutating func cut(_ how: ProxyCut, now: ContinuousClock.Instant) {
        guard case .open = phase else { return }
        switch how {
        case .reset: close(.reset)
        case .finish:
            shutdown(client.descriptor, Int32(SHUT_WR))
            shutdown(server.descriptor, Int32(SHUT_WR))
            phase = .finishing(until: now + .seconds(2), ended: [])
        }
    }

    private func flow(_ side: ProxySide, _ state: ProxyControl.State) -> ProxyFlow {
        side == .toServer ? state.faults.toServer : state.faults.toClient
    }

    private func watch(
        _ socket: Socket, reads: ProxySide, writes: ProxySide, _ state: ProxyControl.State,
        _ now: ContinuousClock.Instant
    ) -> pollfd {
        var wanted = 0
        if case .finishing(_, let ended) = phase, !ended.contains(socket) { wanted = Int(POLLIN) }
        if case .open = phase {
            if pipes[reads]?.wantsInput(flow(reads, state)) == true { wanted |= Int(POLLIN) }
            if let due = pipes[writes]?.nextDue(flow(writes, state)), due <= now { wanted |= Int(POLLOUT) }
        }
        // Exclude sockets without requested events, because `poll` would report a hang-up again and again.
        return pollfd(fd: wanted == 0 ? -1 : socket.descriptor, events: Int16(wanted), revents: 0)
    }

    private mutating func read(
        _ side: ProxySide, _ state: ProxyControl.State, _ control: ProxyControl, _ now: ContinuousClock.Instant
    ) {
        guard case .open = phase, pipes[side]?.wantsInput(flow(side, state)) == true else { return }
        var buffer = [UInt8](repeating: 0, count: 65_536)
        let source = side == .toServer ? client : server
        let count = recv(source.descriptor, &buffer, buffer.count, 0)
        if count > 0 {
            let flow = flow(side, state)
            pipes[side]?.take(buffer[..<count], flow, now: now)
            if flow.mode == .drop { control.count { $0.bytesDropped += count } }
        } else if count == 0 {
            pipes[side]?.sourceEnded = true
        } else if errno != EAGAIN, errno != EINTR {
            close(.reset)
        }
    }

    private mutating func write(
        _ side: ProxySide, _ state: ProxyControl.State, _ control: ProxyControl, _ now: ContinuousClock.Instant
    ) {
        guard case .open = phase, var pipe = pipes[side] else { return }
        let flow = flow(side, state)
        let armed = state.armed[side]
        guard let piece = pipe.piece(flow, armed, now: now) else {
            if let armed, control.claim(side, armed.serial) {
                control.count { $0.cuts += 1 }
                cut(armed.how, now: now)
            }
            return
        }
        let sink = side == .toServer ? server : client
        if !piece.isEmpty { pipe.sent(pass(piece, to: sink, side, control), flow, now: now) }
        if pipe.isFinished(flow), !pipe.endPassedOn {
            pipe.endPassedOn = true
            shutdown(sink.descriptor, Int32(SHUT_WR))
        }
        pipes[side] = pipe
    }

    /// Sends bytes; returns how many the system accepted.
    private mutating func pass(
        _ piece: ArraySlice<UInt8>, to sink: Socket, _ side: ProxySide, _ control: ProxyControl
    ) -> Int {
        let count = piece.withUnsafeBytes { send(sink.descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
        guard count > 0 else {
            if errno != EAGAIN, errno != EINTR { close(.reset) }
            return 0
        }
        control.count { if side == .toServer { $0.bytesToServer += count } else { $0.bytesToClient += count } }
        return count
    }

    /// Discards what arrives after a FIN, until both sides have ended or the time is up.
    private mutating func drain(
        _ events: [Int16], _ until: ContinuousClock.Instant, _ ended: Set<Socket>, _ now: ContinuousClock.Instant
    ) {
        var ended = ended
        var buffer = [UInt8](repeating: 0, count: 65_536)
        for (socket, event) in zip([client, server], events) where event != 0 {
            let count = recv(socket.descriptor, &buffer, buffer.count, 0)
            if count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR) { ended.insert(socket) }
        }
        phase = .finishing(until: until, ended: ended)
        if ended.count == 2 || now >= until { close(.finish) }
    }

    private mutating func close(_ how: ProxyCut) {
        guard !isClosed else { return }
        phase = .closed
        if how == .reset {
            client.reset()
            server.reset()
        } else {
            client.close()
            server.close()
        }
    }
}

/// One direction of a proxied connection: a queue of delayed bytes, without sockets or a clock.
struct ProxyPipe: Sendable {
    private struct Chunk {
        var due: ContinuousClock.Instant
        var bytes: ArraySlice<UInt8>
    }

    /// How many bytes may be queued before reading stops.
    static let capacity = 1 << 20

    private var chunks: [Chunk] = []
    private var waiting = 0
    private var nextSend: ContinuousClock.Instant?
    private var cutSerial: UInt64 = 0
    private var cutBase = 0
    /// The number of forwarded bytes.
    private(set) var forwarded = 0
    /// Whether the source has ended.
    var sourceEnded = false
    /// Whether that end was forwarded.
    var endPassedOn = false

    /// Whether the source should be read now.
    func wantsInput(_ flow: ProxyFlow) -> Bool {
        switch flow.mode {
        case .forward: !sourceEnded && waiting < Self.capacity
        case .drop: !sourceEnded
        case .hold: false
        }
    }

    /// Adds bytes that were read.
    mutating func take(_ bytes: ArraySlice<UInt8>, _ flow: ProxyFlow, now: ContinuousClock.Instant) {
        guard flow.mode != .drop, !bytes.isEmpty else { return }
        chunks.append(Chunk(due: now + flow.delay, bytes: bytes))
        waiting += bytes.count
    }

    /// When the next bytes may be forwarded; nil if there are none, or if none may be.
    func nextDue(_ flow: ProxyFlow) -> ContinuousClock.Instant? {
        guard flow.mode == .forward, let first = chunks.first else { return nil }
        return max(first.due, nextSend ?? first.due)
    }

    /// Whether everything was forwarded and the source has ended.
    func isFinished(_ flow: ProxyFlow) -> Bool { sourceEnded && chunks.isEmpty && flow.mode == .forward }

    /// The bytes to forward now, up to the position of a cut; nil if the cut must happen now.
    mutating func piece(
        _ flow: ProxyFlow, _ cut: ArmedCut?, now: ContinuousClock.Instant
    ) -> ArraySlice<UInt8>? {
        arm(cut)
        guard let due = nextDue(flow), due <= now, let first = chunks.first else { return [] }
        var limit = min(first.bytes.count, max(1, flow.sliceBytes ?? .max))
        if let rate = flow.bytesPerSecond { limit = min(limit, max(1, rate / 50)) }
        if let cut, cut.remaining != 0 {
            let left = cut.after - (forwarded - cutBase)
            if left <= 0 { return nil }
            limit = min(limit, left)
        }
        return first.bytes.prefix(limit)
    }

    /// Removes the first `count` queued bytes, which were forwarded.
    mutating func sent(_ count: Int, _ flow: ProxyFlow, now: ContinuousClock.Instant) {
        guard count > 0, !chunks.isEmpty else { return }
        chunks[0].bytes = chunks[0].bytes.dropFirst(count)
        if chunks[0].bytes.isEmpty { chunks.removeFirst() }
        waiting -= count
        forwarded += count
        guard let rate = flow.bytesPerSecond, rate > 0 else {
            nextSend = nil
            return
        }
        nextSend = max(now, nextSend ?? now) + .seconds(Double(count) / Double(rate))
    }

    /// A cut counts from the moment at which it was requested; for a new connection from its start.
    private mutating func arm(_ cut: ArmedCut?) {
        guard let cut, cut.serial != cutSerial else { return }
        cutSerial = cut.serial
        cutBase = forwarded
    }
}
