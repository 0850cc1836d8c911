package import EtcdClient
import Glibc
import Synchronization

/// Repeats the work of a cache, a registration or a leader, until its task is cancelled or a graceful shutdown begins.
package final class ServiceLoop: Sendable {
    package typealias Report = @Sendable (any Error) -> Void

    private let client: EtcdClient
    private let report: Report
    private let hasAccess = Atomic(false)
    /// The lease of the latest session, until it is known to be gone.
    private let lease = Mutex<Int64?>(nil)

    private static let firstPause = Duration.milliseconds(100)
    private static let longestPause = Duration.seconds(5)

    package init(_ client: EtcdClient, report: @escaping Report) {
        self.client = client
        self.report = report
    }

    /// The report for programs that have chosen none: a line on standard error.
    package static func defaultReport(of subject: String) -> Report { { writeToStandardError("\(subject): \($0)") } }

    /// Notes that etcd has accepted the credentials. A later denial no longer ends the loop.
    package func noteAccess() { hasAccess.store(true, ordering: .relaxed) }

    /// Runs `attempt` again and again, and reports its errors.
    ///
    /// - Throws: `clientClosed`, or a denial before ``noteAccess()``.
    package func run(_ attempt: @escaping @Sendable () async throws -> Void) async throws {
        try await client.cancellingAtShutdown {
            do { try await self.repeating(attempt) } catch {
                await self.leave()
                throw error
            }
            await self.leave()
        }
    }

    /// Runs `body` with a new session, and cancels it when that is lost.
    ///
    /// The loop revokes the lease, because it outlives the session. After an outage, etcd can still have the lease of a
    /// lost session, whose keys would block the next one, or remain after the shutdown.
    package func withSession(
        ttl: Duration, _ body: @escaping @Sendable (EtcdSession) async throws -> Void
    ) async throws {
        try await revokeLease()
        do {
            try await client.withSession(ttl: ttl) { session in
                lease.withLock { $0 = session.lease }
                defer { session.orphan() }
                try await session.whileAlive { try await body(session) }
            }
        } catch {
            try? await revokeLease()
            throw error
        }
        try await revokeLease()
    }

    private func repeating(_ attempt: () async throws -> Void) async throws {
        var pause = Self.firstPause
        while !Task.isCancelled {
            let start = ContinuousClock.now
            do { try await attempt() } catch {
                if Task.isCancelled { return }
                if client.isClosed || isRefusedStart(error) { throw error }
                report(error)
            }
            if start.duration(to: .now) > Self.longestPause { pause = Self.firstPause }
            // Many programs lose their leases at the same time.
            try? await Task.sleep(for: pause * Double.random(in: 0.5...1))
            pause = min(pause * 2, Self.longestPause)
        }
    }

    /// A program with wrong credentials should not start. One that runs should survive their rotation.
    private func isRefusedStart(_ error: any Error) -> Bool {
        guard let error = error as? EtcdError, !hasAccess.load(ordering: .relaxed) else { return false }
        return [.authFailed, .permissionDenied, .userEmpty, .userNotFound].contains(error.code)
    }

    private func revokeLease() async throws(EtcdError) {
        guard let id = lease.withLock({ $0 }), !Task.isCancelled else { return }
        do throws(EtcdError) { try await client.leaseRevoke(id, options: .leaving) } catch {
            // A lease that may not be revoked expires by itself.
            guard error.code == .leaseNotFound || error.code == .permissionDenied else { throw error }
        }
        lease.withLock { $0 = nil }
    }

    private func leave() async {
        if let id = lease.withLock({ $0.take() }) { await client.revokeOnLeaving(id) }
    }
}

extension EtcdClient {
    /// Returns when a key does not exist.
    package func waitUntilAbsent(_ key: [UInt8]) async throws {
        try await following(.key(key)) { watch in
            while try await watch.next().events.last?.kind == .put {}
        }
    }
}

func writeToStandardError(_ text: String) {
    let line = Array("\(text)\n".utf8)
    _ = write(STDERR_FILENO, line, line.count)
}
