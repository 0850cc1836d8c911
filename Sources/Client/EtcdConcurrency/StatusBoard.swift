package import EtcdClient
import Synchronization

/// The status of a cache, a registration or a leader, and the tasks that follow it.
package final class StatusBoard: Sendable {
    private struct State {
        var status = EtcdServiceStatus(.starting, since: .now)
        /// The phase while nothing disturbs the service.
        var role = EtcdServiceStatus.Phase.active
        /// Whether an open watch has last found the service's keys current.
        var isConfirmed = false
        var followers: [Int: AsyncStream<EtcdServiceStatus>.Continuation] = [:]
        var lastFollower = 0

        mutating func enter(_ phase: EtcdServiceStatus.Phase, _ error: (any Error)? = nil) {
            // An outage is noted once a second.
            if phase == status.phase, error.map({ "\($0)" }) == status.error.map({ "\($0)" }) { return }
            let since = (phase == .active) == status.isActive ? status.since : .now
            status = EtcdServiceStatus(phase, since: since, error: error)
            for follower in followers.values { follower.yield(status) }
        }
    }

    private let state = Mutex(State())

    package init() {}

    package var status: EtcdServiceStatus { state.withLock { $0.status } }

    package func enter(_ phase: EtcdServiceStatus.Phase, _ error: (any Error)? = nil) {
        state.withLock { $0.enter(phase, error) }
    }

    /// Enters a phase, and returns to it after each disturbance.
    package func assume(_ role: EtcdServiceStatus.Phase) {
        state.withLock { state in
            state.role = role
            state.enter(role)
        }
    }

    /// Notes that a leader's work has ended or is cancelled. A disturbance remains.
    func resign() {
        state.withLock { state in
            state.role = .standby
            if state.status.isActive { state.enter(.standby) }
        }
    }

    /// Takes the condition of the keys that the service follows.
    package func note(_ condition: RangeFollower.Condition) {
        state.withLock { state in
            if case .current = condition { state.isConfirmed = true } else { state.isConfirmed = false }
            switch condition {
            case .current: state.enter(state.role)
            case .comparing: state.enter(.comparing)
            case .disturbed(let error): state.enter(.disturbed, error)
            }
        }
    }

    /// Notes that no watch tells of the service's condition any more.
    func noteEndOfWatch() { state.withLock { $0.isConfirmed = false } }

    /// Notes that a call of the client waits for etcd. A service whose watch is open knows better by itself.
    func noteWait(after failure: EtcdError) {
        state.withLock { state in
            switch state.status.phase {
            case .starting, .comparing: state.enter(.disturbed, failure)
            // An outage can begin between the write of a key and the start of its watch.
            case .active, .standby: if !state.isConfirmed { state.enter(.disturbed, failure) }
            default: break
            }
        }
    }

    /// Reports the status and its changes, until the service stops, the task is cancelled, or a graceful shutdown begins.
    package func follow(_ client: EtcdClient, _ body: (EtcdServiceStatus) async throws -> Void) async throws {
        let (statuses, follower) = AsyncStream<EtcdServiceStatus>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let number = state.withLock { state in
            state.lastFollower += 1
            state.followers[state.lastFollower] = follower
            follower.yield(state.status)
            return state.lastFollower
        }
        defer { state.withLock { $0.followers[number] = nil } }
        try await client.atShutdown({ follower.finish() }) {
            for await status in statuses {
                try await body(status)
                if status.phase == .stopped { return }
            }
        }
    }
}
