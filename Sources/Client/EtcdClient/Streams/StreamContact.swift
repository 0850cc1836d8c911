import Synchronization

/// Whether a shared stream reaches a member that serves.
package struct StreamContact: Sendable {
    /// Changes whenever the stream has been opened again.
    package var connection: Int
    /// Why changes may not arrive; nil if all is well.
    package var trouble: EtcdError?

    package init(connection: Int = 0, trouble: EtcdError? = nil) {
        self.connection = connection
        self.trouble = trouble
    }
}

/// What the regular checks have shown of the member of an open stream.
struct MemberPulse: Sendable {
    /// When the check began that has no result yet.
    private var waitsSince: ContinuousClock.Instant?
    private var isStalled = false

    mutating func take(_ event: MemberChecks.Event, now: ContinuousClock.Instant) {
        switch event {
        case .began: waitsSince = now
        case .ended(let isStalled):
            waitsSince = nil
            self.isStalled = isStalled
        }
    }

    func trouble(at endpoint: EtcdEndpoint?, now: ContinuousClock.Instant) -> EtcdError? {
        if isStalled {
            return EtcdError(.noLeader, memberIsStalled, outcome: .refused, method: "watch", endpoint: endpoint)
        }
        guard let waitsSince, waitsSince + MemberChecks.timeout < now else { return nil }
        return .silentMember(at: endpoint)
    }
}

extension EtcdError {
    /// A call has had no response for a while, although it has not failed.
    static func silentMember(at endpoint: EtcdEndpoint?) -> EtcdError {
        EtcdError(.deadlineExceeded, memberIsSilent, outcome: .unknown, method: "watch", endpoint: endpoint).ofRead
    }
}

extension SharedStream {
    /// How the stream is doing now. It sends no request.
    var contact: StreamContact {
        state.withLock { state in
            let trouble =
                state.hasAnswered ? state.pulse.trouble(at: state.endpoint, now: .now) : state.machine.lastFailure
            return StreamContact(connection: state.connections, trouble: trouble)
        }
    }
}

private let memberIsStalled = "the member has no leader, or does not apply changes"
private let memberIsSilent = "the member does not respond"
