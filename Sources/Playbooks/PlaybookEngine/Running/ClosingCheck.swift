import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// Judges the cluster's condition at the end of a run, because each step tells the truth only about its own moment.
struct ClosingCheck {
    private let configuration: RunConfiguration
    private let start: ClusterView?
    /// Whether the run has changed members or their storage.
    private let hasMaintained: Bool
    /// Whether it has removed, restarted or rebuilt members, so that their data may be equal again.
    private let hasReplacedData: Bool
    /// The actions of the steps that have started; those of all steps if a check has failed in the plan already.
    private let started: [any Action.Type]
    /// Whether the record gets the field `remaining`: the run has maintained, or has succeeded without such work.
    private let tellsRemaining: Bool

    /// - Parameter hasBegun: false if the run was rejected. The record may then have the steps of an earlier process.
    init(after record: RunRecord, hasBegun: Bool, from start: ClusterView?, _ configuration: RunConfiguration) {
        self.configuration = configuration
        self.start = start
        let maintenance = record.steps.flatMap { $0.effects.filter { $0.outcome == .done && $0.change.isMaintenance } }
        hasMaintained = hasBegun && !maintenance.isEmpty
        hasReplacedData = hasBegun && maintenance.contains(where: \.change.mayReplaceData)
        let ran = record.steps.filter {
            hasBegun ? $0.started != nil && $0.status != .skipped : record.verdict == .failed
        }
        let names = Set(ran.map(\.action))
        started = names.compactMap { configuration.catalog.action(named: $0) }
        let hadNoWork = record.steps.contains {
            $0.status == .succeeded && configuration.catalog.action(named: $0.action)?.has(.maintains) == true
        }
        tellsRemaining = hasMaintained || hadNoWork && record.verdict == .done
    }

    /// Gives the record its fields `attention` and `remaining`. It never changes the verdict.
    func complete(_ record: inout RunRecord) async {
        var entries = record.raisedEntries
        let found = await condition()
        // What a step has seen may have been repaired since.
        entries.removeAll { entry in
            switch entry.code {
            case .membersDiffer: hasReplacedData && found.view != nil
            case .corruptAlarm: hasMaintained || !found.has(.corruptAlarm)
            case .twoVoters: found.view.map { $0.voters.count != 2 } ?? false
            default: entry.code.isCondition
            }
        }
        // Each step that finds a difference has its own words for it, and the first one is enough.
        let difference = entries.first { $0.code == .membersDiffer }
        entries.removeAll { $0.code == .membersDiffer && $0 != difference }
        let told = Set(entries.map(\.code))
        entries += found.entries.filter { !told.contains($0.code) }
        record.raise(entries, accepting: configuration.reporting.accepted)
        // A playbook may never look again, so its success must suffice. Otherwise an alert could fire for ever.
        let hasFinished = found.view != nil || record.verdict == .done && !Task.isCancelled
        configuration.log.resolvesConditions = hasFinished && !record.alerts.contains { $0.code == .healthUnknown }
        guard tellsRemaining, let remaining = found.remaining else { return }
        record.remaining = remaining
        var warning = RunWarning([remaining.message, remaining.help].compactMap(\.self).joined(separator: "; "))
        warning.attention = found.entries.first { $0.code.isOutage }
        record.warnings.append(warning)
    }

    private struct Condition {
        var entries: [Attention] = []
        /// Nil if the cluster was not observed again.
        var view: ClusterView?
        /// What `health` would report.
        var remaining: FailureRecord?

        func has(_ code: AttentionCode) -> Bool { entries.contains { $0.code == code } }
    }

    private func condition() async -> Condition {
        guard let client = configuration.client, let start, !Task.isCancelled else { return Condition() }
        // The quota and the certificates of a temporary copy say nothing about the cluster, and `--down` stops members.
        guard !configuration.reporting.isRehearsal else {
            guard tellsRemaining else { return Condition() }
            var found = await look(ClusterObserver(client), start)
            let hadDown = start.troubles(hasAskedPeers: true).contains { $0.code == .memberDown }
            found.entries.removeAll { !$0.code.isOutage || hadDown && $0.code == .memberDown }
            return found
        }
        if tellsRemaining || started.contains(where: { $0.has(.judgesCluster) || $0.has(.maintains) }) {
            return await look(ClusterObserver(client), start)
        }
        // Other runs send no further request. What they saw at their start is outdated if they have waited.
        guard !started.contains(where: { $0.has(.waitsForOthers) || $0.has(.awaitsCluster) }) else {
            return Condition()
        }
        return Condition(entries: start.troubles(hasAskedPeers: configuration.need == .members).filter(\.code.isOutage))
    }

