import ClusterReading
import EtcdClient
import PlaybookRecord
import Synchronization

/// How each change of a step uses the run lock.
extension ChangeExecutor {
    var lock: RunLock? { context.execution?.lock }

    /// Acquires the lock if the plan had no changes but this step has one.
    ///
    /// - Throws: `conflict` if another run held the lock, because the observation may be outdated.
    func takeLockLate(for effects: [Effect]) async throws(StepFailure) {
        guard let lock, effects.contains(where: \.isOfCluster), try await lock.takeLate() else { return }
        throw StepFailure(.conflict, "another run held the lock, and may have changed the cluster")
    }

    /// The client to make changes with. Its key writes compare that the lock is still held. Before any other change the
    /// lock is read again, because only transactions can compare it.
    func locked(_ effects: [Effect]) async throws(StepFailure) -> EtcdClient {
        let client = context.client
        guard let lock, effects.contains(where: \.isOfCluster) else { return client }
        if let loss = lock.loss { throw loss }
        // A step that runs as another user may have no permission to read the lock's key.
        if effects.allSatisfy(\.isOfKeys), context.overview == nil || context.overview === client,
            let fence = lock.fence
        {
            return client.fenced(by: fence, of: context.clusterID ?? 0)
        }
        try await lock.expectHeld(in: context.clusterID)
        return client
    }

    /// Makes a call, while the lock is renewed through members that the call does not block.
    func keepingLock<Answer>(
        during effects: [Effect], _ call: () async throws -> Answer
    ) async throws -> Answer {
        guard let lock else { return try await call() }
        return try await lock.keepAway(from: effects, while: call)
    }

    /// For a call after which the run may have no permission to release its lock, which would then block the next
    /// command until it expires. The lock stays if other steps can follow.
    package func releaseLockBeforeLastCall() async {
        if let lock, lock.state.withLock(\.lastStep) == context.step { _ = await lock.release() }
    }

    /// Replaces the failure of a call if the cause is the lost lock.
    func lockLost(_ failure: StepFailure) -> StepFailure {
        guard failure.code == .fenced, let lock else { return failure }
        guard !lock.state.withLock(\.onlyCompares) else {
            lock.state.withLock { $0.isTaken = false }
            return StepFailure(.conflict, "another run has taken the lock")
        }
        return lock.lose("another client acquired or removed the lock")
    }
}

extension Effect {
    fileprivate var isOfCluster: Bool { if case .file = change { false } else { true } }

    fileprivate var isOfKeys: Bool { change.facts.rights == .keys }

    /// Whether the cluster may accept leases again after this effect.
    var disarms: Bool { if case .alarm = change { true } else { false } }
}
