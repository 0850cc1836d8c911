package import PlaybookRecord

/// What is wrong with a cluster, and in which order to repair it. It is a pure function of one observation.
///
/// `health`, `check-health`, the closing check of a run, `diagnose` and the guards all read it.
package struct ClusterAssessment: Sendable {
    package let view: ClusterView
    /// In the order of their repair.
    package private(set) var conditions: [Condition] = []
    let expiries: [Expiry]
    private let hasAskedPeers: Bool

    /// - Parameters:
    ///   - difference: the result of a comparison of the members, if there was one.
    ///   - hasAskedPeers: whether the observation has waited for each member, and has asked the others about those that
    ///     do not respond.
    package init(
        _ view: ClusterView, difference: RevisionDifference? = nil, hasAskedPeers: Bool = true,
        at now: Timestamp = .now()
    ) {
        self.view = view
        self.hasAskedPeers = hasAskedPeers
        expiries = Self.expiries(in: view, at: now)
        // Behind a proxy, the members are unknown.
        guard !view.members.isEmpty else { return }
        let members = view.members.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        func add(_ states: MemberState..., where fits: (MemberView) -> Bool) {
            for state in states {
                conditions += members.filter { fits($0) && self.state(of: $0) == state }.map { .member($0, state) }
            }
        }
        if !view.hasQuorum {
            let isUnknown = !view.hasLostQuorum && view.voters.contains(where: \.respondsWithError)
            conditions.append(isUnknown ? .quorumUnknown : .noQuorum)
        }
        if view.hasAlarm(.corrupt) { conditions.append(.corruptAlarm) }
        // Without a quorum, no member that responds can serve, and that says nothing about it.
        add(.down, .erroring, .failedCertificate) {
            !$0.isLearner && (view.hasQuorum || !$0.isReachable || $0.certificateFault != nil)
        }
        add(.neverStarted) { _ in true }
        if view.hasQuorum, !view.isLed { conditions.append(.noLeader) }
        if let difference { conditions.append(.diverged(difference)) }
        if view.hasAlarm(.noSpace) { conditions.append(.noSpaceAlarm) }
        for alarm in view.alarms where ![.corrupt, .noSpace].contains(alarm.name) {
            conditions.append(.otherAlarm(alarm.name))
        }
        add(.down, .erroring, .failedCertificate) { $0.isLearner && (view.hasQuorum || !$0.isReachable) }
        conditions += members.filter(\.isMislisted).map(Condition.mislisted)
        conditions += view.unlinkedPairs.map { .missingLink($0, $1) }
        if !view.hasAlarm(.noSpace) { conditions += members.filter(\.isNearlyFull).map(Condition.quotaNearlyFull) }
        conditions += expiries.filter(\.isOverdue).map(Condition.certificateExpiring)
        add(.unknown) { _ in true }
        conditions += members.filter { $0.isLearner && $0.isWorking }.map(Condition.learner)
        if members.count == 1 { conditions.append(.onlyMember) }
    }

    package func state(of member: MemberView) -> MemberState {
        if member.certificateFault != nil { return .failedCertificate }
        if member.isReachable { return member.isServing ? .serving : .erroring }
        if member.peerReport == .heard { return .heard }
        if !member.isStarted { return .neverStarted }
        let isUnasked = view.mayWorkOutOfReach(member) || member.lacksForward && member.peerReport == nil
        guard hasAskedPeers, !isUnasked else { return .unknown }
        return member.respondsWithError ? .erroring : .down
    }

    /// How many more voters may fail; negative if those that work are no majority.
    package var failureTolerance: Int { view.availableVoters(required: view.quorum) - view.quorum }

    private static func expiries(in view: ClusterView, at now: Timestamp) -> [Expiry] {
        var all = view.members.map { member in
            Expiry(
                "the certificate of \(member.reference)", member.certificateExpires, at: now, days: 30,
                isOverdue: member.certificate?.isOverdue(at: now) == true, help: "renew it before clients are refused")
        }
        all.append(
            Expiry(
                "the client's certificate", view.clientCertificateExpires, at: now, days: 30,
                isOverdue: view.clientCertificate?.isOverdue(at: now) == true,
                help: "renew it before the members refuse it"))
        // A bundle can keep a CA long after its last certificate was replaced.
        all += zip(view.authorities, view.authorityRecords).map { authority, record in
            Expiry(
                "the CA \(authority.name)", authority.expires, at: now, days: 90,
                isOverdue: authority.isOverdue(at: now) && !record.issued.isEmpty,
                help: "replace it with the playbook replace-ca before all its certificates become invalid")
        }
        all += view.intermediates.map { issuer in
            Expiry(
                "the intermediate CA \(issuer.name)", issuer.expires, at: now, days: 90,
                isOverdue: issuer.isOverdue(at: now),
                help: "renew it in the certificate files before connections fail")
        }
        return all.compactMap(\.self)
    }
}
