/// Decides when a follower reads its range again after a reconnection.
///
/// All clients of a member reconnect at the same time, so each waits for a random delay. A connection that breaks again
/// and again causes only one comparison in each interval.
package struct ComparisonSchedule: Sendable {
    /// The follower asks once a second, so a comparison begins within five seconds.
    @TaskLocal package static var ofRanges = ComparisonSchedule(longestDelay: .seconds(3), interval: .seconds(60))
    /// For a single key, which costs the server next to nothing.
    static let immediate = ComparisonSchedule(longestDelay: .zero, interval: .zero)

    private let longestDelay: Duration
    private let interval: Duration
    /// The connection that the latest read has begun on; nil if that read has failed.
    private var covered: Int?
    private var isReading = false
    private var failure: EtcdError?
    private var due: ContinuousClock.Instant?
    private var lastStart: ContinuousClock.Instant?

    package init(longestDelay: Duration, interval: Duration) {
        self.longestDelay = longestDelay
        self.interval = interval
    }

    /// Notes the start of a read.
    package mutating func begin(on connection: Int) {
        covered = connection
        isReading = true
        due = nil
    }

    package mutating func succeed() {
        isReading = false
        failure = nil
    }

    package mutating func fail(_ error: EtcdError) {
        isReading = false
        covered = nil
        failure = error
    }

    /// Whether a comparison must begin now. If so, it counts as begun.
    ///
    /// - Parameter random: a number from 0 to 1, different each time.
    package mutating func isDue(_ contact: StreamContact, now: ContinuousClock.Instant, random: Double) -> Bool {
        guard !isReading, contact.connection != covered, contact.trouble == nil else { return false }
        let time = due ?? max(now + longestDelay * random, lastStart.map { $0 + interval } ?? now)
        due = time
        guard time <= now else { return false }
        begin(on: contact.connection)
        lastStart = now
        return true
    }

    package func condition(_ contact: StreamContact) -> RangeFollower.Condition {
        if let error = contact.trouble ?? failure { return .disturbed(error) }
        return isReading || contact.connection != covered ? .comparing : .current
    }
}
