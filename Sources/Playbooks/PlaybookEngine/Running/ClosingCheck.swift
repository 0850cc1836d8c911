import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// Finds what `health` would report after maintenance, because each step tells the truth only about itself.
struct ClosingCheck {
    private let observer: ClusterObserver
    private let start: ClusterView
    /// Nil if the run has changed members or storage since its last observation.
    private let last: ClusterView?
    private let advice: Remedy?

    /// Nil unless the run has worked on members or their storage, or has succeeded because it found no such work.
    init?(after record: RunRecord, from start: ClusterView?, _ configuration: RunConfiguration) {
        guard let client = configuration.client, let start, !Task.isCancelled else { return nil }
        let hasChanged = record.steps.lazy.flatMap(\.effects).contains {
            $0.outcome == .done && $0.change.isMaintenance
        }
        let hadNoWork = record.steps.contains { step in
            guard step.status == .succeeded, let action = configuration.catalog.action(named: step.action) else {
                return false
            }
            return action.has(.maintains)
        }
        guard hasChanged || hadNoWork && record.verdict == .done else { return nil }
        observer = ClusterObserver(client)
        self.start = start
        last = configuration.log.lastView
        advice = configuration.log.closingAdvice
    }

    /// Nil if the cluster is healthy.
    func problem() async -> FailureRecord? {
        do throws(StepFailure) {
            var view = if let last { last } else { try await observer.observe() }
            // Only its peers can tell whether a silent member works.
            if judged(view).members.contains(where: { $0.isStarted && !$0.isReachable && $0.peerReport == nil }) {
                view = try await observer.observe(peers: true)
            }
            if view.hasAlarm(.noSpace), !view.knowsQuotas {
                view = try await observer.observe(quotas: true, peers: true)
            }
            // The removal of a leader is followed by an election.
            let end = ContinuousClock.now + .seconds(15)
            while isElecting(view), ContinuousClock.now < end {
                try? await Task.sleep(for: .milliseconds(200))
                view = try await observer.observe(peers: true)
            }
            return HealthRecord(judged(view)).problem(
                advising: advice ?? adviceOnNewVoter(in: view) ?? adviceOnRoom(in: view))
        } catch {
            guard error.kind != .cancelled else { return nil }
            let message = "the health of the cluster after the run is unknown: \(error.message)"
            return FailureRecord(StepFailure(.unknown, message, help: "check the cluster").then("health"))
        }
    }

    /// `health` would offer to remove a voter that has not started, and so undo the run that has just added it.
    private func adviceOnNewVoter(in view: ClusterView) -> Remedy? {
        guard view.voters.contains(where: { !$0.isStarted && start.member($0.id) == nil }) else { return nil }
        return Remedy(help: "start the new member now: it already counts towards the quorum")
    }

    /// `health` would offer to block each member again, although the run has made enough room.
    private func adviceOnRoom(in view: ClusterView) -> Remedy? {
        let hasRoom = view.members.allSatisfy { $0.isHealthy && $0.quotaShare ?? 1 < 0.8 }
        guard hasRoom, !view.alarms.isEmpty, view.alarms.allSatisfy({ $0.name == .noSpace }) else { return nil }
        return Remedy(
            help: "every database has room again, so clear the alarm",
            command: RepairCommand.disarmAlarm.words + ["alarm=NOSPACE"])
    }

    private func isElecting(_ view: ClusterView) -> Bool {
        guard let leader = start.leader, view.member(leader.id) == nil else { return false }
        return !view.isLed || view.voters.contains { $0.isReachable && !$0.isServing }
    }

    /// Leaves out a learner that the run has added for the operator to start: the report already says so.
    private func judged(_ view: ClusterView) -> ClusterView {
        var view = view
        view.members.removeAll { $0.isLearner && !$0.isStarted && start.member($0.id) == nil }
        return view
    }
}

extension Change {
    /// Whether it changes members or their storage, so that earlier observations say nothing about their health.
    var isMaintenance: Bool {
        switch self {
        case .key, .keys, .keysWritten, .v2Data, .lease, .auth, .file: false
        case .revision, .alarm, .leader, .defragment, .restart, .memberStart, .rebuild, .memberAdd, .memberPromote,
            .memberRemove, .memberUpdate, .downgrade:
            true
        }
    }
}
