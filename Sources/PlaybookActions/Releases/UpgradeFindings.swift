import ClusterObservation
import EtcdClient
import EtcdSnapshot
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
            "this version of etcd-playbook does not know etcd \(target.line), so it may miss blockers",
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
                            ? ClusterView.respondingWithErrors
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
                """ : ClusterView.reclaimSpace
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

/// How the members in the databases differ from those that the cluster lists.
///
/// Up to 3.5 the servers take the members from another store, so a difference stays unnoticed. 3.6 takes them from its
/// database: a member that was removed returns, and a voter can become a learner. Each member has its own database, and
/// only some of them may be wrong.
extension UpgradeFacts {
    var differences: [UpgradeFinding] {
        var owners: [Difference: [String]] = [:]
        var found: [Difference] = []
        for member in view.members {
            for difference in differences(in: stored[member.id], of: member) {
                if owners[difference] == nil { found.append(difference) }
                owners[difference, default: []].append(member.shortName)
            }
        }
        return found.map { difference in
            let names = (owners[difference] ?? []).joined(separator: ", ")
            return UpgradeFinding(
                usesDatabase ? .blocker : .warning, "\(difference.what) in the database of \(names)",
                cure: difference.cure)
        } + unread
    }

    /// What is wrong in a database, and the cure.
    private struct Difference: Hashable {
        var what: String
        var cure: String
    }

    private func differences(in stored: StoredCluster?, of owner: MemberView) -> [Difference] {
        guard let stored else { return [] }
        let listed = Dictionary(view.members.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        let known = Set(stored.members.map(\.id))
        return stored.members.compactMap { member in
            listed[member.id].map { difference(member, $0, owner) } ?? removed(member, owner)
        }
            + view.members.filter { !known.contains($0.id) }.map { member in
                Difference(
                    what: "\(member.reference) is missing",
                    cure: "restart \(member.shortName): it adds itself to all databases when it starts")
            }
    }

    /// Databases that could not be compared.
    private var unread: [UpgradeFinding] {
        let members = view.members.filter { unreadable[$0.id] != nil }
        let failures = Dictionary(grouping: members) { unreadable[$0.id]?.message }
        return failures.sorted { $0.value[0].id < $1.value[0].id }.map { message, members in
            let failure = unreadable[members[0].id]
            return UpgradeFinding(
                usesDatabase ? .blocker : .warning,
                """
                the members in the database of \(members.map(\.shortName).joined(separator: ", ")) could not be \
                compared with the cluster's member list: \(message ?? "")
                """,
                cure: failure?.kind == .denied || failure?.code == .userNotFound
                    ? "run the check as a user with the role root" : failure?.help ?? "run the check again")
        }
    }

    private func removed(_ member: DatabaseMember, _ owner: MemberView) -> Difference {
        let name = MemberReference(id: String(member.id, radix: 16), name: member.name)
        return Difference(
            what: "\(name) is not in the cluster any more, but still", cure: repaired(by: "3.5.26", owner))
    }

    private func difference(_ stored: DatabaseMember, _ member: MemberView, _ owner: MemberView) -> Difference? {
        if stored.isLearner != member.isLearner, !member.isMislisted {
            let (right, wrong) = member.isLearner ? ("a learner", "a voter") : ("a voter", "a learner")
            // A member announces itself when it starts, and that corrects its record in those that already run the fix.
            let isFixed = usesDatabase && owner.version.map { !ServerVersion.isOlder($0, "3.5.24") } == true
            return Difference(
                what: "\(member.reference) is \(right), but \(wrong)",
                cure: isFixed
                    ? "restart \(member.reference): the restart repairs this on all members that run 3.5.24 or later"
                    : repaired(by: "3.5.24", owner))
        }
        guard Set(stored.peerURLs) != Set(member.peerURLs) else { return nil }
        return Difference(
            what: "\(member.reference) has the peer URLs \(member.peerURLs.joined(separator: ", ")), but "
                + stored.peerURLs.joined(separator: ", "), cure: repaired(by: "3.5.20", owner))
    }

    /// Whether the new release takes the members from the database.
    private var usesDatabase: Bool { target.minor >= 6 }

    /// Members repair their own database when they start.
    private func repaired(by release: String, _ owner: MemberView) -> String {
        guard usesDatabase else {
            return "no step is needed now: members of \(release) and later repair this when they start"
        }
        let isNewEnough = owner.version.map { !ServerVersion.isOlder($0, release) } ?? false
        return isNewEnough
            ? """
            restart the members whose database is affected, one at a time: etcd \(release) and later repair this \
            when they start
            """
            : "upgrade every member to the newest 3.5 first: \(release) and later repair this when they start"
    }
}

extension MemberView {
    /// The name, or the id if it has none.
    fileprivate var shortName: String { name.isEmpty ? hexID : name }
}

/// Keys and log entries of older releases that the new one cannot read.
extension UpgradeFacts {
    /// Keys and requests of the v2 API, with which 3.6 does not start.
    var legacy: [UpgradeFinding] {
        guard losesLegacyKeys else { return [] }
        let shown = view.members.compactMap { member -> (member: String, names: [String])? in
            guard case .shown(let names)? = legacyKeys[member.id] else { return nil }
            return (member: "\(member.reference)", names: names)
        }
        if let first = shown.first(where: { !$0.names.isEmpty }) {
            let names = first.names.prefix(3).joined(separator: ", ") + (first.names.count > 3 ? ", …" : "")
            return [
                blocker(
                    "\(first.member) has keys of the v2 API (\(names)), and etcd \(target.line) does not start with them",
                    "move them to v3 and delete them, with the playbook leave-v2")
            ]
        }
        guard shown.isEmpty else {
            return [
                blocker(
                    """
                    the v2 API is enabled on \(shown.map(\.member).joined(separator: ", ")): v2 requests may still be \
                    in the raft log, and etcd \(target.line) does not start if the log contains any
                    """,
                    """
                    restart every member one at a time, without --enable-v2 and with --snapshot-count=1. Then check \
                    again, and install \(target.line) with neither flag
                    """)
            ]
        }
        return [
            warning(
                """
                keys of the v2 API cannot be checked from this host, and etcd \(target.line) does not start if any \
                exist
                """,
                """
                if the v2 API was ever used, run \"etcdutl check v2store --data-dir DIRECTORY\" of etcd 3.5.32 or \
                later on each host
                """)
        ]
    }

    /// Members of 3.5 wrote their names and the cluster's version into the raft log in a form that 3.7 cannot read.
    var oldRequests: [UpgradeFinding] {
        let uncertain = view.members.filter { uncertainLogs.contains($0.id) }
        func finding(_ members: [MemberView], _ cure: String) -> UpgradeFinding? {
            guard !members.isEmpty else { return nil }
            let names = members.map { "\($0.reference)" }.joined(separator: ", ")
            return blocker(
                "requests of etcd 3.5 may still be in the raft log of \(names), and etcd \(target.line) does not start with "
                    + "them", cure)
        }
        return [
            finding(
                uncertain.filter { $0.raftLog != nil },
                "restart these members with --snapshot-count=1, one at a time, and check again; then install "
                    + "\(target.line) without that flag"),
            finding(
                uncertain.filter { $0.raftLog == nil },
                """
                the /metrics endpoint of these members would show whether such requests remain, but cannot be read \
                from this host: use the client URLs of the members themselves
                """
            ),
        ].compactMap(\.self)
    }

    /// Checks whether requests of 3.5 can still be in the raft logs, from which a member that starts reads everything after
    /// its last raft snapshot. If nothing proves that there are none, the members are made to write a new raft snapshot.
    ///
    /// A cluster that is not ready for other reasons is left alone.
    mutating func checkRaftLogs(_ cluster: ClusterReader) async throws(StepFailure) {
        guard target.line == "3.7", findings.allSatisfy({ $0.severity != .blocker }), !view.wasCreatedByItsLeader else {
            return
        }
        let before = await cluster.raftLogs(of: view)
        for member in view.members {
            guard let version = member.version, ServerVersion.isOlder(version, "3.7.0") else { continue }
            // The last request of 3.5 came before the change of the cluster's version to 3.6.
            let beginsLater = member.raftLog?.clusterVersion == "3.6" && before[member.id]?.versionChanges == 0
            if !beginsLater { uncertainLogs.insert(member.id) }
        }
        guard uncertainLogs.allSatisfy({ before[$0] != nil }) else { return }
        // Members write a raft snapshot after 10,000 entries, or after the number in --snapshot-count.
        for count in [5, 5] + Array(repeating: 1_000, count: 10) where !uncertainLogs.isEmpty {
            cluster.wait(for: "the members to write a raft snapshot")
            do throws(StepFailure) { try await cluster.addRaftEntries(count) } catch {
                guard ![.cancelled, .stopped].contains(error.kind) else { throw error }
                return
            }
            let now = await cluster.raftLogs(of: view)
            uncertainLogs = uncertainLogs.filter { now[$0]?.snapshots ?? 0 <= before[$0]?.snapshots ?? 0 }
        }
    }

    // MARK: Flags

    /// Flags of the members' processes that the new release does not know.
    var unknownFlags: [UpgradeFinding] {
        var members: [[String]: [String]] = [:]
        for member in view.members where member.version.map({ TargetRelease(minorOf: $0)?.line != target.line }) ?? true
        {
            let flags = (arguments[member.id] ?? []).filter(target.removes)
            if !flags.isEmpty { members[flags, default: []].append("\(member.reference)") }
        }
        return members.sorted { $0.value[0] < $1.value[0] }.map { flags, members in
            let replacements = target.replacements(of: flags)
            return warning(
                "etcd \(target.line) does not start with these flags of \(members.joined(separator: ", ")): "
                    + flags.joined(separator: " "),
                "when you install \(target.line), remove them"
                    + (replacements.isEmpty ? "" : " and write instead: " + replacements.joined(separator: " ")))
        }
    }

    /// The member of this host, with its settings.
    private var ownMember: (member: MemberView, settings: MemberSettings)? {
        guard let settings = local.found,
            let member = view.members.first(where: {
                !Set($0.peerURLs).isDisjoint(with: settings.peerURLs) && $0.name == settings.name
            })
        else { return nil }
        return (member, settings)
    }

    private func isUpgraded(_ member: MemberView) -> Bool {
        member.version.map { TargetRelease(minorOf: $0)?.line == target.line } ?? false
    }

    /// Variables and entries of the configuration file that the new release ignores.
    var droppedSettings: [UpgradeFinding] {
        guard let (member, settings) = ownMember, !isUpgraded(member) else { return [] }
        let given = MemberSettings.flags(in: (arguments[member.id] ?? [])[...])
        let dropped = settings.flags.filter { flag in
            target.removes(flag) && !MemberSettings.flags(in: [flag]).keys.contains { given[$0] != nil }
        }
        guard !dropped.isEmpty else { return [] }
        let replacements = target.replacements(of: dropped)
        return [
            warning(
                """
                etcd \(target.line) no longer has these settings of \(member.reference), which are in \(settings.path) \
                or a file that it references: \(dropped.joined(separator: " "))
                """,
                """
                etcd silently ignores these settings in environment variables and in its configuration file, so remove \
                them on every host
                """
                    + (replacements.isEmpty ? "" : " and write instead: " + replacements.joined(separator: " ")))
        ]
    }

    /// What could not be read, and so may still stand in the way.
    package var unchecked: [String] {
        func gap(_ what: String, of members: [MemberView], _ reason: String) -> String? {
            members.isEmpty ? nil : "\(what) of \(members.map(\.shortName).sorted().joined(separator: ", ")): \(reason)"
        }
        let waiting = view.members.filter { $0.isReachable && !isUpgraded($0) && target.removesSettings }
        return [
            gap("the votes", of: view.members.filter { $0.metricsGap != nil }, "/metrics cannot be read"),
            gap("the flags", of: waiting.filter { arguments[$0.id] == nil }, "/debug/vars cannot be read"),
            gap(
                "the ETCD_ variables and configuration files", of: waiting.filter { $0.id != ownMember?.member.id },
                local.gap ?? "run this check on each member's host to include them"),
        ].compactMap(\.self)
    }
}

extension ClusterView {
    /// Whether the process that leads now has written the whole raft log, with members that have never restarted since.
    ///
    /// A new cluster elects its first leader in term 2, and a leader that restarts loses its term. Each member that starts
    /// announces itself once.
    fileprivate var wasCreatedByItsLeader: Bool {
        guard let leader, leader.status?.raftTerm == 2, members.allSatisfy(\.isReachable) else { return false }
        return leader.raftLog?.announcements == members.count
    }
}

extension TargetRelease {
    /// Whether this minor version has removed the flag of an argument such as `--debug` or `--proxy=on`.
    fileprivate func removes(_ argument: String) -> Bool {
        guard argument.hasPrefix("-") else { return false }
        let name = Self.name(of: argument)
        return Self.removed[line]?.contains(name) == true || line == "3.7" && name.hasPrefix("experimental-")
            || line == "3.5" && argument.hasSuffix("logger=capnslog")
    }

    /// Whether this minor version has removed any flag.
    fileprivate var removesSettings: Bool { Self.removed[line] != nil }

    /// Whether this minor version or an earlier one has removed the flag of an argument.
    func lacks(_ argument: String) -> Bool {
        Self.removed.keys.compactMap { TargetRelease($0) }.contains { $0.minor <= minor && $0.removes(argument) }
    }

    /// The arguments that this minor version has in place of removed ones.
    func replacements(of arguments: [String]) -> [String] {
        guard line == "3.7" else { return [] }
        let features = arguments.compactMap { argument in
            Self.features[Self.name(of: argument)].map { "\($0)=\(argument.hasSuffix("=false") ? "false" : "true")" }
        }
        let others = arguments.filter { Self.features[Self.name(of: $0)] == nil && $0.contains("experimental-") }
        return (features.isEmpty ? [] : ["--feature-gates=" + features.joined(separator: ",")])
            + others.map { "--" + Self.name(of: $0).dropFirst("experimental-".count) }
    }

    private static func name(of argument: String) -> String {
        String(argument.drop { $0 == "-" }.prefix { $0 != "=" })
    }

    private static let removed: [String: Set<String>] = [
        "3.5": ["debug", "log-output", "log-package-levels", "experimental-backend-bbolt-freelist-type"],
        "3.6": [
            "enable-v2", "experimental-enable-v2v3", "proxy", "proxy-dial-timeout", "proxy-failure-wait",
            "proxy-read-timeout", "proxy-refresh-interval", "proxy-write-timeout",
        ],
        "3.7": ["discovery", "discovery-proxy"],
    ]

    /// The feature gates that replace flags.
    private static let features = [
        "experimental-compact-hash-check-enabled": "CompactHashCheck",
        "experimental-enable-lease-checkpoint": "LeaseCheckpoint",
        "experimental-enable-lease-checkpoint-persist": "LeaseCheckpointPersist",
        "experimental-initial-corrupt-check": "InitialCorruptCheck",
        "experimental-stop-grpc-service-on-defrag": "StopGRPCServiceOnDefrag",
        "experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
    ]
}
