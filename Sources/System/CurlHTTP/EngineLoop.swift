import CLibCurl
import Glibc
import HTTPCommon

/// The state of the engine's thread, which only that thread uses.
final class EngineLoop {
    let configuration: HTTPClientConfiguration
    private let engine: Engine
    private let multi: MultiHandle
    private var active: [ObjectIdentifier: Exchange] = [:]
    private var watch: LivenessWatch
    private(set) var tlsFiles: TLSFiles
    /// The Unix sockets whose servers' certificates are for the name of the file.
    private var socketsNamedByFile: Set<HTTPOrigin> = []
    /// The time at the start of this round.
    private(set) var now = ContinuousClock.now
    /// Whether a transfer has started or received something since libcurl last ran.
    private var hasNews = false

    init(_ engine: Engine) {
        self.engine = engine
        configuration = engine.configuration
        multi = engine.multi
        watch = LivenessWatch(engine.configuration.liveness)
        tlsFiles = TLSFiles(engine.configuration.tls)
    }

    /// Runs until the engine closes.
    func run() {
        while true {
            let (commands, isClosing) = engine.takeCommands()
            now = .now
            for command in commands { obey(command) }
            if isClosing { return endEverything() }
            let mustGoOn = perform()
            while let (exchange, result) = multi.nextDone() { settle(exchange, result) }
            keepTime()
            if active.isEmpty || !mustGoOn, engine.mayFallAsleep() { multi.poll(milliseconds: longestSleep()) }
        }
    }

    /// Lets libcurl work; returns true if it must run again before the engine may sleep.
    ///
    /// libcurl marks a transfer when a response, or its end, is in memory, and gives it a timer that is due
    /// immediately. Up to 7.88 that timer can be lost: at the end of a round libcurl deletes the due timers, including
    /// one that was set in the same round if another transfer started then, or if an older timer of the same transfer
    /// was a millisecond late. The response would stay unread until something else happens. A round without any events
    /// loses nothing and checks every mark.
    private func perform() -> Bool {
        multi.perform()
        defer { hasNews = false }
        return hasNews
    }

    /// The server has sent something, or taken a part of the request.
    func hear(_ exchange: Exchange) {
        exchange.lastHeard = now
        hasNews = true
    }

    private func obey(_ command: Engine.Command) {
        switch command {
        case .start(let exchange): start(exchange)
        case .cancel(let exchange): if exchange.handle != nil { end(exchange, .cancelled(exchange.sent)) }
        case .resumeReceiving(let exchange): exchange.handle?.resumeReceiving()
        case .probed(let origin, let answered): probed(origin, answered)
        }
    }

    private func endEverything() {
        for exchange in active.values { end(exchange, .closed(exchange.sent)) }
    }

    private func start(_ exchange: Exchange) {
        if let deadline = exchange.request.deadline, deadline <= now { return exchange.end(.deadline(.nothing)) }
        exchange.lastHeard = now
        let origin = exchange.request.origin
        if origin.usesTLS { _ = tlsFiles.look(now: now) }
        let handle: EasyHandle
        do throws(HTTPError) {
            handle = try EasyHandle(exchange, self, certificateName: certificateName(of: origin))
            guard multi.add(handle) else { throw .noMemory }
        } catch {
            return exchange.end(error)
        }
        hasNews = true
        exchange.attempts += 1
        exchange.handle = handle
        active[ObjectIdentifier(exchange)] = exchange
        watch.begin(now)
    }

    /// libcurl has finished a transfer.
    private func settle(_ exchange: Exchange, _ result: CURLcode) {
        guard let handle = exchange.handle else { return }
        if result == CURLE_PEER_FAILED_VERIFICATION, mayHaveOtherName(exchange, handle) { return tryAgain(exchange) }
        let failure = handle.failure(of: result)
        // Files are seldom replaced at the same time. The certificate and key that were used before may fit together.
        if failure?.code == .tlsFile, handle.tlsGeneration != tlsFiles.generation || tlsFiles.revert() {
            return tryAgain(exchange)
        }
        end(exchange, failure)
    }

    /// The exchange has no connection yet, and nothing was sent.
    private func tryAgain(_ exchange: Exchange) {
        retire(exchange)
        start(exchange)
    }

    private func end(_ exchange: Exchange, _ failure: HTTPError?) {
        retire(exchange)
        exchange.end(failure)
    }

    private func retire(_ exchange: Exchange) {
        if let handle = exchange.handle { multi.remove(handle) }
        exchange.handle = nil
        active[ObjectIdentifier(exchange)] = nil
    }
}

/// Certificate verification for Unix sockets.
///
/// A Unix socket has no host name. The certificate of its server may be for `localhost`, or for the name of the socket's
/// file, which is what etcd's Go client expects. libcurl checks one name for each connection.
extension EngineLoop {
    /// The name to check against; nil for the origin's host.
    private func certificateName(of origin: HTTPOrigin) -> String? {
        guard origin.usesTLS else { return nil }
        return configuration.tls.serverName ?? (socketsNamedByFile.contains(origin) ? origin.fileName : nil)
    }

    /// Whether to verify the server's certificate, which was rejected, again with the name of the socket's file.
    private func mayHaveOtherName(_ exchange: Exchange, _ handle: EasyHandle) -> Bool {
        guard configuration.tls.serverName == nil, !exchange.hasHandedOverBody, exchange.attempts < 5 else {
            return false
        }
        let origin = exchange.request.origin
        guard handle.certificateName == nil, origin.fileName != nil else {
            socketsNamedByFile.remove(origin)
            return false
        }
        socketsNamedByFile.insert(origin)
        return true
    }
}

/// Detection of silent servers.
extension EngineLoop {
    private func keepTime() {
        guard let look = watch.nextLook, look <= now else { return }
        let heard = active.values.lazy.filter { !$0.isProbe }.map {
            (origin: $0.request.origin, lastHeard: $0.lastHeard)
        }
        for origin in watch.look(now, at: heard) { probe(origin) }
    }

    /// How long the engine may sleep, in milliseconds.
    private func longestSleep() -> Int32 {
        var next = watch.nextLook
        // At this time at the latest, the engine notices what libcurl has missed.
        if !active.isEmpty { next = min(next ?? now + .seconds(1), now + .seconds(1)) }
        guard let next else { return 60_000 }
        return Int32(min(60_000, max(0, ContinuousClock.now.duration(to: next).wholeMilliseconds)))
    }

    private func probe(_ origin: HTTPOrigin) {
        guard let rule = configuration.liveness else { return }
        let request = HTTPRequest(.get, origin, rule.path, connection: .own, deadline: now + rule.timeout)
        do throws(HTTPError) {
            try engine.pool.engine(for: .own).start(Exchange(request, asker: engine))
        } catch {
            // Without a probe, the state of the server is unknown.
            _ = watch.end(origin)
        }
    }

    /// A probe has ended.
    private func probed(_ origin: HTTPOrigin, _ answered: Bool) {
        guard let began = watch.end(origin), let rule = configuration.liveness else { return }
        for exchange in active.values where exchange.request.origin == origin && !exchange.isProbe {
            if answered {
                exchange.lastHeard = max(exchange.lastHeard, now)
            } else if exchange.lastHeard <= began {
                // Later exchanges must not use this connection.
                exchange.handle?.breakConnection()
                let forwarded = configuration.tls.routes?.failure(origin, .unknown)
                end(exchange, forwarded ?? .silent(origin, after: rule.timeout))
            }
        }
    }
}
