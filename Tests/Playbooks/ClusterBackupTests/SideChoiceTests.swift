import ClusterBackup
import ClusterObservation
import Testing

@Suite("Which side a follower reads from")
struct SideChoiceTests {
    private static let majority = FollowedSide(members: ["1", "2"], others: ["3"])
    private static let minority = FollowedSide(members: ["3"], others: ["1", "2"])

    /// - Parameter gaps: two digits for each, the member that is behind and the member that is ahead.
    private static func choice(
        after known: FollowedSide?, gaps: [UInt64] = [], members: [UInt64] = [1, 2, 3], down: Set<UInt64> = []
    ) -> SideChoice {
        let listed = members.map {
            MemberView(id: $0, name: "m\($0)", status: down.contains($0) ? nil : MemberStatus(leader: 1))
        }
        let view = ClusterView(id: 9, members: listed)
        let proven = Set(gaps.map { RevisionRounds.Gap(behind: $0 / 10, ahead: $0 % 10) })
        return SideChoice(after: known, MemberComparison(view, RevisionDifference(proven, revisions: [:], in: view)))
    }

    @Test("In a sound cluster, any member will do")
    func sound() {
        let choice = Self.choice(after: nil, down: [1])
        #expect(choice.side == nil && !choice.beginsAgain)
    }

    @Test("It begins again on the majority, unless it is known to be there", arguments: [[31, 32], [13, 23]])
    func prefersMajority(gaps: [UInt64]) {
        for known in [nil, Self.minority, Self.majority] {
            let choice = Self.choice(after: known, gaps: gaps)
            #expect(choice.side == Self.majority && choice.beginsAgain == (known != Self.majority))
        }
    }

    @Test("It stays while a member of the majority restarts, or while nothing is proven", arguments: [[23], []])
    func stays(gaps: [UInt64]) {
        let choice = Self.choice(after: Self.majority, gaps: gaps, down: [1])
        #expect(choice.side == Self.majority && !choice.beginsAgain)
    }

    @Test("It begins again if only the other side serves, or if its own side has split")
    func changes() {
        let alone = Self.choice(after: Self.majority, down: [1, 2])
        #expect(alone.side == Self.minority && alone.beginsAgain)
        #expect(Self.choice(after: Self.majority, gaps: [21, 31]).beginsAgain)
    }

    @Test("After the repair, only the history of the side that was kept continues")
    func repaired() {
        let kept = Self.choice(after: Self.majority, members: [1, 2, 4])
        #expect(kept.side == nil && !kept.beginsAgain)
        let replaced = Self.choice(after: Self.minority, members: [1, 2, 4])
        #expect(replaced.side == nil && replaced.beginsAgain)
    }
}
