package import ClusterObservation
import ClusterReading
import EtcdClient
package import PlaybookRecord
import Synchronization

/// How a run keeps its lock.
extension RunLock {
    /// Renews the lease three times per time to live, until the lock is released or lost.
    func keepAlive(_ lease: Int64, _ ttl: Duration) async {
        var attempt = 0
        while !Task.isCancelled {
            let wait = attempt == 0 ? ttl / 3 : min(ttl / 12, .seconds(1))
            do { try await Task.sleep(for: wait, clock: .continuous) } catch { return }
            let sent = ContinuousClock.now
            do throws(EtcdError) {
                let options = CallOptions.timeout(max(min(ttl / 6, .seconds(5)), .seconds(1)))
                let server = renewer(attempt)
                try await server.leaseKeepAliveOnce(lease, options: options)
                state.withLock { $0.held?.expires = sent + ttl }
                attempt = 0
                await writeStep(through: server, options)
            } catch {
                guard !Task.isCancelled else { return }
                attempt += 1
                if error.code == .leaseNotFound {
                    lose("its lease has expired")
                    return
                }
                let expires = state.withLock { state in
                    // The only member may be away. etcd keeps leases across a restart, and each change checks the key.
                    if state.awaitsRestart { state.held?.expires = .now + ttl }
                    return state.held?.expires
                }
                if let expires, ContinuousClock.now >= expires {
                    lose("no server has renewed its lease within \(ttl): \(error.message)")
                    return
                }
            }
        }
    }

    /// The client for renewals. It avoids the member that is unavailable, if there is another.
    private func renewer(_ attempt: Int) -> EtcdClient {
        let others = state.withLock { state -> [EtcdEndpoint] in
            guard let occupied = state.occupied else { return [] }
            return state.endpoints.filter { $0.key != occupied }.sorted { $0.key < $1.key }.map(\.value)
        }
        guard !others.isEmpty else { return client }
        return client.pinned(to: others[attempt % others.count])
    }

    /// Remembers the members' endpoints.
    package func updateEndpoints(from view: ClusterView) {
        let known = view.members.compactMap { member in member.endpoint.map { (member.hexID, $0) } }
        state.withLock { state in
            state.endpoints = Dictionary(known, uniquingKeysWith: { first, _ in first })
            state.wasFull = view.hasAlarm(.noSpace)
        }
    }

    /// Renews the lease through other members while a change makes one unavailable.
    package func keepAway<Answer>(
        from effects: [Effect], while call: () async throws -> Answer
    ) async throws -> Answer {
        guard let occupied = effects.lazy.compactMap(\.change.occupied).first else { return try await call() }
        let isRestart = effects.contains(where: \.change.isRestart)
        state.withLock {
            $0.occupied = occupied.id
            $0.awaitsRestart = isRestart
        }
        var isOpen = false
        defer {
            state.withLock {
                $0.occupied = nil
                $0.awaitsRestart = isOpen
            }
        }
        do { return try await call() } catch {
            isOpen = isRestart && StepFailure(changing: error).kind == .unknown
            throw error
        }
    }

    /// Updates the current step in the lock's key, if it has changed. The update uses the same member as the renewal,
    /// because one that is unavailable would delay the next renewal.
    private func writeStep(through server: EtcdClient, _ options: CallOptions) async {
        let (holder, isOld, lease) = state.withLock { ($0.holder, $0.holder != $0.written, $0.held?.lease) }
        guard isOld, let lease, let fence else { return }
        let put = PutRequest(key: Array(key.name.utf8), value: holder.json, lease: lease)
        guard (try? await server.txn(Txn(if: [fence], then: [.put(put)]), options: options))?.succeeded == true else {
            return
        }
        state.withLock { $0.written = holder }
    }
}

extension RunLock {
    /// Creates the key again if a step of this run has deleted it as part of a range.
    ///
    /// The deletion succeeded only because this run held the lock. Another run may have taken it since.
    func restore(after effects: [Effect]) async {
        let (held, holder) = state.withLock { ($0.held, $0.holder) }
        guard let held, effects.contains(where: { $0.change.deletes(Array(key.name.utf8)) }) else { return }
        let put = PutRequest(key: Array(key.name.utf8), value: holder.json, lease: held.lease)
        do throws(EtcdError) {
            let look = Txn.Operation.get(GetRequest(.key(put.key)))
            // Not cancelled when the run is told to stop, because `always` sections need the lock.
            let txn = Txn(if: [.absent(put.key)], then: [.put(put)], else: [look])
            let answer = try await client.finishing { false }.txn(txn)
            guard answer.succeeded else {
                // A step can exclude the key from the range that it deletes.
                if case .get(let found)? = answer.responses.first,
                    found.keyValues.contains(where: { held.owns(HeldKey($0)) })
                {
                    return
                }
                lose("a step deleted its key, and another run acquired the lock")
                return
            }
            state.withLock { $0.held?.revision = answer.header.revision }
        } catch { lose("a step deleted its key, and the key could not be recreated: \(error.message)") }
    }
}

extension Change {
    /// Whether this key is among those of a range that is deleted.
    fileprivate func deletes(_ key: [UInt8]) -> Bool {
        guard case .keys(let first, let end) = self, !key.lexicographicallyPrecedes(first.bytes) else { return false }
        return end.bytes == [0] || key.lexicographicallyPrecedes(end.bytes)
    }
}
