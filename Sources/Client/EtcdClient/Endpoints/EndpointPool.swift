/// The endpoints of a client, from which it chooses one for each call.
package struct EndpointPool: Sendable {
    private struct Entry: Sendable {
        let endpoint: EtcdEndpoint
        var circuit = Circuit()
        /// Until when the member counts as a learner.
        var learnerUntil: ContinuousClock.Instant?
        /// False while the member says that it does not serve.
        var isServing = true
        /// Whether calls turn to it only when all others have failed.
        var isReserve = false
    }

    /// The requirements of a call.
    package struct Wish: Sendable {
        /// Whether learners support the call.
        package var mayBeLearner: Bool
        /// The endpoints at which the call has already failed.
        package var avoids: [EtcdEndpoint]

        package init(mayBeLearner: Bool = true, avoids: [EtcdEndpoint] = []) {
            self.mayBeLearner = mayBeLearner
            self.avoids = avoids
        }
    }

    private let policy: EndpointPolicy
    private let breaking: CircuitBreaking?
    private var entries: [Entry]
    /// The endpoint of sticky calls, or the last one for others.
    private var position = 0

    package init(
        _ endpoints: [EtcdEndpoint], _ policy: EndpointPolicy = .sticky, breaking: CircuitBreaking? = nil
    ) {
        self.policy = policy
        self.breaking = breaking
        entries = endpoints.map { Entry(endpoint: $0) }
        // The first call uses the first endpoint.
        if policy == .roundRobin { position = max(entries.count - 1, 0) }
    }

    package var endpoints: [EtcdEndpoint] { entries.filter { !$0.isReserve }.map(\.endpoint) }

    var reserves: [EtcdEndpoint] { entries.filter(\.isReserve).map(\.endpoint) }

    package var count: Int { entries.count }

    /// Whether any endpoint has failures or is a learner.
    package var hasTrouble: Bool { entries.contains { !$0.circuit.isPristine } }

    /// A fast path: the endpoint for a call if there are no failures; nil if `choose(_:now:)` must decide.
    package var plainChoice: EtcdEndpoint? {
        guard policy == .sticky, !entries.isEmpty, entries[position].circuit.isPristine,
            entries[position].learnerUntil == nil, entries[position].isServing
        else { return nil }
        return entries[position].endpoint
    }

    /// The endpoint for a call; nil if there is none.
    ///
    /// - Returns: also whether all circuits are open, so that the endpoint is only the least bad one.
    package mutating func choose(
        _ wish: Wish = Wish(), now: ContinuousClock.Instant
    ) -> (endpoint: EtcdEndpoint, isLastResort: Bool)? {
        guard !entries.isEmpty else { return nil }
        let first = policy == .sticky ? position : position + 1
        var best: (index: Int, rank: Rank)?
        for step in entries.indices {
            let index = (first + step) % entries.count
            let rank = rank(entries[index], wish, now)
            if best.map({ rank < $0.rank }) ?? true { best = (index, rank) }
            if rank == .good { break }
        }
        guard let best else { return nil }
        // An open circuit moves all sticky calls; the requirements of a single call do not.
        let isUnusable = entries[position].circuit.closedUntil(now: now) != nil || !entries[position].isServing
        if policy == .roundRobin || isUnusable || best.rank.isReserve { position = best.index }
        if let breaking, best.rank.closedUntil == nil { entries[best.index].circuit.begin(breaking, now: now) }
        return (entries[best.index].endpoint, best.rank.closedUntil != nil)
    }

    /// The reasons against an endpoint for a call; lower is better.
    private struct Rank: Comparable {
        var isRefusing = false
        var closedUntil: ContinuousClock.Instant?
        var isBusy = false
        var isAvoided = false
        var isReserve = false

        static let good = Rank()

        static func < (left: Rank, right: Rank) -> Bool {
            if left.isRefusing != right.isRefusing { return right.isRefusing }
            if (left.closedUntil == nil) != (right.closedUntil == nil) { return left.closedUntil == nil }
            if left.isBusy != right.isBusy { return right.isBusy }
            if left.isAvoided != right.isAvoided { return right.isAvoided }
            if left.isReserve != right.isReserve { return right.isReserve }
            guard let one = left.closedUntil, let other = right.closedUntil else { return false }
            return one < other
        }
    }

    private func rank(_ entry: Entry, _ wish: Wish, _ now: ContinuousClock.Instant) -> Rank {
        Rank(
            isRefusing: !wish.mayBeLearner && entry.learnerUntil.map { $0 > now } ?? false,
            closedUntil: entry.circuit.closedUntil(now: now), isBusy: !entry.isServing,
            isAvoided: wish.avoids.contains(entry.endpoint), isReserve: entry.isReserve)
    }

    /// Moves sticky calls away from `endpoint`, if they still use it.
    package mutating func leave(_ endpoint: EtcdEndpoint) {
        guard policy == .sticky, !entries.isEmpty, entries[position].endpoint == endpoint else { return }
        position = (position + 1) % entries.count
        if entries[position].isReserve { position = 0 }
    }

    /// Makes the next call use an endpoint that has just responded.
    mutating func prefer(_ endpoint: EtcdEndpoint) {
        guard let index = entries.firstIndex(where: { $0.endpoint == endpoint }) else { return }
        entries[index].circuit.succeed()
        position = policy == .sticky ? index : (index + entries.count - 1) % entries.count
    }

    /// The endpoint has responded.
    package mutating func succeed(_ endpoint: EtcdEndpoint) { update(endpoint) { $0.circuit.succeed() } }

    /// A call failed because of the endpoint.
    package mutating func fail(_ endpoint: EtcdEndpoint, jitter: Double, now: ContinuousClock.Instant) {
        guard let breaking else { return }
        update(endpoint) { $0.circuit.fail(breaking, jitter: jitter, now: now) }
    }

    /// Sets whether the member at the endpoint counts as a learner for a while.
    package mutating func note(_ endpoint: EtcdEndpoint, isLearner: Bool, now: ContinuousClock.Instant) {
        update(endpoint) { $0.learnerUntil = isLearner ? now + Self.learnerHolds : nil }
    }

    /// Sets what the member at the endpoint says about itself.
    package mutating func note(_ endpoint: EtcdEndpoint, isServing: Bool) {
        update(endpoint) { $0.isServing = isServing }
    }

    /// How long a learner counts as one, because it can be promoted at any time.
    package static let learnerHolds = Duration.seconds(10)

    private mutating func update(_ endpoint: EtcdEndpoint, _ change: (inout Entry) -> Void) {
        guard let index = entries.firstIndex(where: { $0.endpoint == endpoint }) else { return }
        change(&entries[index])
    }

    /// The state of each endpoint.
    package func states(now: ContinuousClock.Instant) -> [EndpointState] {
        entries.filter { !$0.isReserve }.map { entry in
            EndpointState(
                endpoint: entry.endpoint, circuit: entry.circuit.state(now: now), failures: entry.circuit.failures,
                isLearner: entry.learnerUntil.map { $0 > now } ?? false)
        }
    }

    /// Replaces the endpoints. Those that remain keep their state, and the current one remains current if it is among
    /// them.
    package mutating func replace(with others: [EtcdEndpoint], reserves: [EtcdEndpoint] = []) {
        let present = entries.isEmpty ? nil : entries[position].endpoint
        position = present.flatMap { others.firstIndex(of: $0) } ?? 0
        let known = entries
        entries = (others + reserves.filter { !others.contains($0) }).map { endpoint in
            var entry = known.first { $0.endpoint == endpoint } ?? Entry(endpoint: endpoint)
            entry.isReserve = !others.contains(endpoint)
            return entry
        }
    }
}
