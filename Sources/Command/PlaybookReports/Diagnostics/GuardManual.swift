import PlaybookRecord

/// The manual of guards: what each one checks, before which changes, and how to override it.
package enum GuardManual {
    private struct Entry {
        var name: String
        var checks: String
        /// Nil if nothing overrides it.
        var override: String?

        init(_ rule: Guard, _ checks: String, override: String? = nil) {
            self.init(rule.name, checks, override: override)
        }

        init(_ name: String, _ checks: String, override: String? = nil) {
            self.name = name
            self.checks = checks
            self.override = override
        }

        /// The changes before which it is checked.
        var changes: String {
            GuardManual.changes.filter { GuardManual.guards(of: $0.change).contains(name) }.map(\.words)
                .joined(separator: ", ")
        }
    }

    /// The names of all guards.
    package static var names: [String] { entries.map(\.name) }

    /// The names of the guards that changes have.
    package static var namesInUse: Set<String> { Set(changes.flatMap { guards(of: $0.change) }) }

    private static func guards(of change: Change) -> [String] {
        change.facts.guards.map(\.name) + (change == .auth(.enabled) ? [Guard.noLockout] : [])
    }

    /// The entries of some guards, for a terminal.
    package static func text(of names: [String], style: ReportStyle = .plain) -> String {
        var page = TextPage(style)
        for (index, entry) in entries.filter({ names.contains($0.name) }).enumerated() {
            if index > 0 { page.line() }
            page.line(style.paint("guard \(entry.name)", .strong))
            page.prose(entry.checks.filter { $0 != "`" })
            page.prose("Checked before: \(entry.changes.filter { $0 != "`" }).")
            page.prose("Override: \(entry.override?.filter { $0 != "`" } ?? "none").")
        }
        return page.text
    }

    /// The table in `docs/explanations/guards.md`.
    package static var markdown: String {
        "| guard | checks | before | override |\n| --- | --- | --- | --- |\n"
            + entries.map { "| `\($0.name)` | \($0.checks) | \($0.changes) | \($0.override ?? "none") |\n" }.joined()
    }

    private static let member = MemberReference(id: "", name: "")

    /// One change of each kind that has guards.
    private static let changes: [(change: Change, words: String)] = [
        (.file(path: "", source: member), "`snapshot`"), (.revision(0), "`compact`"),
        (.defragment(member, estimate: nil), "`defragment`"), (.restart(member, command: []), "`restart`"),
        (.alarm(name: "NOSPACE", member: member), "`alarm-disarm`"),
        (.leader(to: member), "a leadership transfer"),
        (.memberAdd(peerURLs: [], learner: true), "adding a learner"),
        (.memberAdd(peerURLs: [], learner: false), "adding a voter"), (.memberPromote(member), "`member-promote`"),
        (.memberRemove(member), "`member-remove`"), (.memberUpdate(member, peerURLs: []), "`member-update`"),
        (.auth(.enabled), "changes of users and roles"), (.downgrade(to: nil), "a downgrade"),
    ]

    private static let entries = [
        Entry(.leaderAndQuorum, "There is a leader, and a majority of the voters serves requests."),
        Entry(
            .noCorruption(except: nil),
            "No CORRUPT alarm is raised. That alarm can still be disarmed, and its member removed."),
        Entry(
            .votersHealthy,
            """
            Every voter is healthy. A member can also be added or promoted if the healthy voters remain a majority; \
            older etcd versions add a member only if all voters are healthy.
            """,
            override:
                "for `defragment` and `restart`, `allow-downtime: true`; it only warns under a NOSPACE alarm, or if the member to restart is down"
        ),
        Entry(
            .votersCaughtUp, "No voter is more than 5,000 raft entries behind the leader.",
            override: "`allow-downtime: true`; it only warns under a NOSPACE alarm"),
        Entry(
            .othersHaveQuorum(member),
            "Without this member, a majority of the voters is healthy and can reach each other.",
            override: "`allow-downtime: true`"),
        Entry(
            .safeToDefragment(member),
            "The member does not run etcd 3.5.0 to 3.5.5, which can lose data during a defragmentation.",
            override: "`allow-risky-release: true`"),
        Entry(
            .canLead(member),
            "The new leader is a healthy voter, and reaches every healthy voter. Its disk is not much slower than "
                + "the leader's.",
            override: "`move-leader` with `even-if-worse: true`, for peer connections and disks"),
        Entry(
            .removable(member),
            "The member is known to be down. A majority of the remaining voters is healthy and can reach each other.",
            override:
                """
                `even-if-healthy: true` if it is healthy; `even-if-unproven: true` if no member can confirm that it is \
                down; the majority check has no override
                """
        ),
        Entry(
            Guard.noLockout,
            "With the resulting permissions, this run still has the role root, and the Kubernetes API server can still "
                + "read and write its keys.", override: "`even-if-locked-out: true`"),
        Entry(.onlyLearner, "There is no other learner. From etcd 3.6, it only warns."),
        Entry(.notSecondVoter, "A cluster of one member gets its second voter as a learner first."),
        Entry(.learnerCaughtUp(member), "The learner responds, and has caught up. It only warns."),
        Entry(
            .sourceAnswers(nil), "The member that sends the snapshot responds. A lost quorum or an alarm only warns."),
    ]
}
