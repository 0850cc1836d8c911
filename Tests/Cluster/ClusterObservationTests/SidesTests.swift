import ClusterObservation
import PlaybookRecord
import Testing

@Suite("Which members belong together")
struct SidesTests {
    private static func view(voters: UInt64, leader: UInt64 = 1, learner: UInt64? = nil) -> ClusterView {
        let ids = Array(1...voters) + [learner].compactMap(\.self)
        let members = ids.map {
            MemberView(id: $0, name: "m\($0)", isLearner: $0 == learner, status: MemberStatus(leader: leader))
        }
        return ClusterView(id: 9, members: members)
    }

    /// - Parameter gaps: two digits for each, the member that is behind and the member that is ahead.
    private static func difference(_ gaps: [UInt64], in view: ClusterView) throws -> RevisionDifference {
        let proven = Set(gaps.map { RevisionRounds.Gap(behind: $0 / 10, ahead: $0 % 10) })
        return try #require(RevisionDifference(proven, revisions: [:], in: view))
    }

    @Test(
        "The majority is the first side, whether it is ahead or behind",
        arguments: [
            (3, [31, 32], ["m1 and m2 (the majority)", "m3"]),
            (3, [13, 23], ["m1 and m2 (the majority)", "m3"]),
            (3, [31], ["m1", "m3"]),
            (3, [21, 31, 32], ["m1", "m2", "m3"]),
            (5, [41, 42, 43, 51], ["m1, m2 and m3 (the majority)", "m4 and m5"]),
            (5, [14, 24, 34, 51, 52, 53, 54], ["m1, m2 and m3 (the majority)", "m4", "m5"]),
            // m3 is only known to be ahead of m5, so it may belong to m4 as well.
            (5, [14, 24, 51, 52, 53, 54], ["m1 and m2", "m4", "m5"]),
        ] as [(UInt64, [UInt64], [String])])
    func sides(voters: UInt64, gaps: [UInt64], expected: [String]) throws {
        #expect(try Self.difference(gaps, in: Self.view(voters: voters)).sides.all.map(\.words) == expected)
    }

    @Test("Without a majority, a voter that has never run is named as the new member")
    func unstartedVoter() {
        var view = Self.view(voters: 1, leader: 0)
        view.members.append(MemberView(id: 0xab, name: ""))
        #expect(ClusterAssessment(view).firstRemedy()?.help?.hasPrefix("start the new member ab. ") == true)
        view.members[1] = MemberView(id: 0xab, name: "m2")
        #expect(ClusterAssessment(view).firstRemedy()?.help?.hasPrefix("start m2 again. ") == true)
    }

    @Test("A learner makes no majority")
    func learner() throws {
        #expect(try Self.difference([21, 24], in: Self.view(voters: 3, learner: 4)).sides.majority == nil)
    }

    @Test("A replacement copies the side that stays, even if that is the minority")
    func keptSide() throws {
        let sides = try Self.difference([13, 23], in: Self.view(voters: 3)).sides
        #expect([3, 1, nil].map { sides.side(keptWithout: $0)?.names } == ["m1 and m2", "m3", "m1 and m2"])
        #expect(try Self.difference([31], in: Self.view(voters: 3)).sides.side(keptWithout: 2) == nil)
    }

    @Test("Advice that replace-member cannot carry out begins with the leadership")
    func leaderFirst() throws {
        let gaps: [UInt64] = [31, 32, 34]
        let led = try Self.difference(gaps, in: Self.view(voters: 3, leader: 3, learner: 4))
        #expect(led.remedy.command == ["do", "move-leader", "to=id:1"])
        #expect(try Self.difference(gaps, in: Self.view(voters: 3, learner: 4)).remedy.command?.first == "snapshot")
    }
}
