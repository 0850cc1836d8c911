/// What is known about a call after the attempts so far.
struct CallProgress {
    let traits: CallTraits
    let deadline: ContinuousClock.Instant?
    /// The token, or its absence, that another login must replace.
    private(set) var rejected = TokenState.Rejected.none
    /// The token of the last attempt.
    private var lastToken: String?
    private(set) var lastFailure: EtcdError
    /// The endpoint that rejected the token, if one did.
    var rejectedBy: EtcdEndpoint? { if case .token = rejected { lastFailure.endpoint } else { nil } }
    /// Why an attempt failed before the deadline; nil if none did.
    private var reason: EtcdError?
    private var outcome = EtcdError.Outcome.notSent
    private var tried: [EtcdEndpoint] = []
    /// The endpoints that failed since all of them were last tried.
    private(set) var triedThisRound: [EtcdEndpoint] = []

    /// Set while the call waits for a server.
    var wait: CallWait?
    /// Takes the place of ``wait`` if the call opens a stream.
    var streamWait: StreamWait?

    /// Whether no attempt has failed yet.
    var isFirst: Bool { tried.isEmpty }

    init(_ traits: CallTraits, deadline: ContinuousClock.Instant?) {
        self.traits = traits
        self.deadline = deadline
        lastFailure = EtcdError(.noEndpointAvailable, notTried, outcome: .notSent, method: traits.label)
    }

    /// Records a failed attempt and its token.
    ///
    /// - Parameter tokenFault: what the failure says about the token.
    /// - Parameter endpointCount: how many endpoints the call can use.
    mutating func note(
        _ failure: EtcdError, token: String?, _ tokenFault: RetryState.TokenFault?, endpointCount: Int
    ) {
        if triedThisRound.count >= endpointCount { triedThisRound = [] }
        lastFailure = failure
        if failure.code != .deadlineExceeded { reason = failure }
        outcome = outcome.combined(with: failure.outcome)
        if let endpoint = failure.endpoint {
            if !tried.contains(endpoint) { tried.append(endpoint) }
            if tokenFault == nil { triedThisRound.append(endpoint) }
        }
        lastToken = token
        rejected = .none
    }

    /// Makes the next attempt with another token.
    mutating func rejectToken() { rejected = .token(lastToken) }

    /// The final error of the call if `error` prevents a login.
    func failure(ofLogin error: EtcdError) -> EtcdError {
        var failure = failure(error)
        guard rejectedBy != nil, error.isUnanswered else { return failure }
        failure.message = "the login was not completed: \(error.message)"
        failure.lacksLogin = true
        return failure
    }

    /// The final error of the call if it ends with `error`. An earlier attempt may have been applied.
    func failure(_ error: EtcdError) -> EtcdError {
        var failure = error
        failure.method = traits.label
        failure.changesNothing = traits.policy == .repeatable
        failure.outcome = outcome.combined(with: error.outcome)
        failure.endpoint = error.endpoint ?? lastFailure.endpoint
        failure.endpoints = tried.isEmpty ? error.endpoints : tried
        if failure.code == .deadlineExceeded, let reason {
            // Whether the deadline passed during an attempt or between two is random, so the error also mentions the
            // last failure.
            failure.lacksLogin = reason.code == .userEmpty || reason.code == .invalidAuthToken
            failure.message += "; before that, \(reason.code == .userEmpty ? askedForLogin : reason.message)"
            if failure.outcome == .notSent && reason.code == .unavailable { failure.code = .unavailable }
        }
        if failure.code == .unavailable && failure.outcome == .notSent && failure.endpoints.count > 1 {
            failure.code = .noEndpointAvailable
        }
        return failure
    }
}

extension EtcdError {
    /// Whether no member has decided about the call.
    var isUnanswered: Bool { code == .deadlineExceeded || isUnavailable || family == .connection }

    /// The caller's task was cancelled between two attempts.
    static func cancelled(_ label: String) -> EtcdError {
        EtcdError(.cancelled, callCancelled, outcome: .notSent, method: label)
    }
}

private let notTried = "no endpoint was tried"
/// etcd's own words, "user name is empty", would blame the configuration.
private let askedForLogin = "the member asked for a login"
private let callCancelled = "the call was cancelled"
