package import ClusterObservation
import PlaybookLanguage
package import PlaybookRecord

extension Guard {
    /// Checks `effect` against the current state of the cluster.
    package func rule(on effect: Effect, seeing view: ClusterView) -> GuardVerdict {
        let (ruling, detail) = ruling(effect, view)
        return ruling == .refuses ? refusal(detail, effect, view) : GuardVerdict(name, ruling, detail)
    }

    func ruling(_ effect: Effect, _ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let overrides = effect.overrides
        let view = view.corrected(by: effect)
        return switch self {
        case .sourceAnswers(let member): Self.sourceAnswers(member, view)
        case .leaderAndQuorum: Self.leaderAndQuorum(view)
        case .noCorruption(let except): Self.noCorruption(except, view)
        case .votersHealthy: Self.accepting(Self.votersHealthy(view), effect, view)
        case .mayAddMember: Self.mayAddMember(view.counted(for: effect))
        case .mayPromote: Self.mayPromote(view)
        case .votersCaughtUp: Self.accepting(Self.votersCaughtUp(view), effect, view)
        case .learnerCaughtUp(let member): Self.learnerCaughtUp(member, view)
        case .othersHaveQuorum(let member) where view.isRenewalOutsideRaft(effect):
            (.warns, "\(member) is out of the cluster because of its certificate, so its restart costs no vote")
        case .othersHaveQuorum(let member): Self.othersHaveQuorum(member, overrides, view.counted(for: effect))
        case .safeToDefragment(let member): Self.safeToDefragment(member, overrides, view)
        case .removable(let member): Self.removable(member, overrides, view.ignoringUnnamedCorruption)
        case .onlyLearner: Self.onlyLearner(view)
        case .notSecondVoter: Self.notSecondVoter(view)
        case .canLead(let member): Self.canLead(member, overrides, view)
        }
    }

    private static func sourceAnswers(_ member: MemberReference?, _ view: ClusterView) -> (GuardVerdict.Ruling, String)
    {
        if let member {
            let source = view.find(member)
            // Any member's snapshot is a backup. A step that names its source has refused a load balancer before.
            if let source, view.isIndirect, view.mayWorkOutOfReach(source) {
                return (
                    .warns, "the endpoint is a load balancer, so a member other than \(member) may send the snapshot"
                )
            }
            guard let source, source.isReachable else {
                return (.refuses, "\(member) does not respond: \(source?.problem ?? "it is not in the cluster")")
            }
            guard !view.hasAlarm(.corrupt, source.id) else {
                return (
                    .warns, "the CORRUPT alarm is raised on \(member): its data may differ from the other members' data"
                )
            }
            guard source.isServing else {
                return (.warns, "\(member) may not have the latest writes: \(source.healthProblem)")
            }
        }
        guard view.isLed, view.hasQuorum else { return (.warns, "the cluster has no leader or no quorum") }
        guard view.alarms.isEmpty else { return (.warns, "alarms are raised: \(view.alarmList)") }
        return (.holds, "\(member.map { "\($0)" } ?? "the source") responds")
    }

    private static func leaderAndQuorum(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        guard view.hasQuorum else {
            let unhealthy = view.voters.filter { !$0.isServing }.map { "\($0.reference): \($0.healthProblem)" }
            return (.refuses, "no quorum: \(view.voterCount); \(unhealthy.joined(separator: "; "))")
        }
        guard view.isLed else { return (.refuses, "the voters that respond do not agree on a leader") }
        return (.holds, view.voterCount + (view.leader.map { ", led by \($0.reference)" } ?? " and serve reads"))
    }

    private static func noCorruption(_ except: MemberReference?, _ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let corrupt = view.corruptMembers.filter { $0.hexID != except?.id }
        guard !corrupt.isEmpty else { return (.holds, "no CORRUPT alarm is raised") }
        let names = corrupt.map { "\($0.reference)" }.joined(separator: ", ")
        return (
            .refuses,
            """
            the CORRUPT alarm is raised on \(names): compare the members with check-hash and replace the divergent \
            member
            """
        )
    }

