package import ClusterObservation

/// The members of a cluster, and their difference if one was proven.
package struct MemberComparison: Sendable {
    package var view: ClusterView
    package var difference: RevisionDifference?

    package init(_ view: ClusterView, _ difference: RevisionDifference?) {
        self.view = view
        self.difference = difference
    }
}

/// The side that a history has its snapshots and changes from, in a cluster whose members are known to differ.
///
/// A difference cannot be proven at every moment, so this is kept until the members of the other side are gone.
package struct FollowedSide: Codable, Sendable, Equatable {
    /// The hexadecimal IDs of the members that have the data of the history.
    package var members: Set<String>
    /// Those of the members that were proven to have other data.
    package var others: Set<String>

    package init(members: Set<String>, others: Set<String>) {
        self.members = members
        self.others = others
    }
}

/// Which members a `follow` process reads from next.
package struct SideChoice: Sendable {
    /// Nil if any member will do.
    package var side: FollowedSide?
    /// Whether the history so far may have data of another side, so that it must not be continued.
    package var beginsAgain = false

    /// - Parameter known: the side of the history so far; nil if no difference was known, so that any member may have
    ///   sent a part of it.
    package init(after known: FollowedSide?, _ comparison: MemberComparison) {
        let listed = Set(comparison.view.members.map(\.hexID))
        let serving = Set(comparison.view.servingVoters.map(\.hexID))
        let own = known?.members.intersection(listed) ?? []
        let foreign = known?.others.intersection(listed) ?? []
        if let sides = comparison.difference?.sides {
            let groups = sides.all.map { Set($0.members.map(\.hexID)) }
            let usable = groups.filter { !$0.isDisjoint(with: serving) }
            let hasMajority = sides.majority != nil && usable.first == groups.first
            // Without a majority, which may only be restarting, nothing speaks for a change of sides.
            let familiar = usable.first { !$0.isDisjoint(with: own) } ?? usable.first { $0.isDisjoint(with: foreign) }
            let chosen = hasMajority ? groups[0] : familiar ?? usable.first ?? groups[0]
            let rest = Set(groups.joined()).subtracting(chosen)
            beginsAgain = own.isDisjoint(with: chosen) || !own.isDisjoint(with: rest)
            side = FollowedSide(
                members: beginsAgain ? chosen : own.union(chosen),
                others: beginsAgain ? rest : foreign.union(rest).subtracting(chosen))
        } else if foreign.isEmpty || own.isEmpty {
            beginsAgain = known != nil && own.isEmpty
        } else if !own.isDisjoint(with: serving) || serving.isEmpty {
            side = FollowedSide(members: own, others: foreign)
        } else {
            beginsAgain = true
            let unproven = serving.subtracting(foreign)
            let next =
                unproven.isEmpty
                ? FollowedSide(members: serving, others: own) : FollowedSide(members: unproven, others: foreign)
            side = next.others.isEmpty ? nil : next
        }
    }
}
