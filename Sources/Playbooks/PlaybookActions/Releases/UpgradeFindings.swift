import ClusterObservation
import PlaybookEngine
package import PlaybookRecord
import SystemTools

extension UpgradeFacts {
    /// What the upgrade would meet.
    package var findings: [UpgradeFinding] {
        steps + membersInTrouble + clusterInTrouble + alarms + differences + legacy + oldRequests + unknownFlags
            + droppedSettings + authentication
    }

    func blocker(_ problem: String, _ cure: String) -> UpgradeFinding {
        UpgradeFinding(.blocker, problem, cure: cure)
    }

    func warning(_ problem: String, _ cure: String) -> UpgradeFinding {
        UpgradeFinding(.warning, problem, cure: cure)
    }

    // MARK: Releases

    private var steps: [UpgradeFinding] {
        guard let oldest = releases.first, let from = TargetRelease(minorOf: oldest) else { return [] }
        var findings = [target.isKnown ? nil : unknownRelease, mixture].compactMap(\.self)
        guard from.major == target.major else { return findings + [otherMajor(from)] }
        let newer = names { !target.isReached(by: $0) ? false : TargetRelease(minorOf: $0)?.line != target.line }
        if !newer.isEmpty { findings.append(isDowngrade(newer)) }
        if target.minor > from.minor + 1 { return findings + [skipped(from)] }
        if let needed = target.neededBefore {
            let old = names { TargetRelease(minorOf: $0)?.line != target.line && ServerVersion.isOlder($0, needed) }
            if !old.isEmpty { findings.append(tooOld(old, needed)) }
        }
        return findings + faults
    }

    /// The members whose version fulfils a condition, with their versions.
    private func names(_ isMeant: (String) -> Bool) -> [String] {
        view.members.compactMap { member in
            member.version.flatMap { isMeant($0) ? "\(member.reference) runs \($0)" : nil }
        }
    }

    private var unknownRelease: UpgradeFinding {
        warning(
            "this version of etcd-playbook does not know etcd \(target.line) as it was released, so it may miss blockers",
            "read etcd's upgrade guide for \(target.line), or use a newer version of etcd-playbook")
    }

    private func otherMajor(_ from: TargetRelease) -> UpgradeFinding {
        blocker(
            "the cluster runs etcd \(from.line), and \(target) is not a version that it can be upgraded to",
            "choose the next minor version, such as \(from.major).\(from.minor + 1)")
    }

    private func isDowngrade(_ members: [String]) -> UpgradeFinding {
        blocker(
            "etcd \(target) would be a downgrade: \(members.joined(separator: ", "))",
            "choose a newer version, or use the playbook downgrade")
    }

    private func skipped(_ from: TargetRelease) -> UpgradeFinding {
        let next = "\(from.major).\(from.minor + 1)"
        let old = names { TargetRelease(minorOf: $0)?.line == from.line }
        return blocker(
            "etcd upgrades one minor version at a time, but \(old.joined(separator: ", "))",
            "upgrade every member to \(ServerVersion.newest(of: next)) first")
    }

    private func tooOld(_ members: [String], _ needed: String) -> UpgradeFinding {
        let newest = ServerVersion.newest(of: TargetRelease(minorOf: needed)?.line ?? needed)
        return blocker(
            "before etcd \(target.line), every member must run \(needed) or later, but \(members.joined(separator: ", "))",
            distribution.map { "first install a patch release of your present \($0) that has etcd \(needed) or later" }
                ?? "upgrade every member to \(newest) first, with the playbook upgrade and to=\(newest)")
    }

    private var mixture: UpgradeFinding? {
        guard releases.count > 1 else { return nil }
        return warning(
            "the members run different versions: \(names { _ in true }.joined(separator: ", "))",
            "complete the upgrade that was begun: the playbook upgrade skips members that already run the new version")
    }