    private func look(_ observer: ClusterObserver, _ start: ClusterView) async -> Condition {
        do throws(StepFailure) {
            var view = try await observe(observer, start)
            let advice = configuration.log.closingAdvice ?? adviceOnNewVoter(in: view, start) ?? adviceOnRoom(in: view)
            let remaining = HealthRecord(view).problem(advising: advice)
            let hasty = ClusterObserver(observer.client, patience: Self.patience(after: view))
            await hasty.addCertificates(to: &view)
            // Links are tested before a change of members, and no run repairs one.
            for (index, member) in view.members.enumerated() {
                view.members[index].missingLinks.formUnion(start.member(member.id)?.missingLinks ?? [])
            }
            var entries = view.troubles(hasAskedPeers: true)
            if let difference = await observer.revisionDifference(in: view, isThorough: true) {
                entries.append(difference.entry)
            }
            return Condition(entries: entries.map { advised($0, view, start) }, view: view, remaining: remaining)
        } catch {
            guard error.kind != .cancelled else { return Condition() }
            let message = "the health of the cluster after the run is unknown: \(error.message)"
            let remedy = Remedy(help: "check the cluster", command: ["health"])
            return Condition(
                // What this user may not read is no trouble, and neither is a login that the run itself has ended.
                entries: error.kind == .denied ? [] : [Attention(.healthUnknown, message, remedy: remedy)],
                remaining: FailureRecord(StepFailure(.unknown, message, help: "check the cluster").then("health")))
        }
    }

    /// Waits only briefly for each member. If that shows new trouble, a second observation with the usual patience decides.
    private func observe(_ observer: ClusterObserver, _ start: ClusterView) async throws(StepFailure) -> ClusterView {
        let hasty = ClusterObserver(observer.client, patience: Self.patience(after: start))
        // From etcd 3.6 on, the status has the quota, and the metrics are not needed.
        let quotas = start.version.map { ServerVersion.isOlder($0, "3.6.0") } ?? true
        var view: ClusterView
        if let first = try? await hasty.observe(quotas: quotas, peers: true), !isInDoubt(judged(first, start), start) {
            view = first
        } else {
            try? await Task.sleep(for: .milliseconds(500))
            view = try await observer.observe(quotas: quotas, peers: true)
        }
        // The removal of a leader is followed by an election.
        let end = ContinuousClock.now + .seconds(15)
        while isElecting(view, start), ContinuousClock.now < end {
            try? await Task.sleep(for: .milliseconds(200))
            view = try await observer.observe(quotas: quotas, peers: true)
        }
        return judged(view, start)
    }

    private static func patience(after view: ClusterView) -> Duration {
        .milliseconds(1_500) + (view.members.compactMap(\.status?.latency).max() ?? .zero) * 2
    }

    /// Whether a member that worked at the start seems to have failed, which a busy moment or an election can explain.
    private func isInDoubt(_ view: ClusterView, _ start: ClusterView) -> Bool {
        view.members.contains { member in
            let before = start.member(member.id)
            if !member.missingLinks.isSubset(of: before?.missingLinks ?? []) { return true }
            // The peers of a silent member have listened for it already.
            let isSure = member.isServing || member.peerReport == .heard || member.peerReport == .silent
            return !isSure && before?.isServing != false
        }
    }

    /// The entry with the advice that only the run has.
    private func advised(_ entry: Attention, _ view: ClusterView, _ start: ClusterView) -> Attention {
        let better: Remedy? =
            switch entry.code {
            case .corruptAlarm: configuration.log.closingAdvice
            case .memberDown: adviceOnNewVoter(in: view, start)
            case .noSpaceAlarm: adviceOnRoom(in: view)
            default: nil
            }
        return better.map { Attention(entry.code, entry.message, remedy: $0) } ?? entry
    }

    /// `health` would offer to remove a voter that has not started, and so undo the run that has just added it.
    private func adviceOnNewVoter(in view: ClusterView, _ start: ClusterView) -> Remedy? {
        guard view.voters.contains(where: { !$0.isStarted && start.member($0.id) == nil }) else { return nil }
        return Remedy(help: "start the new member now: it already counts towards the quorum")
    }

    /// `health` would offer to block each member again, although the run has made enough room.
    private func adviceOnRoom(in view: ClusterView) -> Remedy? {
        let hasRoom = view.members.allSatisfy { $0.isHealthy && $0.quotaShare ?? 1 < 0.8 }
        guard hasRoom, !view.alarms.isEmpty, view.alarms.allSatisfy({ $0.name == .noSpace }) else { return nil }
        return Remedy(
            help: "every database has room again, so clear the alarm",
            command: ["do", "alarm-disarm", "alarm=NOSPACE"])
    }

    private func isElecting(_ view: ClusterView, _ start: ClusterView) -> Bool {
        guard let leader = start.leader, view.member(leader.id) == nil else { return false }
        return !view.isLed || view.voters.contains { $0.isReachable && !$0.isServing }
    }

    /// Leaves out a learner that the run has added for the operator to start: the report already says so.
    private func judged(_ view: ClusterView, _ start: ClusterView) -> ClusterView {
        var view = view
        view.members.removeAll { $0.isLearner && !$0.isStarted && start.member($0.id) == nil }
        return view
    }
}

extension Change {
    fileprivate var mayReplaceData: Bool {
        switch self {
        case .restart, .rebuild, .memberRemove: true
        default: false
        }
    }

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
