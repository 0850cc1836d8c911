import ClusterObservation
import EtcdClient
import PlaybookLanguage
import PlaybookRecord
import Synchronization

extension Runner {
    /// Acquires the lock if the plan changes the cluster. Otherwise the run acquires it only before an unexpected
    /// change.
    ///
    /// A run that starts with backups starts even without the lock, and tries again before its first change.
    ///
    /// - Returns: why the run must not start; nil if it may.
    mutating func takeLock() async -> StepFailure? {
        guard let options = setting.lock, let client = setting.client else { return nil }
        guard !leavesWork else { return nil }
        let lock = lock(client, options)
        guard mayChangeCluster else {
            self.lock = lock
            return nil
        }
        do throws(StepFailure) {
            // The cluster may have changed during the wait, so the plan may be outdated.
            if try await lock.take(within: options.timeout, less: plan.waitedForLock) { forgetPlanned() }
            self.lock = lock
            return nil
        } catch {
            _ = await lock.release()
            if error.kind == .denied, onlyInstructs || setting.playbook.lock.ifDenied.value == .warn {
                setting.warnings.append("other runs are not locked out: \(error.message)")
                return nil
            }
            if error.kind == .locked, mayLeaveWork {
                leaveWork(because: error.message)
                return nil
            }
            guard plan.beginsWithFiles, [.locked, .unreachable, .timedOut].contains(error.kind) else { return error }
            self.lock = self.lock(client, options)
            return nil
        }
    }

    /// Leaves the work to another run that holds the lock, if the playbook says so.
    ///
    /// This is decided before the plan counts: while that run defragments a member, the plan finds an unhealthy cluster.
    mutating func leaveWorkIfLocked() async {
        guard mayLeaveWork, setting.lock?.timeout == nil, let client = setting.client else { return }
        let key = LockKey(setting.playbook.lock.key, client)
        guard let held = try? await key.look() else { return }
        leaveWork(because: StepFailure.locked(.key(key.name, held), waited: nil).message)
    }

    /// Whether the operator makes all changes, so that a user who may only read can lead through them.
    private var onlyInstructs: Bool {
        setting.playbook.allSteps.allSatisfy { step in
            guard step.group == nil, let action = setting.catalog.action(named: step.action) else { return true }
            return !action.changesCluster || action.has(.waitsForOthers)
        }
            && plan.steps.flatMap(\.record.effects).allSatisfy { effect in
                guard case .restart(_, let command, _) = effect.change else { return effect.kind == .file }
                return command.isEmpty
            }
    }

    /// Not if each host reaches only its own member: the other run cannot do the work of this one then.
    private var mayLeaveWork: Bool {
        setting.isLocked && setting.history == nil && setting.playbook.lock.ifHeld.value == .succeed
            && plan.view.map { $0.members.contains(where: $0.isConfinedToItsHost) } != true
    }

    /// Skips every step after the backups with which the run begins.
    private mutating func leaveWork(because reason: String) {
        leavesWork = true
        plannedEnd = nil
        let lastBackup = plan.firstFiles.last?.step.number ?? 0
        for step in setting.playbook.allSteps where step.number > lastBackup && setting.leftOut[step.number] == nil {
            setting.leftOut[step.number] = reason
        }
    }

    private func lock(_ client: EtcdClient, _ options: RunLockOptions) -> RunLock {
        let holder = LockHolder(
            run: setting.runID, playbook: setting.redact(setting.identity.name), person: setting.origin.person,
            step: firstStep)
        let cluster = plan.view.map { String($0.id, radix: 16) } ?? "cluster"
        let lock = RunLock(
            client, setting.playbook.lock, holder, setting.log,
            localPath: options.folder.map { "\($0)/\(cluster).lock" },
            resumes: setting.history != nil, timeout: options.timeout)
        if setting.replacesCluster { lock.state.withLock { $0.isOnlyLocal = true } }
        // Under an alarm, another run may hold a lock file instead of the key.
        if setting.onlyKey != nil, plan.view?.alarms.isEmpty == true { lock.state.withLock { $0.onlyCompares = true } }
        if setting.isFromCommandLine { lock.state.withLock { $0.lastStep = setting.playbook.allSteps.last?.number } }
        options.current?.set(lock)
        if let view = plan.view { lock.updateEndpoints(from: view) }
        return lock
    }

    /// A resumed run has no plan of its changes, so any step counts that can change something and that the inputs do
    /// not rule out.
    private var mayChangeCluster: Bool {
        guard setting.history != nil else { return plan.hasChanges }
        let inputs = RunScope(setting.scope, run: setting.runID, started: setting.started)
        return setting.playbook.allSteps.contains { step in
            step.group == nil && setting.leftOut[step.number] == nil
                && step.when?.evaluate(in: inputs.names(of: step)) != .value(.bool(false))
                && setting.catalog.action(named: step.action)?.changesCluster ?? true
        }
    }

    private var firstStep: String? {
        setting.playbook.allSteps.first { setting.leftOut[$0.number] == nil }.map(words)
    }

    /// A step as the lock names it.
    func words(_ step: PlaybookStep) -> String { "\(step.number), \"\(setting.redact(step.title))\"" }
}

extension StepContext {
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
        guard let lock, effects.contains(where: \.isOfCluster) else { return client }
        if let loss = lock.loss { throw loss }
        // A step that runs as another user may have no permission to read the lock's key.
        if effects.allSatisfy(\.isOfKeys), overview == nil || overview === client, let fence = lock.fence {
            return client.fenced(by: fence, of: clusterID ?? 0)
        }
        try await lock.expectHeld(in: clusterID)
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
        if let lock, lock.state.withLock(\.lastStep) == step { _ = await lock.release() }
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

extension Plan {
    /// The warning that the run lock cannot be stored in the cluster.
    var lockWarnings: [String] {
        guard hasChanges, let view, view.hasAlarm(.noSpace) || view.hasAlarm(.corrupt) else { return [] }
        return [LocalLock.plannedWarning]
    }
}

extension RunRecord {
    /// Adds the warnings of the end of a run. What has happened to the lock replaces what the plan expected.
    mutating func add(closing added: [String]) {
        if added.contains(LocalLock.warning) { warnings.removeAll { $0 == LocalLock.plannedWarning } }
        warnings += added
    }
}
