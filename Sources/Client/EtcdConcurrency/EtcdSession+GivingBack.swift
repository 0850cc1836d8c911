import EtcdClient

/// A key that a session creates for a task.
struct Claim: Hashable, Sendable {
    let key: [UInt8]
    /// All holders of a barrier use the same key, so each hold has a value of its own. Nil for a place in a waiting line,
    /// whose key no other session uses.
    var barrierValue: [UInt8]?
}

/// How a claim's key is removed: by the task that had it, or else by the session.
///
/// Each deletion names the revision that created the key. So one that arrives late cannot hit the key of a later task.
extension EtcdSession {
    /// Deletes the key that `revision` created. If that fails, the session takes over.
    ///
    /// - Returns: whether the key still existed.
    func giveBack(_ claim: Claim, _ revision: Int64, options: CallOptions) async throws(EtcdError) -> Bool {
        do throws(EtcdError) { return try await delete(claim, revision, options) } catch {
            leftovers.giveUp(revision, in: claim)
            throw error
        }
    }

    /// Removes a leftover before the caller goes on, if the server responds. Otherwise the session does it later.
    func tryToRemoveLeftover(_ claim: Claim) async {
        await briefly { () async throws(EtcdError) in try await self.removeLeftover(claim, options: .leaving) }
    }

    /// Reads the key, and deletes it if no task wants it.
    func removeLeftover(_ claim: Claim, options: CallOptions = .default) async throws(EtcdError) {
        guard let found = try await client.get(claim.key, options: options),
            claim.barrierValue == nil || claim.barrierValue == found.value,
            leftovers.condemn(found.createRevision, in: claim)
        else { return }
        _ = try await delete(claim, found.createRevision, options)
    }

    /// Tries until the leftover is gone. After a lost request, it looks again with growing pauses, for over an hour.
    func carryOut(_ order: Leftovers.Order) async {
        var pause = Duration.milliseconds(100)
        repeat {
            do { try await Task.sleep(for: pause) } catch { return }
            do {
                try await removeLeftover(order.claim, options: .leaving)
                pause *= 2
                if leftovers.finish(order, isLast: pause > .seconds(3600)) { return }
            } catch {
                pause = min(pause * 2, .seconds(1))
            }
        } while !leftovers.isReplaced(order)
    }

    /// Completes `work`. A caller that is cancelled, or whose session is lost, waits only a moment for it.
    @discardableResult
    func briefly(_ work: @escaping @Sendable () async throws(EtcdError) -> Void) async -> EtcdError? {
        try? await unlessLost {
            let result: EtcdError?? = await completing {
                do throws(EtcdError) { try await work() } catch { return error }
                return nil
            }
            return result ?? nil
        }
    }

    private func delete(_ claim: Claim, _ revision: Int64, _ options: CallOptions) async throws(EtcdError) -> Bool {
        guard claim.barrierValue == nil else { return try await client.openBarrier(claim.key, revision, options) }
        return try await client.delete(claim.key, createdAt: revision, options)
    }
}

extension EtcdClient {
    /// Deletes a barrier's key if `revision` has created it, and returns whether it has.
    func openBarrier(_ key: [UInt8], _ revision: Int64, _ options: CallOptions) async throws(EtcdError) -> Bool {
        // Up to 3.5, Go's waiters pass only after they have seen a write and then the deletion.
        var touch = PutRequest(key: key, value: [])
        touch.ignoreValue = true
        touch.ignoreLease = true
        let isSame = Compare(.key(key), .equal, .createRevision(revision))
        do throws(EtcdError) {
            guard try await txn(Txn(if: [isSame], then: [.put(touch)]), options: options).succeeded else {
                return false
            }
        } catch {
            // A full database still accepts the deletion.
            guard error.code == .noSpace else { throw error }
        }
        return try await delete(key, createdAt: revision, options)
    }

    fileprivate func delete(
        _ key: [UInt8], createdAt revision: Int64, _ options: CallOptions
    ) async throws(EtcdError) -> Bool {
        let isSame = Compare(.key(key), .equal, .createRevision(revision))
        return try await txn(Txn(if: [isSame], then: [.delete(DeleteRequest(.key(key)))]), options: options).succeeded
    }

    /// Revokes a lease, also if the caller is cancelled. Where it cannot be revoked, it ends by itself.
    func revokeOnLeaving(_ lease: Int64) async {
        let options = CallOptions.leaving
        await completingBeforeExit(within: options.timeout ?? .zero) {
            _ = try? await self.leaseRevoke(lease, options: options)
        }
    }
}
