package import ClusterObservation
import PlaybookRecord

/// Decides from the state of the cluster whether an operator may follow an instruction.
///
/// "Restart etcd on m1" is safe only while the other voters work. The run passes every observation to this value, which
/// returns what to tell the operator.
package struct InstructionWatch: Sendable {
    package enum Message: Sendable, Hashable {
        /// The operator may follow the instruction.
        ///
        /// - Parameter note: what happens in the meantime; nil for nothing special.
        case instruction(note: String?)
        /// The operator must not follow it now.
        case objection(String)
    }

    /// The voters that may be down: earlier instructions stopped them, or this one is about the repair.
    private var excused: Set<UInt64>
    /// The members that the operator works on.
    private var targets: Set<UInt64> = []
    private var view: ClusterView?
    private var isGiven: Bool
    private var trouble: Trouble?
    private var troubleSince: ContinuousClock.Instant?
    private var reported: Trouble?

    /// What is wrong. The messages of the members are not part of it, because they change from one call to the next.
    private struct Trouble: Hashable {
        var failing: [UInt64]
        var stopped: [UInt64]
        var hasQuorum: Bool
    }

    /// How long trouble must last before it is reported. After a leader stops, the others need a moment to elect a new one.
    private static func timeout(with failing: [MemberView]) -> Duration {
        failing.allSatisfy(\.isReachable) ? .seconds(5) : .seconds(1)
    }

    /// - Parameters:
    ///   - excused: the voters that earlier instructions have stopped.
    ///   - isGiven: whether the operator sees the instruction already.
    package init(excused: Set<UInt64> = [], isGiven: Bool = false) {
        self.excused = excused
        self.isGiven = isGiven
    }

    /// Whether the members that the operator works on are down, so that the instruction repairs them.
    package var isRepair: Bool { own.contains { !$0.isWorking } }

    /// The voters that the instruction has stopped.
    package var stopped: Set<UInt64> { Set(own.filter { !$0.isWorking }.map(\.id)) }

    /// Takes an observation.
    ///
    /// - Parameters:
    ///   - seen: nil if no member responds.
    ///   - named: the members that the operator works on.
    /// - Returns: what to tell the operator; nil for nothing new.
    package mutating func see(_ seen: ClusterView?, _ named: Set<UInt64>, at time: ContinuousClock.Instant) -> Message?
    {
        if let seen {
            targets = named
            // Without a name, the instruction may be about the members that are already down.
            if view == nil, named.isEmpty { excused.formUnion(seen.voters.filter { !$0.isWorking }.map(\.id)) }
            view = seen
        }
        let failing = seen == nil ? others : others.filter { !$0.isWorking }
        guard !failing.isEmpty else {
            trouble = nil
            reported = nil
            guard !isGiven else { return nil }
            isGiven = true
            return .instruction(note: outage)
        }
        let before = trouble
        let now = Trouble(failing: failing.map(\.id), stopped: stopped.sorted(), hasQuorum: seen?.hasQuorum == true)
        trouble = now
        if before == nil { troubleSince = time }
        guard before == now, reported != now, let troubleSince,
            troubleSince.duration(to: time) >= Self.timeout(with: failing)
        else { return nil }
        reported = now
        isGiven = false
        return .objection(seen == nil ? Self.silence : words(of: now))
    }

    private var own: [MemberView] { (view?.voters ?? []).filter { targets.contains($0.id) } }
    private var others: [MemberView] {
        (view?.voters ?? []).filter { !targets.contains($0.id) && !excused.contains($0.id) }
    }

    // MARK: Words

    /// A cluster of one or two voters is unavailable while one of them is stopped.
    private var outage: String? {
        guard let view, !targets.isEmpty, !isRepair else { return nil }
        let names = own.map { "\($0.reference)" }
        guard !names.isEmpty, view.voters.count - 1 < view.quorum else { return nil }
        return "the cluster is unavailable while \(names.joined(separator: " or ")) is stopped"
    }

    private func words(of trouble: Trouble) -> String {
        guard let view else { return Self.silence }
        let down = view.voters.filter { trouble.failing.contains($0.id) || trouble.stopped.contains($0.id) }
        let failing = down.filter { trouble.failing.contains($0.id) }
        let state = (trouble.hasQuorum ? failing : down).map { "\($0.reference) is not healthy: \($0.healthProblem)" }
            .joined(separator: "; ")
        guard trouble.hasQuorum else {
            return "Seen from this host, the cluster has no quorum. \(state). Start these members again."
        }
        guard trouble.stopped.isEmpty else {
            let names = down.filter { trouble.stopped.contains($0.id) }.map { "\($0.reference)" }
            return "\(state). Start \(names.joined(separator: " and ")) again, because the cluster may lose its quorum."
        }
        let names = own.map { "\($0.reference)" }
        let target = names.isEmpty ? "another member" : names.joined(separator: " or ")
        return "\(state). Do not stop \(target) before \(failing.count == 1 ? "it is" : "they are") healthy again."
    }

    private static let silence = "No member responds to this host. Do not stop a member before they respond again."
}
