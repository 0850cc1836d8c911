package import ClusterObservation
package import PlaybookRecord

/// Simulates a plan's effects on the observed cluster, so that guards see the state that earlier effects leave, and
/// finds the lowest quorum margin.
///
/// Membership changes follow etcd's rules (`MemberAdd`, `MemberRemove` and `PromoteMember` with strict
/// reconfiguration). etcd counts members that have been started; this also requires that they respond, so it is
/// stricter.
package struct PlanSimulation: Sendable {
    /// The state of the cluster after the effects so far.
    package private(set) var view: ClusterView
    /// The lowest quorum margin so far, and when it occurs.
    package private(set) var lowestMargin: QuorumMargin
    private var added = 0

    /// - Parameter moment: when the cluster was observed, for the quorum margin.
    package init(_ view: ClusterView, at moment: String = StoredPhrase.beforeChange + "the first step") {
        self.view = view
        lowestMargin = Self.moment(view, moment)
    }

    /// Ignores the quorum margin of a change that will be refused.
    mutating func restoreMargin(of earlier: PlanSimulation) { lowestMargin = earlier.lowestMargin }

    /// Applies one effect; returns why it must not be made, or nil.
    ///
    /// - Parameter name: the name of a member that it adds.
    package mutating func apply(_ effect: Effect, naming name: String? = nil) -> String? {
        switch effect.change {
        case .memberAdd(let urls, let learner): add(urls, name, learner: learner)
        case .memberStart(let name, _): start(name)
        case .memberUpdate(let member, let urls): update(member, urls)
        case .memberPromote(let member): promote(member)
        case .memberRemove(let member): remove(member, effect)
        case .defragment(let member, _, _), .restart(let member, _, _): occupy(member, effect)
        case .alarm(let name, let member): disarm(name, member)
        case .leader(let member): lead(member)
        default: nil
        }
    }

    private mutating func add(_ urls: [String], _ name: String?, learner: Bool) -> String? {
        let label = urls.first ?? "a new member"
        added += 1
        var member = MemberView(
            id: UInt64(Placeholder.id(added)), peerURLs: urls, isLearner: learner, problem: "it has not been started")
        member.intendedName = name
        guard !learner else {
            view.members.append(member)
            return nil
        }
        guard view.voters.count != 1 else { return Self.secondVoter }
        let started = view.voters.count(where: \.isStarted)
        let quorumAfter = (view.voters.count + 1) / 2 + 1
        guard started >= quorumAfter else { return Self.notEnoughStarted(started, quorumAfter) }
        view.members.append(member)
        return recordMoment("\(label) is a voter and has not started")
    }

    // The step waits until the member has joined.
    private mutating func start(_ name: String) -> String? {
        guard let index = view.members.lastIndex(where: { !$0.isStarted && $0.intendedName ?? name == name })
        else { return nil }
        let inStep = view.statusInStep
        view.members[index].name = name
        view.members[index].status = inStep
        view.members[index].problem = nil
        return nil
    }

    private mutating func update(_ member: MemberReference, _ urls: [String]) -> String? {
        if let index = view.members.firstIndex(where: { $0.hexID == member.id }) { view.members[index].peerURLs = urls }
        return nil
    }

    // A step promotes only a learner that answers and has caught up.
    private mutating func promote(_ member: MemberReference) -> String? {
        // Read the leader before the change: the new voter has not reported one yet.
        let inStep = view.statusInStep
        if let index = view.members.firstIndex(where: { $0.hexID == member.id }) {
            view.members[index].isLearner = false
            if view.members[index].status == nil || !view.laggingMembers(among: [view.members[index]]).isEmpty {
                view.members[index].status = inStep
            }
            view.members[index].problem = nil
            if view.members[index].isPlanned { view.members[index].name = member.name.isEmpty ? "new" : member.name }
        } else {
            let id = UInt64(member.id, radix: 16) ?? 0
            view.members.append(MemberView(id: id, name: member.name, status: inStep))
        }
        return recordMoment("\(member) has become a voter")
    }

    private mutating func remove(_ member: MemberReference, _ effect: Effect) -> String? {
        // The others count as sound for this removal. For later steps, they report the alarm until it is disarmed.
        let before = view
        view.members = view.corrected(by: effect).members
        defer {
            for (index, other) in view.members.enumerated() {
                view.members[index].status?.errors = before.member(other.id)?.status?.errors ?? []
            }
        }
        guard let index = view.members.firstIndex(where: { $0.hexID == member.id }) else { return nil }
        let target = view.members.remove(at: index)
        guard !target.isLearner else { return nil }
        if let successor = view.ignoringUnnamedCorruption.healthyVoters.first?.reference, view.leader == nil {
            _ = lead(successor)
        }
        guard !view.voters.isEmpty else { return "\(member) is the last voter" }
        let started = view.voters.count(where: \.isStarted)
        guard started >= view.quorum else { return Self.notEnoughStarted(started, view.quorum) }
        return remember(Self.moment(target.takesPart ? view : view.ignoringCertificates, "\(member) is removed"))
    }

    // The member is unavailable only during the change, so it stays healthy.
    private mutating func occupy(_ member: MemberReference, _ effect: Effect) -> String? {
        guard let target = view.find(member), !target.isLearner else { return nil }
        if case .defragment(_, _, let reclaim?) = effect.change, var status = target.status,
            let index = view.members.firstIndex(where: { $0.id == target.id })
        {
            status.dbSize = max(0, status.dbSize &- reclaim)
            status.dbSizeInUse = min(status.dbSizeInUse, status.dbSize)
            view.members[index].status = status
        }
        let available = view.counted(for: effect).availableVoters(without: target.hexID, required: view.quorum)
        let moment = QuorumMargin(voters: view.voters.count, available: available, what: effect.change.facts.progress())
        let refusal = remember(moment)
        let isAccepted = effect.overrides.contains(.downtime) || view.isRenewalOutsideRaft(effect)
        if effect.change.isRestart, target.certificateFault != nil { renew(target) }
        return isAccepted ? nil : refusal
    }

    // The step continues only when the member serves again.
    private mutating func renew(_ member: MemberView) {
        guard let index = view.members.firstIndex(where: { $0.id == member.id }) else { return }
        let inStep = view.statusInStep
        view.members[index].status = inStep
        view.members[index].answersReads = nil
        view.members[index].certificateFault = nil
        view.members[index].problem = nil
    }

    private mutating func disarm(_ name: String, _ member: MemberReference) -> String? {
        let disarmed = view.alarms.filter { "\($0.name)" == name && String($0.member, radix: 16) == member.id }
        view.alarms.removeAll { disarmed.contains($0) }
        for index in view.members.indices {
            view.members[index].status?.errors.removeAll { error in disarmed.contains { $0.isTold(by: error) } }
        }
        return nil
    }

    private mutating func lead(_ member: MemberReference) -> String? {
        guard let leader = view.find(member)?.id else { return nil }
        for index in view.members.indices where view.members[index].status?.leader ?? 0 != 0 {
            view.members[index].status?.leader = leader
        }
        return nil
    }

    private mutating func recordMoment(_ what: String) -> String? { remember(Self.moment(view, what)) }

    private mutating func remember(_ moment: QuorumMargin) -> String? {
        if moment.margin < lowestMargin.margin { lowestMargin = moment }
        return moment.margin < 0 ? Self.lost(moment) : nil
    }

    private static func moment(_ view: ClusterView, _ what: String) -> QuorumMargin {
        let available = view.ignoringUnnamedCorruption.availableVoters(required: view.quorum)
        return QuorumMargin(voters: view.voters.count, available: available, what: what)
    }

    private static let secondVoter =
        """
        if a second voter does not start, a single-member cluster becomes permanently unavailable; add the new member \
        as a learner, then promote it
        """
    private static func notEnoughStarted(_ started: Int, _ quorum: Int) -> String {
        "only \(started) voters have started and \(quorum) are required; the server would refuse this"
    }
    private static func lost(_ moment: QuorumMargin) -> String {
        "quorum would be lost while \(moment.what): \(moment.available) of \(moment.voters) voters available, "
            + "\(moment.quorum) required"
    }
}

extension ClusterView {
    /// Whether the voters that work can be counted. If fewer than a majority are known to work while the cluster serves,
    /// the others are only out of sight.
    var showsMargin: Bool { !hasQuorum || voters.count(where: \.isWorking) >= quorum }
}