    private static func votersHealthy(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let unhealthy = view.voters.filter { !$0.isWorking }
        guard !unhealthy.isEmpty else { return (.holds, "all \(view.voters.count) voters are healthy") }
        let reasons = unhealthy.map {
            "\($0.reference) is not healthy: \($0.healthProblem)" + (view.isOutOfReach($0) ? $0.peersWord : "")
        }
        return (.refuses, reasons.joined(separator: "; "))
    }

    /// A voter that is down does not prevent work on a member if the operator accepts downtime, or if that work is the
    /// repair: the cluster is out of space, or the member itself is down.
    private static func accepting(
        _ verdict: (GuardVerdict.Ruling, String), _ effect: Effect, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        guard verdict.0 == .refuses else { return verdict }
        if effect.overrides.contains(.downtime) {
            return (.warns, verdict.1 + "; allowed because allow-downtime is set")
        }
        if case .restart(let member, _, _) = effect.change, view.find(member)?.isWorking == false {
            return (.warns, verdict.1 + "; restarting a member that is already unhealthy does not reduce availability")
        }
        if view.hasAlarm(.noSpace) { return (.warns, verdict.1 + "; allowed because the cluster is out of space") }
        return verdict
    }

    // etcd's own rule, which is the same for learners: the new member counts as one that is down.
    private static func mayAddMember(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let all = votersHealthy(view)
        guard all.0 == .refuses else { return all }
        let version = view.version ?? ""
        guard ServerVersion.addsBesideDeadVoter(version) else {
            return (
                .refuses,
                all.1 + """
                    ; etcd \(version) adds members only if every voter is up: repair or remove the unavailable voter \
                    first
                    """
            )
        }
        return leavesQuorum(view, all.1, to: "to add a member")
    }

    // The learner does not count as available here, because it may stop just after its promotion.
    private static func mayPromote(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let all = votersHealthy(view)
        return all.0 == .refuses ? leavesQuorum(view, all.1, to: "to promote a learner") : all
    }

    /// Whether the voters that work would still be a majority with one more voter.
    private static func leavesQuorum(
        _ view: ClusterView, _ unhealthy: String, to purpose: String
    ) -> (GuardVerdict.Ruling, String) {
        let working = view.voters.count(where: \.isWorking)
        let quorum = (view.voters.count + 1) / 2 + 1
        let detail = "\(unhealthy); \(working) voters available, \(quorum) required \(purpose)"
        return working >= quorum
            ? (.warns, detail) : (.refuses, detail + ": wait until it is back, or remove it if it is gone for good")
    }

    private static func votersCaughtUp(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        let late = view.laggingMembers(among: view.voters)
        guard !late.isEmpty else { return (.holds, "no voter is more than \(ClusterView.tolerableLag) entries behind") }
        return (.refuses, view.words(ofLag: late) + ": wait until it has caught up, for example with wait-for")
    }

    private static func learnerCaughtUp(
        _ member: MemberReference, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        let late = view.laggingMembers(among: view.members.filter { $0.hexID == member.id })
        // The state of a learner that an earlier step adds is unknown.
        if let learner = view.find(member), !learner.isReachable {
            if view.worksOutOfReach(learner) {
                return (
                    .warns,
                    "this host cannot reach \(member), so only etcd itself checks that the learner has caught up"
                )
            }
            return (
                .warns,
                """
                \(member) is not responding yet, and will be promoted only after it responds: \
                \(learner.healthProblem)
                """
            )
        }
        guard !late.isEmpty else { return (.holds, "\(member) shows no sign of lagging far behind") }
        return (.warns, view.words(ofLag: late) + ", but would still become a voter")
    }

