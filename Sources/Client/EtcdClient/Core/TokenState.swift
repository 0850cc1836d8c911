/// The state of a client's token.
///
/// One caller at a time requests a token; the others wait for the result.
package struct TokenState: Sendable {
    /// What a caller that needs a token must do.
    package enum Step: Sendable {
        /// Use this token, or none.
        case use(String?)
        /// Request one, and then call ``finish(_:_:now:)``.
        case fetch(Ticket)
        /// Wait until another caller has one, then ask again.
        case wait
        /// A login has just failed, and would fail again.
        case fail(EtcdError)
    }

    /// The right to request a token.
    package struct Ticket: Sendable, Equatable {
        fileprivate var number: Int
    }

    /// The token that a server has rejected.
    package enum Rejected: Sendable {
        case none
        /// Nil for a call without a token.
        case token(String?)
    }

    /// The result of the request.
    package enum Fetched: Sendable {
        /// Nil if the cluster requires none, or if there are no credentials.
        case token(String?)
        /// A token from a new login, which the other members learn a moment later.
        case login(String)
        case failure(EtcdError)
    }

    private enum Phase: Sendable {
        case empty
        case fetching(Ticket)
        /// - Parameter spreadUntil: until when some members may not know the token yet; nil for a token from another
        ///   source.
        case ready(String?, spreadUntil: ContinuousClock.Instant?)
        case refused(EtcdError, until: ContinuousClock.Instant)
    }

    private var phase = Phase.empty
    private var tickets = 0
    private var nextDoubt: ContinuousClock.Instant?
    /// How many logins in a row were rejected.
    private var refusals = 0

    package init() {}

    /// How long a login is not repeated that was rejected several times, because checking a password is expensive for the
    /// server.
    package static let refusalHolds = Duration.milliseconds(500)

    /// How often a rejected login may be repeated immediately: the user may have been created since.
    package static let freeRefusals = 3

    /// For how long after a login a rejected token may only be unknown to the member, which has not applied the login
    /// yet.
    package static let spreadTime = Duration.seconds(2)

    /// The current token, without requesting one.
    package var present: String? { if case .ready(let token, _) = phase { token } else { nil } }

    /// Whether a member that rejects `token` may not know it yet.
    package func isSpreading(_ token: String?, now: ContinuousClock.Instant) -> Bool {
        guard case .ready(let present, let spreadUntil?) = phase, token == present else { return false }
        return now < spreadUntil
    }

    /// Stops waiting for members that are behind: users or passwords have changed, so a rejected token is invalid.
    package mutating func endSpreading() {
        if case .ready(let token, _) = phase { phase = .ready(token, spreadUntil: nil) }
    }

    /// Whether to log in again beside a token with which a call has timed out. The token stays in use meanwhile, because no
    /// login succeeds without a quorum.
    package mutating func doubts(_ token: String, now: ContinuousClock.Instant) -> Bool {
        // Only a simple token, TEXT.INDEX, makes a member wait until it has reached that raft index.
        guard token == present, token.count(where: { $0 == "." }) == 1, nextDoubt.map({ $0 <= now }) ?? true else {
            return false
        }
        nextDoubt = now + Self.doubtTime
        return true
    }

    /// How long such a login may take, and the time between two of them.
    package static let doubtTime = Duration.seconds(10)

    /// Stores the result of that login.
    package mutating func replace(_ token: String, by new: String?, now: ContinuousClock.Instant) {
        if token == present { phase = .ready(new, spreadUntil: now + Self.spreadTime) }
    }

    /// Whether a caller is requesting a token.
    package var isFetching: Bool { if case .fetching = phase { true } else { false } }

    /// - Parameter hasWaited: whether the caller has waited for the last login.
    package mutating func next(
        rejected: Rejected, hasWaited: Bool = false, now: ContinuousClock.Instant
    ) -> Step {
        switch phase {
        case .fetching: return .wait
        case .refused(let error, let until) where hasWaited || now < until: return .fail(error)
        case .ready(let token, _):
            if case .token(let old) = rejected, old == token { break }
            return .use(token)
        case .empty, .refused: break
        }
        tickets += 1
        let ticket = Ticket(number: tickets)
        phase = .fetching(ticket)
        return .fetch(ticket)
    }

    /// Stores the result of the request, unless the credentials were replaced in the meantime.
    package mutating func finish(_ ticket: Ticket, _ fetched: Fetched, now: ContinuousClock.Instant) {
        guard case .fetching(let current) = phase, current == ticket else { return }
        if case .failure(let error) = fetched, error.code == .authFailed { refusals += 1 } else { refusals = 0 }
        phase =
            switch fetched {
            case .token(let token): .ready(token, spreadUntil: nil)
            case .login(let token): .ready(token, spreadUntil: now + Self.spreadTime)
            case .failure(let error) where error.code == .authFailed:
                .refused(error, until: refusals > Self.freeRefusals ? now + Self.refusalHolds : now)
            case .failure: .empty
            }
    }

    /// Resets the state because the credentials were replaced.
    package mutating func reset() {
        phase = .empty
        refusals = 0
    }
}
