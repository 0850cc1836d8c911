import CLibCurl
import Glibc
import HTTPCommon
import Synchronization

/// A thread that runs one of libcurl's multi handles, with a queue of commands.
final class Engine: Sendable {
    let configuration: HTTPClientConfiguration
    let multi: MultiHandle
    /// The engines of the client, one of which probes silent servers.
    let pool: EnginePool
    private let inbox = Mutex(Inbox())
    private let thread = Mutex<EngineThread?>(nil)

    init(_ use: HTTPConnectionUse, _ configuration: HTTPClientConfiguration, _ pool: EnginePool) throws(HTTPError) {
        multi = try MultiHandle(connectionsPerOrigin: use == .shared ? configuration.connectionsPerOrigin : nil)
        self.configuration = configuration
        self.pool = pool
        let started = EngineThread { [self] in
            unsafe curl_shim_name_thread("http-engine")
            EngineLoop(self).run()
        }
        guard let started else { throw .noThread }
        thread.withLock { $0 = started }
    }

    /// Starts the exchange; it ends with `closed` if the engine has been closed.
    func start(_ exchange: Exchange) { if !submit(.start(exchange)) { exchange.end(.closed) } }

    /// Queues a command; false if the engine has been closed.
    @discardableResult
    func submit(_ command: Command) -> Bool {
        // Nil if it has been closed.
        let wasAsleep: Bool? = inbox.withLock { inbox in
            guard !inbox.isClosing else { return nil }
            inbox.commands.append(command)
            defer { inbox.isAsleep = false }
            return inbox.isAsleep
        }
        // The woken thread takes the lock first.
        if wasAsleep == true { multi.wakeUp() }
        return wasAsleep != nil
    }

    /// Ends every exchange and the thread, and waits for that.
    func close() {
        inbox.withLock { $0.isClosing = true }
        multi.wakeUp()
        thread.withLock { thread in
            thread?.join()
            thread = nil
        }
    }

    /// Takes the queued commands, and whether the engine is closing. Only for the engine's thread.
    func takeCommands() -> (commands: [Command], isClosing: Bool) {
        inbox.withLock { inbox in
            defer {
                inbox.commands = []
                inbox.isAsleep = false
            }
            return (inbox.commands, inbox.isClosing)
        }
    }

    /// Whether the engine's thread may sleep because the queue is empty. From here on a new command wakes it.
    func mayFallAsleep() -> Bool {
        inbox.withLock { inbox in
            guard inbox.commands.isEmpty, !inbox.isClosing else { return false }
            inbox.isAsleep = true
            return true
        }
    }

    /// The commands of other threads.
    enum Command: Sendable {
        case start(Exchange)
        case cancel(Exchange)
        case resumeReceiving(Exchange)
        case probed(HTTPOrigin, answered: Bool)
    }

    private struct Inbox {
        var commands: [Command] = []
        var isAsleep = false
        var isClosing = false
    }
}

/// The engines of a client, each started when first used.
final class EnginePool: Sendable {
    private let configuration: HTTPClientConfiguration
    private let state = Mutex(State())

    init(_ configuration: HTTPClientConfiguration) { self.configuration = configuration }

    func engine(for use: HTTPConnectionUse) throws(HTTPError) -> Engine {
        let found: Result<Engine, HTTPError> = state.withLock { state in
            guard !state.isClosed else { return .failure(.closed) }
            if let engine = state.engines[use] { return .success(engine) }
            do throws(HTTPError) {
                let engine = try Engine(use, configuration, self)
                state.engines[use] = engine
                return .success(engine)
            } catch {
                return .failure(error)
            }
        }
        return try found.get()
    }

    /// Ends every engine and waits for that; later calls fail.
    func close() {
        let engines = state.withLock { state in
            state.isClosed = true
            defer { state.engines = [:] }
            return state.engines
        }
        for engine in engines.values { engine.close() }
    }

    private struct State {
        var engines: [HTTPConnectionUse: Engine] = [:]
        var isClosed = false
    }
}

extension HTTPError {
    static let noMemory = HTTPError(.resources, "libcurl cannot be started: out of memory", sent: .nothing)
    fileprivate static let noThread = HTTPError(
        .resources, "the thread of the HTTP client cannot be started", sent: .nothing)
}