    private static func othersHaveQuorum(
        _ member: MemberReference, _ overrides: Set<RiskOverride>, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        let others = view.availableVoters(without: member.id, required: view.quorum)
        let detail =
            "\(others) of \(view.voters.count) voters available without \(member), \(view.quorum) required"
            + view.linkRemarks
        guard view.find(member)?.isLearner != true else { return (.holds, detail) }
        guard others < view.quorum else { return holding(detail, without: member, view.quorum, view) }
        guard !overrides.contains(.downtime) else {
            return (.warns, detail + "; allowed because allow-downtime is set")
        }
        return (.refuses, detail)
    }

    /// The ruling for a majority that holds as far as the links are known.
    private static func holding(
        _ detail: String, without member: MemberReference, _ quorum: Int, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        view.untestedLinks(without: member.id, required: quorum).map { (.warns, $0) } ?? (.holds, detail)
    }

    private static func safeToDefragment(
        _ member: MemberReference, _ overrides: Set<RiskOverride>, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        guard let version = view.find(member)?.version else { return (.refuses, "\(member) does not respond") }
        guard ServerVersion.defragmentIsDangerous(version) else { return (.holds, "etcd \(version)") }
        let detail = "etcd \(version) can corrupt data if it is killed during a defragmentation (fixed in 3.5.6)"
        guard !overrides.contains(.riskyRelease) else {
            return (.warns, detail + "; allowed because allow-risky-release is set")
        }
        return (.refuses, detail)
    }

    private static func removable(
        _ member: MemberReference, _ overrides: Set<RiskOverride>, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        guard let target = view.find(member) else { return (.holds, "\(member) is not in the cluster any more") }
        guard !target.isLearner else { return (.holds, "\(member) is a learner and has no vote") }
        let remaining = view.voters.filter { $0.id != target.id }
        let quorum = remaining.count / 2 + 1
        let counted = target.takesPart ? view : view.ignoringCertificates
        let healthy = counted.availableVoters(without: target.hexID, required: quorum)
        let detail =
            "\(healthy) of the \(remaining.count) remaining voters healthy, \(quorum) required" + view.linkRemarks
        guard !remaining.isEmpty, healthy >= quorum else { return (.refuses, detail) }
        guard !view.hasAlarm(.corrupt, target.id) else { return holding(detail, without: member, quorum, view) }
        if let fault = target.certificateFault, fault.showsProcess || target.takesPart,
            !overrides.contains(.removalOfHealthy)
        {
            let cause = "\(member) is running, but its certificate fails: \(target.healthProblem)"
            return (.refuses, cause)
        }
        guard target.takesPart else { return (Self.isKnownToBeDown(target, overrides), detail + Self.proof(target)) }
        guard overrides.contains(.removalOfHealthy) else {
            let why =
                target.isHealthy ? "is healthy" : "does not respond to this host, but other members are connected to it"
            return (.refuses, "\(member) \(why)")
        }
        let unhealthy = remaining.filter { !$0.isHealthy && !view.worksOutOfReach($0) }.map { "\($0.reference)" }
        guard unhealthy.isEmpty else {
            return (
                .refuses,
                "\(member) is healthy but \(unhealthy.joined(separator: ", ")) is not; repair that member first"
            )
        }
        let late = view.laggingMembers(among: remaining)
        guard late.isEmpty else {
            return (.refuses, "\(member) is healthy but \(view.words(ofLag: late)); let that member catch up first")
        }
        guard target.id != view.leader?.id || view.missingLinks.isEmpty else {
            return (
                .warns,
                detail + """
                    ; if one of these members is elected leader, the other cannot reach the leader: use move-leader first
                    """
            )
        }
        return holding(detail + "; even-if-healthy is set", without: member, quorum, view)
    }

    // A member that responds is known to be unhealthy from its own status.
    private static func isKnownToBeDown(_ target: MemberView, _ overrides: Set<RiskOverride>) -> GuardVerdict.Ruling {
        if target.isReachable || !target.isStarted || [.silent, .disconnected].contains(target.peerReport) {
            return .holds
        }
        return overrides.isDisjoint(with: [.removalOfUnproven, .removalOfHealthy]) ? .refuses : .warns
    }