    /// What is wrong with the release itself, if one is named.
    private var faults: [UpgradeFinding] {
        guard target.patch != nil else { return [] }
        return ServerFault.warnings(for: "\(target)", [.always]).map { fault in
            warning(fault, "upgrade to \(ServerVersion.newest(of: target.line))")
        }
    }

    // MARK: The state of the cluster

    private var membersInTrouble: [UpgradeFinding] {
        var findings: [UpgradeFinding] = []
        for member in view.members {
            if member.isMislisted {
                findings.append(
                    blocker(
                        "\(member.reference) is listed as a voter but has no vote, because of an etcd bug",
                        "remove the member, and add it again"))
            } else if view.worksOnItsHost(member) {
                findings.append(
                    warning(
                        "\(member.reference) was not checked: \(member.healthProblem)", "run this check there, too"))
            } else if view.mayWorkOutOfReach(member), !view.isConfinedToItsHost(member) {
                findings.append(
                    blocker("\(member.reference) was not checked: \(member.healthProblem)", ClusterView.reachEachMember)
                )
            } else if !member.isHealthy {
                findings.append(
                    blocker(
                        "\(member.reference) is not healthy: \(member.healthProblem)",
                        member.respondsWithError
                            ? ClusterAssessment.respondingWithErrors
                            : "repair it, or replace it with the playbook replace-member"))
            } else if member.isLearner {
                findings.append(
                    warning(
                        "\(member.reference) is a learner",
                        "promote it with member-promote, or remove it, before the upgrade"))
            }
        }
        for member in view.laggingMembers(among: view.members) {
            findings.append(
                blocker(
                    "\(member.reference) is \(view.lag(of: member)) entries behind the leader",
                    "wait until it has caught up; etcd-playbook health shows the lag"))
        }
        return findings
    }

    private var clusterInTrouble: [UpgradeFinding] {
        var findings: [UpgradeFinding] = []
        if !view.isLed {
            findings.append(blocker(view.missingLeader, "wait for an election, or start the missing members"))
        }
        if view.voters.count < 3 {
            let count = view.voters.count == 1 ? "one voter" : "\(view.voters.count) voters"
            findings.append(
                warning(
                    "the cluster has \(count), so it is unavailable while a member restarts",
                    "upgrade when clients can tolerate the downtime, or add members first"))
        }
        if let target = view.downgradeTarget ?? stored.values.lazy.compactMap(\.downgradeTarget).first {
            findings.append(
                blocker(
                    "a downgrade to \(TargetRelease(minorOf: target)?.line ?? target) is in progress",
                    "complete it, or cancel it with the action downgrade and cancel: true"))
        }
        return findings
    }

    private var alarms: [UpgradeFinding] {
        view.alarms.map { alarm in
            let member = view.member(alarm.member).map { "\($0.reference)" } ?? "a removed member"
            let cure =
                alarm.name == .corrupt
                ? """
                run check-hash to find the member whose data differs, and replace that member
                """ : "reclaim space and clear the alarm with the playbook space-recovery"
            return blocker("the alarm \(alarm.name) is raised at \(member)", cure)
        }
    }

    // MARK: What the cluster keeps

    private var authentication: [UpgradeFinding] {
        guard stored.values.contains(where: \.isAuthEnabled), target.line == "3.5", let oldest = releases.first,
            ServerVersion.isOlder(oldest, "3.5.0")
        else { return [] }
        return [
            warning(
                """
                authentication is on, and etcd does not support a rolling upgrade from 3.4 to 3.5 with authentication \
                enabled: members that still run 3.4 reject logins in the meantime
                """,
                """
                disable authentication with auth-disable until every member runs 3.5, or keep authentication enabled; \
                in that case, do not change any user or role, and expect failed logins
                """)
        ]
    }
}

extension TargetRelease {
    /// Whether the rules here include this minor version.
    fileprivate var isKnown: Bool { major != 3 || minor <= 7 }

    /// The release that every member must run before an upgrade to this minor version; nil for any of the previous one.
    var neededBefore: String? { Self.needed[line] }

    private static let needed = ["3.6": "3.5.26", "3.7": "3.6.11"]
}
