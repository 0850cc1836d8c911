package import PlaybookRecord

/// Members that have applied the same raft log, and have different revisions. etcd raises no alarm for that by default.
///
/// It changes no member's health, because such a member still votes.
package struct RevisionDifference: Sendable {
    /// The members with a lower revision than another member, in the order of their names.
    package let behind: [MemberView]
    /// The members with a higher revision than another member, and a lower revision than none.
    private let ahead: [MemberView]
    private let revisions: [UInt64: Int64]
    /// Whether a majority of the voters is ahead of each member that is behind.
    private let isMajorityAhead: Bool
    private let hasLearner: Bool

    /// Nil if no gap is between two members of the view.
    package init?(_ gaps: Set<RevisionRounds.Gap>, revisions: [UInt64: Int64], in view: ClusterView) {
        let gaps = gaps.filter { view.member($0.behind) != nil && view.member($0.ahead) != nil }
        guard !gaps.isEmpty else { return nil }
        let members = view.members.sorted { $0.name < $1.name }
        let lower = Set(gaps.map(\.behind))
        let higher = Set(gaps.map(\.ahead)).subtracting(lower)
        behind = members.filter { lower.contains($0.id) }
        ahead = members.filter { higher.contains($0.id) }
        self.revisions = revisions
        isMajorityAhead = lower.allSatisfy { id in
            let witnesses = view.voters.filter { gaps.contains(.init(behind: id, ahead: $0.id)) }
            return witnesses.count { higher.contains($0.id) } >= view.quorum
        }
        hasLearner = !view.learners.isEmpty
    }

    /// The members to look at: the minority, or else those that are behind.
    package var suspects: [MemberView] {
        isMajorityAhead || ahead.isEmpty || behind.count <= ahead.count ? behind : ahead
    }

    /// What is wrong, as the beginning of a message.
    package var problem: String {
        guard isMajorityAhead else { return "members hold different data" }
        return "members hold different data: \(Self.names(behind)) \(behind.count == 1 ? "has" : "have") lost writes"
    }

    /// Both sides, as a sentence.
    package var figures: String {
        let sides = [behind, ahead].filter { !$0.isEmpty }.map { side in
            HumanValue.list(side.map { "\($0.shortName) has revision \(revisions[$0.id] ?? 0)" })
        }
        return sides.joined(separator: ", but ") + ", and raft lag does not explain that."
    }

    /// The text for a job that continues.
    package var warning: String { "\(problem). \(figures) For the repair, run etcd-playbook health" }

    /// The replacement of a minority that is behind. In any other case, only the operator knows which side is right.
    package var remedy: Remedy {
        let member = suspects[0]
        let name = member.shortName
        let save = ["snapshot", "save", "member-\(member.hexID).db", "from=id:\(member.hexID)"]
        guard isMajorityAhead else {
            let other = (behind + ahead).first { one in !suspects.contains { $0.id == one.id } }
            return Remedy(
                help: """
                    remove no member yet, because either side may have the right data. Save a snapshot of \(name), and \
                    another with from=\(other?.shortName ?? "NAME"). Compare the two files with etcd-playbook diff. Then \
                    replace each wrong member with the playbook replace-member, and set its input diverged
                    """, command: save)
        }
        // The playbook cannot add a second learner, and would give a vote to a member that had none.
        guard !hasLearner else {
            return Remedy(
                help: """
                    save a snapshot of \(name). Then remove that member with member-remove and even-if-healthy, and add \
                    it again with an empty data directory
                    """, command: save)
        }
        let inputs = [
            "failed=id:\(member.hexID)", "name=\(member.name)", "peer_url=\(member.peerURLs.first ?? "")",
            "diverged=true",
        ]
        return Remedy(
            help: """
                replace \(name), and keep clients away from it until then, because their writes may reach only that \
                member. The run saves a snapshot of it first, and tells you when to start it with an empty data directory
                """, command: ["run", "replace-member"] + inputs.flatMap { ["--set", $0] })
    }

    private static func names(_ members: [MemberView]) -> String { HumanValue.list(members.map(\.shortName)) }
}

extension ClusterView {
    /// Says whose revisions cannot be compared although they work; nil if there is no such member.
    package var uncomparedRevisions: String? {
        let hidden = members.filter { $0.status == nil && $0.isWorking }.map(\.shortName).sorted()
        guard members.count > 1, !hidden.isEmpty else { return nil }
        return "lost writes on \(HumanValue.list(hidden)), whose status cannot be read"
    }
}
