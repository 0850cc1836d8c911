package import ClusterReading
import EtcdClient
import Synchronization

/// Keeps the leases of keys alive while a step works on these keys. If the process dies, the keys expire.
package final class LeaseRenewals: Sendable {
    private struct Lease {
        var keys = 0
        /// When it must be renewed next.
        var due = ContinuousClock.now
    }

    private struct State {
        var leaseOfKey: [[UInt8]: Int64] = [:]
        var leases: [Int64: Lease] = [:]
    }

    private let state = Mutex(State())
    private let client: EtcdClient

    fileprivate init(_ client: EtcdClient) { self.client = client }

    /// Whether a lease is being renewed.
    package func has(_ id: Int64) -> Bool { state.withLock { $0.leases[id] != nil } }

    /// Whether no lease is being renewed.
    package var isEmpty: Bool { state.withLock { $0.leases.isEmpty } }

    /// Begins to renew a lease that has no key yet.
    ///
    /// - Parameter seconds: its time to live if it has just been granted; 0 to renew it at once.
    package func add(_ id: Int64, seconds: Int64) {
        state.withLock { $0.leases[id, default: Lease()].due = .now + .seconds(seconds) / 3 }
    }

    /// Notes the leases that keys have from now on; 0 for none. A lease is renewed until it loses its last key.
    package func attach(_ keys: some Sequence<(key: [UInt8], value: Int64)>) {
        state.withLock { state in
            var former: Set<Int64> = []
            for (key, id) in keys {
                if id != 0 { state.leases[id, default: Lease()].keys += 1 }
                if let old = state.leaseOfKey[key] {
                    state.leases[old]?.keys -= 1
                    former.insert(old)
                }
                state.leaseOfKey[key] = id == 0 ? nil : id
            }
            for id in former where state.leases[id]?.keys == 0 { state.leases[id] = nil }
        }
    }

    /// Renews the leases when they are due, until the task is cancelled.
    ///
    /// - Returns: false as soon as a lease has ended.
    fileprivate func run() async -> Bool {
        while (try? await Task.sleep(for: .milliseconds(100), clock: .continuous)) != nil {
            let now = ContinuousClock.now
            let due = state.withLock { $0.leases.filter { $0.value.due <= now } }.sorted { $0.value.due < $1.value.due }
            // After any other failure, the next round tries again.
            do throws(EtcdError) { try await renew(due.map(\.key)) } catch {
                if error.code == .leaseNotFound { return false }
            }
        }
        return true
    }

    /// Gives each lease its full time to live, which also proves that none has ended.
    fileprivate func renewAll() async throws(StepFailure) {
        do throws(EtcdError) { try await renew(state.withLock { Array($0.leases.keys) }) } catch {
            throw error.code == .leaseNotFound ? .leaseExpired : StepFailure(reading: error)
        }
    }

    private func renew(_ ids: [Int64]) async throws(EtcdError) {
        _ = try await independently(ids) { [self] id async throws(EtcdError) in
            do throws(EtcdError) {
                let seconds = try await client.leaseKeepAliveOnce(id).ttl
                state.withLock { $0.leases[id]?.due = .now + .seconds(seconds) / 3 }
            } catch {
                if has(id) { throw error }
            }
        }
    }
}

extension ChangeExecutor {
    /// Runs `work`, and meanwhile renews the leases that it names. At its end, each of them has its full time to live.
    ///
    /// - Throws: `conflict` if one of these leases has ended, so that its keys are gone. `work` is cancelled then.
    package func renewingLeases<Value: Sendable>(
        _ work: @escaping @Sendable (LeaseRenewals) async throws(StepFailure) -> Value
    ) async throws(StepFailure) -> Value {
        let renewals = LeaseRenewals(context.client)
        return try await withTaskGroup(of: Result<Value, StepFailure>?.self) { group in
            group.addTask { await renewals.run() ? nil : .failure(.leaseExpired) }
            group.addTask {
                do throws(StepFailure) {
                    let value = try await work(renewals)
                    try await renewals.renewAll()
                    return .success(value)
                } catch { return .failure(error) }
            }
            var first: Result<Value, StepFailure>?
            for await case let result? in group {
                // A write with an unknown outcome matters more than the reason for which the work was cancelled.
                if case .failure(let failure) = result, failure.kind == .unknown { first = result }
                first = first ?? result
                group.cancelAll()
            }
            return first ?? .failure(.stopped)
        }.get()
    }
}

extension StepFailure {
    /// A lease has ended while a step copied its keys. The step starts again, and copies what is missing.
    package static let leaseExpired = StepFailure(.conflict, "a lease expired during the copy")
}