    private static func proof(_ target: MemberView) -> String {
        guard isKnownToBeDown(target, []) == .refuses else { return "" }
        return
            """
            ; \(target.reference) does not respond to this host, and no other member's /metrics shows whether it is \
            down. Confirm on the member's host that it is down
            """
    }

    private static func onlyLearner(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        guard let learner = view.learners.first else { return (.holds, "there is no other learner") }
        let name = learner.isPlanned ? "a member added by an earlier step" : "\(learner.reference)"
        let detail = "\(name) is already a learner"
        guard let version = view.version, ServerVersion.isOlder(version, "3.6.0") else {
            return (.warns, detail + "; etcd accepts another only if --max-learners allows it")
        }
        return (.refuses, detail + ", and etcd \(version) accepts only one at a time: promote or remove it first")
    }

    private static func notSecondVoter(_ view: ClusterView) -> (GuardVerdict.Ruling, String) {
        guard view.voters.count == 1 else { return (.holds, "\(view.voters.count) voters") }
        return (
            .refuses,
            """
            adding a second voter makes a single-member cluster unavailable until the new member starts, and is \
            irreversible; add the member as a learner, and promote it when it has caught up
            """
        )
    }

    private static func canLead(
        _ member: MemberReference, _ overrides: Set<RiskOverride>, _ view: ClusterView
    ) -> (GuardVerdict.Ruling, String) {
        guard let target = view.find(member) else { return (.refuses, "\(member) is not in the cluster") }
        guard !target.isLearner else { return (.refuses, "\(member) is a learner and cannot lead") }
        guard target.isHealthy else { return (.refuses, "\(member) is not healthy: \(target.healthProblem)") }
        let unlinked = view.unlinked(from: target).map { "\($0.reference)" }.joined(separator: ", ")
        let cutOff =
            unlinked.isEmpty ? nil : "\(member) cannot reach \(unlinked), which would be cut off from the new leader"
        guard let harm = cutOff ?? view.slowerDisk(of: target) else { return (.holds, "\(member) is a healthy voter") }
        if overrides.contains(.worseLeader) { return (.warns, harm + "; allowed because even-if-worse is set") }
        return (.refuses, harm)
    }
}

extension ClusterView {
    package func find(_ reference: MemberReference) -> MemberView? { members.first { $0.hexID == reference.id } }

    /// The hashes that a step has compared count for more than the name in an alarm.
    func corrected(by effect: Effect) -> ClusterView {
        guard effect.removesDivergent, case .memberRemove(let reference) = effect.change, let member = find(reference)
        else { return self }
        return blaming(member.id)
    }

    /// The cluster whose voters count for a change. A member whose certificate fails still votes, and that is enough
    /// for a change that takes no member away from the clients.
    func counted(for effect: Effect) -> ClusterView {
        switch effect.change {
        case .restart(let member, _, _) where find(member)?.isWorking == false: ignoringCertificates
        case .memberAdd(_, learner: true): ignoringCertificates
        default: self
        }
    }

    /// Whether the change restarts a member that is known to have lost its peers because of a certificate.
    func isRenewalOutsideRaft(_ effect: Effect) -> Bool {
        guard case .restart(let reference, _, _) = effect.change, let member = find(reference),
            member.certificateFault != nil
        else { return false }
        return member.status?.leader == 0 || member.peerReport == .disconnected
    }

    fileprivate var linkRemarks: String { missingLinks.map { "; " + $0 }.joined() }
    fileprivate var voterCount: String { "\(servingVoters.count) of \(voters.count) voters available" }

    /// The lag of these members, in words.
    package func words(ofLag members: [MemberView]) -> String {
        members.map { "\($0.reference) is \(lag(of: $0)) entries behind the leader" }.joined(separator: ", ")
            + ", more than \(Self.tolerableLag)"
    }

    fileprivate var alarmList: String {
        alarms.map { alarm in
            "\(alarm.name) at \(member(alarm.member)?.reference.description ?? String(alarm.member, radix: 16))"
        }
        .joined(separator: ", ")
    }
}
