import EtcdClient
import Testing

@Suite("When a follower compares its keys")
struct ComparisonScheduleTests {
    private let start = ContinuousClock.now
    private let lost = EtcdError(.noEndpointAvailable, "away", outcome: .notSent)
    private var schedule = ComparisonSchedule.ofRanges

    init() {
        schedule.begin(on: 1)
        schedule.succeed()
    }

    /// Asks once a second, as a follower does, and returns the seconds at which a comparison begins.
    private mutating func comparisons(random: Double = 1, _ contact: (_ second: Int) -> StreamContact) -> [Int] {
        (1...300).filter { second in
            guard schedule.isDue(contact(second), now: start + .seconds(second), random: random) else { return false }
            schedule.succeed()
            return true
        }
    }

    private func condition(on connection: Int, trouble: EtcdError? = nil) -> String {
        switch schedule.condition(StreamContact(connection: connection, trouble: trouble)) {
        case .current: "current"
        case .comparing: "comparing"
        case .disturbed(let error): error.message
        }
    }

    @Test("One comparison follows a reconnection, after a random delay", arguments: [(0.0, 10), (0.5, 12), (1, 13)])
    mutating func once(random: Double, second: Int) {
        #expect(comparisons(random: random) { StreamContact(connection: $0 < 10 ? 1 : 2) } == [second])
    }

    @Test("A connection that breaks all the time causes one comparison a minute, and one after its last break")
    mutating func flapping() {
        #expect(comparisons { StreamContact(connection: min($0, 130) + 1) } == [4, 64, 124, 184])
    }

    @Test("No comparison begins while etcd is away")
    mutating func outage() {
        let seconds = comparisons { [lost] in StreamContact(connection: 2, trouble: $0 < 100 ? lost : nil) }
        #expect(seconds == [103])
    }

    @Test("A follower is current only after a comparison on its connection has succeeded")
    mutating func conditions() {
        #expect(condition(on: 1) == "current" && condition(on: 1, trouble: lost) == "away")
        #expect(condition(on: 2) == "comparing")
        let isDue = schedule.isDue(StreamContact(connection: 2), now: start, random: 0)
        #expect(isDue && condition(on: 2) == "comparing")
        schedule.fail(lost)
        #expect(condition(on: 2) == "away")
        #expect(comparisons { _ in StreamContact(connection: 2) } == [60])
        #expect(condition(on: 2) == "current")
    }
}
