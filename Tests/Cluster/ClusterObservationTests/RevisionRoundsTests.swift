import ClusterObservation
import PlaybookRecord
import Testing

@Suite("What statuses prove about lost writes")
struct RevisionRoundsTests {
    private static func status(_ revision: Int64, applied: UInt64, committed: UInt64? = nil) -> MemberStatus {
        MemberStatus(revision: revision, leader: 1, raftIndex: committed ?? applied, raftAppliedIndex: applied)
    }

    /// - Parameter pairs: the statuses of the members 1 and 2 in each round.
    private static func gaps(_ pairs: (MemberStatus, MemberStatus)...) -> Set<RevisionRounds.Gap> {
        var rounds = RevisionRounds()
        for (first, second) in pairs { rounds.add([1: first, 2: second]) }
        return rounds.proven
    }

    @Test("A lower revision at the same index is a proof, but not in one round")
    func sameIndex() {
        let pair = (Self.status(13, applied: 20), Self.status(12, applied: 20))
        #expect(Self.gaps(pair).isEmpty)
        #expect(Self.gaps(pair, pair) == [.init(behind: 2, ahead: 1)])
    }

    @Test("Each entry of lag explains one revision", arguments: [(5, true), (6, false)])
    func lag(missing: Int64, isExplained: Bool) {
        let pair = (Self.status(13, applied: 20), Self.status(13 - missing, applied: 15, committed: 20))
        #expect(Self.gaps(pair, pair).isEmpty == isExplained)
    }

    @Test("A revision that was read before the index, or that an entry in progress has raised, proves nothing")
    func tornStatus() {
        let leader = Self.status(13, applied: 20)
        #expect(Self.gaps((leader, Self.status(9, applied: 20)), (leader, leader)).isEmpty)
        #expect(Self.gaps((leader, Self.status(8, applied: 15)), (leader, Self.status(9, applied: 20))).isEmpty)
        let applying = (Self.status(14, applied: 20, committed: 21), leader)
        #expect(Self.gaps(applying, applying).isEmpty)
    }

    @Test("A member that has restarted proves nothing")
    func restart() {
        let leader = Self.status(13, applied: 20)
        #expect(Self.gaps((leader, leader), (leader, Self.status(8, applied: 15))).isEmpty)
        var alone = Self.status(13, applied: 10)
        alone.leader = 0
        let pair = (alone, Self.status(8, applied: 15))
        #expect(Self.gaps(pair, pair).isEmpty)
    }

    @Test(
        "Only a member that is behind a majority is replaced",
        arguments: [([[3, 1], [3, 2]], "run"), ([[3, 1]], "snapshot"), ([[2, 1], [3, 1]], "snapshot")]
            as [([[UInt64]], String)])
    func remedy(gaps: [[UInt64]], command: String) {
        let view = ClusterView(id: 9, members: (1...3).map { MemberView(id: $0, name: "m\($0)") })
        let difference = RevisionDifference(
            Set(gaps.map { .init(behind: $0[0], ahead: $0[1]) }), revisions: [:], in: view)
        #expect(difference?.remedy.command?.first == command)
    }
}
