import Synchronization

/// What a session knows about its keys that no task wants, and that may exist nevertheless.
///
/// The session renews such a key with its lease, so it would block its line or its barrier for all others. Most claims
/// have no entry.
final class Leftovers: Sendable {
    /// The order to remove the leftover of a line. A later order for the same line replaces it.
    struct Order: Sendable {
        let claim: Claim
        fileprivate let number: Int
    }

    private struct Line {
        /// The revisions that created keys which were given up.
        var givenUp: Set<Int64> = []
        /// Whether a request to create the key got no response. It can arrive at any later time.
        var hasLostRequest = false
        /// Whether a task is taking its place, and so may be about to use whichever key there is.
        var isJoining = false
        /// The revision of the newest key that a task has used.
        var newestUsed: Int64 = 0
        var order = 0
    }

    let orders: AsyncStream<Order>
    private let newOrders: AsyncStream<Order>.Continuation
    private let lines = Mutex<[Claim: Line]>([:])
    private let lastOrder = Atomic(0)

    init() { (orders, newOrders) = AsyncStream.makeStream() }

    /// Notes that the key of this revision must go, and that its deletion has failed.
    func giveUp(_ revision: Int64, in claim: Claim) { order(claim) { $0.givenUp.insert(revision) } }

    /// Notes that a task begins to take its place.
    ///
    /// - Returns: whether it might find a key that was given up.
    func beginJoining(_ claim: Claim) -> Bool {
        lines.withLock { lines in
            lines[claim]?.isJoining = true
            return lines[claim]?.givenUp.isEmpty == false
        }
    }

    /// Notes the revision of the key that the task has got, if any, and whether one of its requests got no response.
    func endJoining(_ claim: Claim, revision: Int64?, hasLostRequest: Bool) {
        if hasLostRequest {
            order(claim) {
                $0.hasLostRequest = true
                $0.isJoining = true
            }
        }
        if let revision { use(revision, in: claim) }
        lines.withLock { $0[claim]?.isJoining = false }
    }

    /// Notes that a task uses the key of this revision.
    func use(_ revision: Int64, in claim: Claim) {
        lines.withLock { lines in
            guard let newest = lines[claim]?.newestUsed else { return }
            lines[claim]?.newestUsed = max(newest, revision)
        }
    }

    func isGivenUp(_ revision: Int64, in claim: Claim) -> Bool {
        lines.withLock { $0[claim]?.givenUp.contains(revision) ?? false }
    }

    /// Decides whether the key of this revision is to be deleted. If so, no task will use it any more.
    func condemn(_ revision: Int64, in claim: Claim) -> Bool {
        lines.withLock { lines in
            guard let line = lines[claim] else { return false }
            guard line.hasLostRequest, !line.isJoining, revision > line.newestUsed else {
                return line.givenUp.contains(revision)
            }
            lines[claim]?.givenUp.insert(revision)
            return true
        }
    }

    func isReplaced(_ order: Order) -> Bool { lines.withLock { $0[order.claim]?.order != order.number } }

    /// Ends an order whose line has no leftover now, unless a lost request may still create one.
    ///
    /// - Parameter isLast: whether lost requests are too old to be expected any more.
    /// - Returns: whether the order has ended.
    func finish(_ order: Order, isLast: Bool) -> Bool {
        lines.withLock { lines in
            guard let line = lines[order.claim], line.order == order.number else { return true }
            guard isLast || !line.hasLostRequest else { return false }
            lines[order.claim] = nil
            return true
        }
    }

    private func order(_ claim: Claim, _ change: (inout Line) -> Void) {
        let number = lastOrder.add(1, ordering: .relaxed).newValue
        lines.withLock { lines in
            change(&lines[claim, default: Line()])
            lines[claim]?.order = number
        }
        newOrders.yield(Order(claim: claim, number: number))
    }
}
