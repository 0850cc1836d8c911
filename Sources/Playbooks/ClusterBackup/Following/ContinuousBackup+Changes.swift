import BackupStorage
import ClusterReading
package import EtcdClient
import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// The steps from the cluster to the folder of this host.
extension ContinuousBackup {
    /// Decides which history the cluster belongs to, and where its watch starts.
    package func connect() async throws(EtcdError) -> ChangeRecorder {
        let (side, reasonOfSide) = try await chooseSide()
        let look = try await cluster.look(countingKeys: false)
        guard side?.members.contains(String(look.member, radix: 16)) != false else { throw .noMemberOfSide }
        let contradiction = folder.state?.contradiction(in: look)
        let reason = reasonOfSide ?? contradiction.map { "\($0), as after a restore; a new history begins" }
        if folder.state != nil, let reason { report(reason, true) }
        let state =
            if let state = folder.state, reason == nil { state } else { await begin(after: look, on: side) }
        if state.side != side { await changeState { $0?.side = side } }
        let skipsLast = board.value.skipsLast
        board.change {
            $0.skipsLast = false
            $0.status.clusterRevision = look.revision
        }
        board.change { [now = settings.now()] in $0.delay.connected = now }
        return ChangeRecorder(state, after: look, repeatsLast: !skipsLast, now: settings.now())
    }

    /// Takes what the watch has sent.
    package func take(_ update: WatchUpdate, _ recorder: inout ChangeRecorder) async throws(EtcdError) {
        guard !update.events.isEmpty else { return }
        if recorder.watched != update.header.memberID {
            recorder.watched = update.header.memberID
            recorder.senders = []
        }
        try await admit(recorder.watched, &recorder)
        if recorder.mustBeStored(before: settings.now()) { await store(&recorder) }
        let wasConfirmed = recorder.isConfirmed
        try recorder.take(update, at: settings.now())
        if !wasConfirmed { board.change { $0.isConfirmed = true } }
    }

    /// Asks the cluster how far it is. The answers date the changes, and show a watch that is silent.
    ///
    /// - Parameter stores: whether the interval has passed.
    package func tick(_ recorder: inout ChangeRecorder, isStoring: Bool) async throws(EtcdError) {
        let asked = settings.now()
        if recorder.mustBeStored(before: asked) { await store(&recorder) }
        let counts = (isStoring || recorder.segment.counts.isEmpty) && recorder.isCountDue(at: asked)
        let look = try? await cluster.look(countingKeys: counts)
        if counts { recorder.noteCount(from: asked, to: settings.now()) }
        // A client that is tied to one member cannot leave it by itself.
        if look == nil, board.value.oneSide != nil, !Task.isCancelled { throw .silentMember }
        if let look {
            try await admit(look.member, &recorder)
            try recorder.take(look, asked: asked, answered: settings.now())
            board.change { [isConfirmed = recorder.isConfirmed] in
                $0.isConfirmed = isConfirmed
                $0.status.clusterRevision = look.revision
            }
            await learnLeases(&recorder)
        }
        guard isStoring else { return }
        if recorder.isWorthStoring(at: settings.now()) { await store(&recorder) } else { announce(recorder) }
        if look != nil { reportDelay() }
    }

    private func reportDelay() {
        switch board.change({ $0.delay.news(at: settings.now(), interval: settings.interval) }) {
        case .behind(let delay):
            report(
                """
                \(store) is behind: the changes of the last \(delay.components.seconds) seconds have not been uploaded \
                yet, and would be lost if both this host and the cluster were lost; check the members' health, and the \
                connection to the destination
                """,
                true)
        case .caughtUp: report("\(store) has caught up", false)
        case nil: break
        }
    }

