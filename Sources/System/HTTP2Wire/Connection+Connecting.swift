import CLibNGHTTP2
import Glibc
import HTTPCommon
import Synchronization

/// How a connection opens: DNS lookup, TCP, TLS, HTTP/2, then the server's SETTINGS.
extension Connection {
    func connect() {
        guard case .new = stage else { return }
        connectEnd = monotonicTime().after(configuration.connectTimeout.nanoseconds)
        look(at: connectEnd)
        if let path = origin.socketPath {
            guard let address = SocketAddress(path: path) else { return fail(.invalidAddress(origin)) }
            race([address])
        } else if configuration.tls.routes == nil, let addresses = try? SocketAddress.find(origin, isNumeric: true) {
            race(addresses)
        } else {
            due.looksUp = true
        }
    }

    /// Resolves the host name on a separate thread, because `getaddrinfo` blocks.
    func lookUp() {
        let thread = EngineThread { [self] in
            do throws(HTTPError) {
                let target = try configuration.tls.routes?.find(origin, true).get() ?? origin
                submit(.found(.success(try SocketAddress.find(target, isNumeric: false))))
            } catch {
                submit(.found(.failure(error)))
            }
        }
        guard let thread else { return submit(.found(.failure(.noResources(EAGAIN)))) }
        thread.detach()
    }

    func found(_ result: Result<[SocketAddress], HTTPError>) {
        guard case .new = stage else { return }
        switch result {
        case .success(let addresses): race(addresses)
        case .failure(let error): fail(error)
        }
    }

    private func race(_ addresses: [SocketAddress]) {
        stage = .connecting(ConnectionRace(pool.ordered(addresses)))
        goOnConnecting()
    }

    func goOnConnecting() {
        guard case .connecting(var race) = stage else { return }
        let outcome = race.advance(monotonicTime()) { poller.watch($0, for: self, isNew: true, writing: true) }
        stage = .connecting(race)
        switch outcome {
        case .waits: look(at: race.nextStart)
        case .failed(let error): fail(.cannotConnect(origin, error))
        case .connected(let connected):
            file = connected
            address = race.winner
            poller.watch(file, for: self, isNew: false, writing: false)
            if origin.socketPath == nil { setOptions() }
            if context == nil { greet() } else { beginTLS() }
        }
    }

    private func setOptions() {
        var isOn: Int32 = 1
        let size = socklen_t(MemoryLayout<Int32>.size)
        setsockopt(file, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, size)
        setsockopt(file, SOL_SOCKET, SO_KEEPALIVE, &isOn, size)
    }

    private func beginTLS() {
        guard let context else { return }
        stage = .shakingHands
        do throws(HTTPError) {
            tls = try TLSSession(context, origin)
            _ = try tls?.shakeHands()
            pump()
        } catch {
            fail(error)
        }
    }

    /// Starts HTTP/2. No request is sent before the server's SETTINGS arrive.
    func greet() {
        guard let made = newSession() else { return fail(.noMemory) }
        session = made
        stage = .greeting
        pump()
    }

    /// Reads the server's limit of concurrent streams. The first SETTINGS also open the connection for requests.
    func takeSettings() {
        guard let session else { return }
        limit = Int(nghttp2_session_get_remote_settings(session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS))
        guard case .greeting = stage else { return }
        stage = .open
        connectEnd = .max
        openedAt.store(monotonicTime(), ordering: .relaxed)
        _ = configuration.tls.routes?.report(origin, .opened)
    }

    /// Fails the connection and everything that waits for it.
    func fail(_ error: HTTPError) { lose(movesWaiting: false) { _ in error } }
}

extension HTTPError {
    static func noResources(_ error: Int32) -> HTTPError { .resources(systemMessage(error), .nothing) }

    fileprivate static func cannotConnect(_ origin: HTTPOrigin, _ error: Int32) -> HTTPError {
        switch error {
        case EMFILE, ENFILE, ENOBUFS, ENOMEM: .noResources(error)
        default: .unreachable(origin, systemMessage(error))
        }
    }
}

/// The system's message for an `errno`.
func systemMessage(_ error: Int32) -> String { strerror(error).map { String(cString: $0) } ?? "error \(error)" }
