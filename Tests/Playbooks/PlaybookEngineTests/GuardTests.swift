import ClusterObservation
import PlaybookEngine
import PlaybookRecord
import Testing

@Suite("Guards")
struct GuardTests {
    struct Case: Sendable, CustomTestStringConvertible {
        var testDescription: String
        var change: Change
        var view: ClusterView
        var overrides: Set<RiskOverride> = []
        /// The guard that refuses; nil if none does.
        var refusedBy: String?
    }

    static let m1 = Fixture.member(1)
    static let m3 = Fixture.member(3)
    static let defragment = Change.defragment(m3, estimate: nil)
    static let noSpace = AlarmView(.noSpace, member: 1)
    static let corrupt = AlarmView(.corrupt, member: 3)

    static let cases: [Case] = [
        Case(testDescription: "defragment in a healthy three", change: defragment, view: Fixture.cluster(voters: 3)),
        Case(
            testDescription: "defragment with NOSPACE raised", change: defragment,
            view: Fixture.cluster(voters: 3, alarms: [noSpace])),
        Case(
            testDescription: "defragment with another member dead", change: defragment,
            view: Fixture.cluster(voters: 3, dead: [2]), refusedBy: "voters-healthy"),
        Case(
            testDescription: "defragment with CORRUPT raised", change: defragment,
            view: Fixture.cluster(voters: 3, alarms: [corrupt]), refusedBy: "no-corruption"),
        Case(
            testDescription: "defragment one of two", change: .defragment(m1, estimate: nil),
            view: Fixture.cluster(voters: 2), refusedBy: "others-have-quorum"),
        Case(
            testDescription: "defragment the only member with consent", change: .defragment(m1, estimate: nil),
            view: Fixture.cluster(voters: 1), overrides: [.downtime]),
        Case(
            testDescription: "defragment a release that can lose data", change: defragment,
            view: Fixture.cluster(voters: 3, version: "3.5.1"), refusedBy: "release-safe-to-defragment"),
        Case(
            testDescription: "defragment such a release with consent", change: defragment,
            view: Fixture.cluster(voters: 3, version: "3.5.1"), overrides: [.riskyRelease]),
        Case(
            testDescription: "defragment with another voter a little behind", change: defragment,
            view: Fixture.cluster(voters: 3, behind: [2: 5_000])),
        Case(
            testDescription: "defragment with another voter far behind", change: defragment,
            view: Fixture.cluster(voters: 3, behind: [2: 5_001]), refusedBy: "voters-in-step"),
        Case(
            testDescription: "defragment a voter that is far behind itself", change: defragment,
            view: Fixture.cluster(voters: 3, behind: [3: 5_001]), refusedBy: "voters-in-step"),
        Case(
            testDescription: "defragment with a learner far behind", change: defragment,
            view: Fixture.cluster(voters: 3, learners: 1, behind: [4: 100_000])),
        Case(
            testDescription: "remove a healthy member while another is far behind", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, behind: [2: 5_001]), overrides: [.removalOfHealthy], refusedBy: "removable"
        ),
        Case(
            testDescription: "remove a healthy member that is far behind itself", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, behind: [3: 5_001]), overrides: [.removalOfHealthy]),
        Case(
            testDescription: "remove a dead member while another is far behind", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 5, dead: [3], behind: [2: 5_001])),
        Case(
            testDescription: "promote a learner that is far behind", change: .memberPromote(Fixture.member(4)),
            view: Fixture.cluster(voters: 3, learners: 1, behind: [4: 5_001])),
        Case(
            testDescription: "remove a dead member of three", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, dead: [3])),
        Case(
            testDescription: "remove a member that only this host cannot reach", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, dead: [3], peersSay: true), refusedBy: "removable"),
        Case(
            testDescription: "remove a member of which no other says whether it is down", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, dead: [3], peersSay: nil), refusedBy: "removable"),
        Case(
            testDescription: "remove such a member with consent", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, dead: [3], peersSay: nil), overrides: [.removalOfUnproven]),
        Case(
            testDescription: "remove a healthy member of three", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3), refusedBy: "removable"),
        Case(
            testDescription: "remove a healthy member with consent", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3), overrides: [.removalOfHealthy]),
        Case(
            testDescription: "remove a healthy member while another is dead", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 5, dead: [2]), overrides: [.removalOfHealthy], refusedBy: "removable"),
        Case(
            testDescription: "remove the member that CORRUPT names", change: .memberRemove(m3),
            view: Fixture.cluster(voters: 3, alarms: [corrupt])),
        Case(
            testDescription: "remove a member other than CORRUPT names", change: .memberRemove(m1),
            view: Fixture.cluster(voters: 3, alarms: [corrupt]), overrides: [.removalOfHealthy],
            refusedBy: "no-corruption"),
        Case(
            testDescription: "remove a dead member of two", change: .memberRemove(Fixture.member(2)),
            view: Fixture.cluster(voters: 2, dead: [2]), refusedBy: "leader-and-quorum"),
        Case(
            testDescription: "add a learner to a healthy three",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 3)),
        Case(
            testDescription: "add a learner with a member dead",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 3, dead: [2]), refusedBy: "voters-healthy"),
        Case(
            testDescription: "add a second learner to a cluster that takes one",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 3, learners: 1), refusedBy: "only-learner"),
        Case(
            testDescription: "add a second learner to 3.5, which takes one",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 3, learners: 1, version: "3.5.21"), refusedBy: "only-learner"),
        Case(
            testDescription: "add a second learner to a cluster that may take more",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 3, learners: 1, version: "3.6.0")),
        Case(
            testDescription: "add a learner with a member dead where the release allows it",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 4, dead: [2], version: "3.5.30")),
        Case(
            testDescription: "add a learner where the release wants more voters up",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 5, dead: [2, 3], version: "3.6.14"), refusedBy: "voters-healthy"),
        Case(
            testDescription: "add a voter beside a learner",
            change: .memberAdd(peerURLs: ["http://x:1"], learner: false),
            view: Fixture.cluster(voters: 3, learners: 1)),
        Case(
            testDescription: "add a second voter", change: .memberAdd(peerURLs: ["http://x:1"], learner: false),
            view: Fixture.cluster(voters: 1), refusedBy: "not-second-voter"),
        Case(
            testDescription: "add a learner to one", change: .memberAdd(peerURLs: ["http://x:1"], learner: true),
            view: Fixture.cluster(voters: 1)),
        Case(
            testDescription: "move leadership to a dead member", change: .leader(to: m3),
            view: Fixture.cluster(voters: 3, dead: [3]), refusedBy: "can-lead"),
        Case(
            testDescription: "move leadership to a learner", change: .leader(to: Fixture.member(4)),
            view: Fixture.cluster(voters: 3, learners: 1), refusedBy: "can-lead"),
        Case(
            testDescription: "compact with NOSPACE raised", change: .revision(5),
            view: Fixture.cluster(voters: 3, alarms: [noSpace])),
        Case(
            testDescription: "compact without quorum", change: .revision(5),
            view: Fixture.cluster(voters: 3, dead: [2, 3]), refusedBy: "leader-and-quorum"),
        Case(
            testDescription: "snapshot without quorum", change: .file(path: "x", source: m1),
            view: Fixture.cluster(voters: 3, dead: [2, 3])),
        Case(
            testDescription: "snapshot from a dead member", change: .file(path: "x", source: m3),
            view: Fixture.cluster(voters: 3, dead: [3]), refusedBy: "source-answers"),
    ]

    @Test("refuse what endangers the cluster and nothing else", arguments: cases)
    func rule(_ test: Case) {
        let effect = Effect("e", test.change, overrides: test.overrides)
        let refusing = test.change.facts.guards.map { $0.rule(on: effect, seeing: test.view) }
            .first { $0.ruling == .refuses }
        #expect(refusing?.name == test.refusedBy, "\(refusing?.detail ?? "nothing refused")")
    }

    @Test("a learner that is far behind is warned of, with the distance")
    func learnerBehind() {
        let learner = Fixture.member(4)
        let verdict = Guard.learnerCaughtUp(learner).rule(
            on: Effect("e", .memberPromote(learner)),
            seeing: Fixture.cluster(voters: 3, learners: 1, behind: [4: 7_000]))
        #expect(verdict.ruling == .warns)
        #expect(verdict.detail.hasPrefix("m4 (4) is 7000 entries behind the leader, more than 5000"))
    }

    @Test("a snapshot without quorum is warned of")
    func warning() {
        let effect = Effect("e", .file(path: "x", source: Self.m1))
        let verdict = Guard.sourceAnswers(Self.m1)
            .rule(on: effect, seeing: Fixture.cluster(voters: 3, dead: [2, 3]))
        #expect(verdict.ruling == .warns)
    }

    @Test(
        "An unknown link gets a warning only if the majority depends on it",
        arguments: [
            (3, [2, 3], 1, true), (3, [2, 3], 3, false), (3, [3], 1, false), (5, [2, 3], 1, false),
            (5, [2, 3, 4], 1, true),
        ] as [(Int, [Int], UInt64, Bool)])
    func untestedLinks(voters: Int, untested: [Int], leaving: UInt64, warns: Bool) {
        var view = Fixture.cluster(voters: voters)
        for id in untested { view.members[id - 1].hasUntestedLinks = true }
        let member = Fixture.member(leaving)
        var effect = Effect("e", .memberRemove(member))
        effect.overrides = [.removalOfHealthy]
        for rule in [Guard.removable(member), .othersHaveQuorum(member)] {
            #expect(rule.rule(on: effect, seeing: view).ruling == (warns ? .warns : .holds), "\(rule)")
        }
        view.alarms = [AlarmView(.corrupt, member: leaving)]
        #expect(Guard.removable(member).rule(on: effect, seeing: view).ruling == (warns ? .warns : .holds))
    }

    @Test("Beside a broken link, only the removal of the leader gets a warning", arguments: [UInt64(1), 2])
    func brokenLink(leaving: UInt64) {
        var view = Fixture.cluster(voters: 5)
        view.members[2].missingLinks = [4]
        view.members[3].missingLinks = [3]
        let member = Fixture.member(leaving)
        var effect = Effect("e", .memberRemove(member))
        effect.overrides = [.removalOfHealthy]
        #expect(Guard.removable(member).rule(on: effect, seeing: view).ruling == (leaving == 1 ? .warns : .holds))
    }

    /// Members that do not show their Status; those of these ids serve no reads.
    private static func withholding(deaf: Set<UInt64>) -> ClusterView {
        var view = Fixture.cluster(voters: 3)
        for index in view.members.indices {
            view.members[index].status = nil
            view.members[index].withheld = WithheldStatus(version: "3.5.30")
            view.members[index].answersReads = !deaf.contains(view.members[index].id)
        }
        return view
    }

    @Test("Where members do not show whom they follow, that a majority serves reads tells of a leader")
    func withheld() {
        let effect = Effect("compact", .revision(5))
        let crippled = Self.withholding(deaf: [2])
        #expect(crippled.isLed && crippled.leader == nil && crippled.version == "3.5.30")
        #expect(Guard.leaderAndQuorum.rule(on: effect, seeing: crippled).ruling == .holds)
        #expect(crippled.missingLeader.contains("the role root"))
        // A linearizable read takes a majority, so one voter that serves it proves that there is one.
        #expect(Self.withholding(deaf: [2, 3]).isLed)
        let lost = Self.withholding(deaf: [1, 2, 3])
        #expect(!lost.isLed)
        #expect(Guard.leaderAndQuorum.rule(on: effect, seeing: lost).ruling == .refuses)
        #expect(Guard.votersHealthy.rule(on: effect, seeing: crippled).ruling == .refuses)
    }

    @Test("That there is no leader is said only where nobody names one")
    func missingLeader() {
        #expect(Fixture.cluster(voters: 3, leader: 0).missingLeader == "there is no leader")
        let apart = Fixture.cluster(voters: 3, dead: [2, 3])
        #expect(apart.leader == nil)
        #expect(
            apart.missingLeader == "cannot determine the leader: 1 of 3 voters report a leader, and 2 must agree")
    }
}
