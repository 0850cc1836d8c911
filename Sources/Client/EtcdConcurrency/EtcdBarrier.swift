public import EtcdClient
import Synchronization

/// A barrier at which any number of programs wait while one of them holds it.
///
/// It is held as long as the key with its name exists, like the `Barrier` of Go's recipes.
public struct EtcdBarrier: Sendable {
    private let client: EtcdClient
    private let session: EtcdSession?
    private let name: String

    /// The barrier of this name. What ``hold()`` holds is released when the session ends, at the latest.
    public init(_ session: EtcdSession, name: String) {
        client = session.client
        self.session = session
        self.name = name
    }

    /// The barrier of this name, without a session. As in Go, what ``hold()`` holds outlives the program, until
    /// someone releases it.
    public init(_ client: EtcdClient, name: String) {
        self.client = client
        session = nil
        self.name = name
    }

    private var key: [UInt8] { Array(name.utf8) }

    /// Holds the barrier while `body` runs, and releases that hold afterwards, also if `body` throws or is cancelled.
    ///
    /// `body` is cancelled when the session is lost; then `sessionExpired` is thrown. A barrier without a session gets one
    /// for this call. In an actor, `body` can use the actor's state.
    ///
    /// - Throws: `barrierHeld` if it is held already. If the release fails, its error is thrown, and the session deletes
    ///   the key as soon as it can.
    public func withHold<Result: Sendable>(
        @_inheritActorContext @_implicitSelfCapture _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        guard let session else {
            return try await client.withSession { try await EtcdBarrier($0, name: name).withHold(body) }
        }
        let hold = try await takeHold(session)
        let result: Result
        do { result = try await session.whileAlive(body) } catch {
            await session.briefly { () async throws(EtcdError) in
                _ = try await session.giveBack(hold.claim, hold.revision, options: .leaving)
            }
            throw error
        }
        do {
            let wasHeld = try await session.unlessLost {
                try await session.giveBack(hold.claim, hold.revision, options: .default)
            }
            if !wasHeld, let loss = await session.findLoss() { throw ConcurrencyError.sessionExpired(loss) }
        } catch {
            // A task that was cancelled just now has not even sent the deletion.
            await session.tryToRemoveLeftover(hold.claim)
            throw error
        }
        return result
    }

    /// Closes the barrier, so that ``wait()`` waits.
    ///
    /// - Throws: `barrierHeld` if it is held already, and `sessionExpired` if the session is lost. After an `EtcdError`
    ///   with an unknown outcome, the barrier may be held. A session then releases that hold as soon as it can.
    public func hold() async throws {
        guard let session else {
            guard try await client.putIfAbsent(PutRequest(key: key, value: [])).succeeded else { throw alreadyHeld }
            return
        }
        let hold = try await takeHold(session)
        session.barrierHolds.withLock { $0[key] = hold }
    }

    /// Opens the barrier, even if another client holds it. Does nothing if it is not held.
    ///
    /// If the call fails in the task that has called ``hold()``, the session releases that hold as soon as it can, and
    /// never a later one.
    ///
    /// - Throws: `sessionExpired` if the session is lost. The barrier then stays as it is, because another program may
    ///   hold it by now.
    public func release() async throws {
        let task = await Caller.current().task
        let own = session?.barrierHolds.withLock { $0[key]?.task == task ? $0.removeValue(forKey: key) : nil }
        do {
            let found = try await client.get(key)
            if let loss = await session?.findLoss() { throw ConcurrencyError.sessionExpired(loss) }
            if let found { _ = try await client.openBarrier(key, found.createRevision, .default) }
        } catch {
            if let own { session?.leftovers.giveUp(own.revision, in: own.claim) }
            throw error
        }
    }

    /// Waits until the barrier is released, even if it is held again a moment later. Returns immediately if it is not
    /// held.
    ///
    /// - Throws: `CancellationError` if the task is cancelled.
    public func wait() async throws {
        do {
            var found = try await client.get(GetRequest(.key(key)))
            guard let hold = found.keyValues.first?.createRevision else { return }
            while found.keyValues.first?.createRevision == hold {
                if try await client.nextChange(of: key, from: found.header.revision + 1, except: .put) != nil { return }
                found = try await client.get(GetRequest(.key(key)))
            }
        } catch {
            throw Task.isCancelled ? CancellationError() : error
        }
    }
}

extension EtcdBarrier {
    /// What a task has got through a session.
    struct Hold: Sendable {
        let claim: Claim
        /// The revision that created the key.
        let revision: Int64
        let task: TaskIdentity
    }

    private func takeHold(_ session: EtcdSession) async throws -> Hold {
        let task = await Caller.current().task
        try session.expectAlive()
        let value = Array(String(UInt64.random(in: 0 ... .max), radix: 16).utf8)
        let claim = Claim(key: key, barrierValue: value)
        let put = PutRequest(key: key, value: value, lease: session.lease)
        let revision = try await session.unlessLost {
            while true {
                let response = try await send(put, for: claim, session)
                if response.succeeded { return response.header.revision }
                guard let found = response.current else { throw alreadyHeld }
                // An earlier hold that was given up must not refuse this one.
                let earlier = Claim(key: key, barrierValue: found.value)
                guard session.leftovers.condemn(found.createRevision, in: earlier) else { throw alreadyHeld }
                try await session.removeLeftover(earlier)
            }
        }
        return Hold(claim: claim, revision: revision, task: task)
    }

    private func send(
        _ put: PutRequest, for claim: Claim, _ session: EtcdSession
    ) async throws -> ConditionalPutResponse {
        do throws(EtcdError) { return try await client.putIfAbsent(put) } catch {
            if error.outcome == .unknown {
                session.leftovers.endJoining(claim, revision: nil, hasLostRequest: true)
                await session.tryToRemoveLeftover(claim)
            }
            throw await session.errorIfLost(after: error) ?? error
        }
    }

    private var alreadyHeld: ConcurrencyError {
        ConcurrencyError(.barrierHeld, "the barrier \"\(name)\" is already held; wait until it is released")
    }
}
