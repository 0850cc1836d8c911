/// What the links between the members, and their disks, mean for the quorum and the leadership.
extension ClusterView {
    /// How many voters work and can reach each other.
    ///
    /// - Parameters:
    ///   - member: the id of a member that does not count.
    ///   - required: the majority in question. Up to it, it is enough that the voters reach the leader, if that stays.
    package func availableVoters(without member: String? = nil, required: Int) -> Int {
        let working = voters.filter { $0.isWorking && $0.hexID != member }
        let linked = Self.mostLinked(among: working)
        guard linked < working.count, let leader, working.contains(where: { $0.id == leader.id }) else { return linked }
        return max(linked, min(working.count, required))
    }

    /// Says which links are unknown, if the majority without a member depends on them; nil otherwise.
    package func untestedLinks(without member: String, required: Int) -> String? {
        let untested = voters.filter { $0.isWorking && $0.hasUntestedLinks && $0.hexID != member }
        var worst = self
        for (index, end) in members.enumerated() where end.hasUntestedLinks {
            worst.members[index].missingLinks.formUnion(untested.map(\.id).filter { $0 != end.id })
        }
        guard untested.count > 1, worst.availableVoters(without: member, required: required) < required else {
            return nil
        }
        let names = untested.map { "\($0.reference)" }.sorted().joined(separator: ", ")
        let cause =
            untested.allSatisfy { ClusterObserver.overcounts($0, among: members) }
            ? "while another member runs an older etcd" : "because their /metrics were unavailable or inconclusive"
        return """
            the cluster keeps its quorum only if the other voters can reach each other, which could not be tested for \
            \(names) \(cause): check the network between their peer URLs, or use move-leader first
            """
    }

    private static func mostLinked(among members: [MemberView]) -> Int {
        for member in members {
            guard let other = members.first(where: { member.missingLinks.contains($0.id) }) else { continue }
            return [member, other].map { left in mostLinked(among: members.filter { $0.id != left.id }) }.max() ?? 0
        }
        return members.count
    }

    /// The working voters that a member cannot reach.
    package func unlinked(from member: MemberView) -> [MemberView] {
        voters.filter { $0.isWorking && member.missingLinks.contains($0.id) }
    }

    /// The two voters of each missing link.
    var unlinkedPairs: [(MemberView, MemberView)] {
        voters.flatMap { member in
            unlinked(from: member).filter { (member.name, member.id) < ($0.name, $0.id) }.map { (member, $0) }
        }
    }

    /// Each missing link between two voters, in words.
    package var missingLinks: [String] {
        unlinkedPairs.map { "\($0.reference) and \($1.reference) cannot reach each other" }
    }

    /// Why the disk of a member makes it a worse leader than the present one; nil if it does not.
    package func slowerDisk(of member: MemberView) -> String? {
        guard let disk = member.disk, let own = leader?.disk, disk.isMuchSlower(than: own) else { return nil }
        func words(_ disk: DiskSpeed) -> String { "\(Int((disk.mean / .milliseconds(1)).rounded(.up)))ms" }
        return """
            the disk of \(member.reference) takes \(words(disk)) per fsync, while the leader's disk takes \
            \(words(own))
            """
    }
}