    /// Stores what has arrived before a watch ended, and draws the conclusion.
    ///
    /// - Throws: the error, if it means only that the cluster cannot be followed at the moment.
    package func end(_ recorder: inout ChangeRecorder, after cause: any Error) async throws {
        board.change { $0.isConfirmed = false }
        let error = cause as? EtcdError
        if error?.code != .otherCluster {
            // When the service is stopped, this task is cancelled.
            recorder = await Task { [recorder] in
                var recorder = recorder
                await learnLeases(&recorder)
                return recorder
            }.value
        }
        await store(&recorder)
        guard board.value.pendingComparison == nil else { return }
        guard let error, let state = folder.state, [.compacted, .otherCluster].contains(error.code) else { throw cause }
        // A member of another side looks like a restored cluster.
        if await mustReconnect() { return }
        let look = try await cluster.look(countingKeys: false)
        // The next watch begins a history then.
        guard state.contradiction(in: look) == nil else { return }
        if error.code == .otherCluster {
            report(
                "\(error.message.replacing(", as after a restore", with: "")), as after a restore; a new history begins",
                true)
            await begin(after: look, on: state.side)
        } else if let oldest = (error.underlying as? WatchCompaction)?.compactRevision, oldest <= state.revision {
            board.change { $0.skipsLast = true }
        } else {
            await noteLoss(from: state.revision + 1, to: look.revision, error.message)
        }
    }

    /// Revisions are missing. What follows is stored, and a new snapshot makes it usable.
    private func noteLoss(from first: Int64, to last: Int64, _ reason: String) async {
        board.change {
            $0.status.gaps = $0.status.gaps + 1
            $0.complete = nil
        }
        report("revisions \(first) to \(last) are lost: \(reason); a new snapshot follows", true)
        await changeState { state in
            state?.revision = last
            state?.digest = nil
            state?.loseBase()
        }
    }

    @discardableResult
    private func begin(after look: ClusterLook, on side: FollowedSide?) async -> ContinuousBackupState {
        var state = ContinuousBackupState(
            beginningAfter: look, host: settings.host, now: settings.now(), before: folder.state)
        state.side = side
        board.change {
            $0.complete = nil
            $0.status.revision = look.revision
        }
        await changeState { [state] in $0 = state }
        report("history \(state.history) begins after revision \(look.revision)", false)
        return state
    }

    /// Asks how long new leases last. Those without an answer are asked for again.
    private func learnLeases(_ recorder: inout ChangeRecorder) async {
        let answers = await concurrently(Array(recorder.newLeases)) { lease -> (Int64, Int64?)? in
            do throws(EtcdError) { return (lease, try await cluster.duration(ofLease: lease)) } catch { return nil }
        }
        for case let (lease, seconds)? in answers { recorder.learn(lease: lease, seconds: seconds) }
    }

    /// Stores the open file on this host, and begins the next one.
    private func store(_ recorder: inout ChangeRecorder) async {
        guard let history = folder.state?.history, recorder.hasNews else { return }
        let segment = recorder.segment
        let digest = recorder.digest
        await waitForRoom()
        let isStored = await insisting { () async throws(BackupProblem) in
            try await folder.store(segment, in: history, as: settings.encoding)
        }
        guard isStored else { return }
        await changeState { state in
            state?.revision = segment.last
            state?.digest = digest
            state?.logged += Int64(segment.size)
        }
        recorder.next(at: settings.now())
        announce(recorder)
    }

    private func announce(_ recorder: ChangeRecorder) {
        if let complete = recorder.complete, recorder.segment.count == 0 { board.change { $0.complete = complete } }
        board.ring()
    }

    /// The server keeps the changes in the meantime, as long as it does not compact them.
    private func waitForRoom() async {
        guard status.waiting > settings.limit else { return }
        report(
            """
            \(HumanValue.size(settings.limit)) are waiting to be uploaded to \(store); no more changes are read until \
            the upload succeeds
            """, true)
        while status.waiting > settings.limit, !Task.isCancelled { try? await Task.sleep(for: .seconds(1)) }
    }

    func changeState(_ change: @Sendable (inout ContinuousBackupState?) -> Void) async {
        var isChanged = false
        await insisting { () async throws(BackupProblem) in
            defer { isChanged = true }
            try await folder.change { [isChanged] in if !isChanged { change(&$0) } }
        }
    }

    /// Repeats what writes to the folder of this host until it succeeds; false if the `follow` process is stopped before.
    @discardableResult
    private func insisting(_ work: () async throws(BackupProblem) -> Void) async -> Bool {
        var trouble = Trouble()
        while true {
            do throws(BackupProblem) {
                try await work()
                return true
            } catch {
                if trouble.isNew(error.message) {
                    report("changes cannot be stored on this host: \(error.message)", true)
                }
                if Task.isCancelled { return false }
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }
}
