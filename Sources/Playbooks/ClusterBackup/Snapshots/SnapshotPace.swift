import ClusterReading
import EtcdClient
import Synchronization

/// Watches a snapshot that arrives only as fast as its destination takes it.
///
/// A defragmentation blocks its member until every open snapshot has ended. It can come from any program, so the sign is
/// the member itself: it stops answering. The snapshot then gives way.
final class SnapshotPace: Sendable {
    /// Ends a snapshot that must give way.
    struct Blocked: Error {}

    private let state = Mutex<(waited: Duration, since: ContinuousClock.Instant?)>((.zero, nil))

    /// Calls `write`, and counts its time as that of the destination.
    func waiting(for write: () async throws -> Void) async rethrows {
        state.withLock { $0.since = .now }
        defer { state.withLock { $0 = (Self.total($0), nil) } }
        try await write()
    }

    /// Returns when the task is cancelled.
    ///
    /// - Throws: if the member is silent while the destination holds the snapshot back.
    func watch(_ cluster: DirectReader, _ endpoint: EtcdEndpoint) async throws(Blocked) {
        while !Task.isCancelled {
            guard await isHeldBack(during: { try? await Task.sleep(for: .seconds(1)) }) else { continue }
            var isSilent = false
            let isHeld = await isHeldBack { isSilent = await cluster.isSilent(endpoint, for: .seconds(3)) }
            if isSilent, isHeld, !Task.isCancelled { throw Blocked() }
        }
    }

    private func isHeldBack(during work: () async -> Void) async -> Bool {
        let start = ContinuousClock.now
        let before = state.withLock { Self.total($0) }
        await work()
        return (state.withLock { Self.total($0) } - before) * 2 > .now - start
    }

    private static func total(_ state: (waited: Duration, since: ContinuousClock.Instant?)) -> Duration {
        state.waited + (state.since.map { .now - $0 } ?? .zero)
    }
}
