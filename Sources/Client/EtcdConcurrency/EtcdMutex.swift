public import EtcdClient
import Synchronization

/// A lock that sessions of any number of programs take in turn, in the order in which they ask.
///
/// Tasks that share a session take it one after another, too. The task that holds it can take it again, and so can the
/// body of its ``withLock(_:)`` with the tasks that this body starts. With ``LockOwner/session``, all tasks of the
/// session share it.
///
/// Such a lock cannot prevent that two clients believe they hold it: a holder that is suspended for longer than the life of
/// its lease does not notice the loss. If a change must only happen under the lock, make it in a transaction that compares
/// ``EtcdLock/isOwner``, or in a system that rejects a lower ``EtcdLock/revision`` than it has seen.
public struct EtcdMutex: Sendable {
    private let line: WaitingLine

    /// The lock of this name, for a session. By default, it belongs to the task that takes it.
    ///
    /// `owner` says whether a task holds it, or the whole session.
    public init(_ session: EtcdSession, name: String, owner: LockOwner = .task) {
        line = WaitingLine(session, name, owner)
    }

    /// Waits for the lock.
    ///
    /// That it is still ours is checked again after the wait. Throws `sessionExpired` where the session ends
    /// meanwhile, also if no server responds. Who is cancelled gives up the place in the line; if etcd cannot be reached
    /// then, the session deletes the key as soon as it can.
    public func lock() async throws -> EtcdLock { EtcdLock(line, try await line.reachFront([])) }

    /// Takes the lock if it is free; nil if another holder has it.
    ///
    /// Where the place in the line could not be given up again, the error of that is thrown, and the session deletes the
    /// key as soon as it can.
    public func tryLock() async throws -> EtcdLock? { try await line.tryFront().map { EtcdLock(line, $0) } }

    /// Runs `body` with the lock, and gives it back afterwards.
    ///
    /// `body` is cancelled when the session is lost; then `sessionExpired` is thrown. In an actor, `body` can use the
    /// actor's state. If calls are nested, the last one to end gives the lock back.
    public func withLock<Result: Sendable>(
        @_inheritActorContext @_implicitSelfCapture _ body: @escaping @Sendable (EtcdLock) async throws -> Result
    ) async throws -> Result {
        let lock = try await lockForBody()
        let result: Result
        do {
            result = try await line.session.whileAlive { try await body(lock) }
            // Once this body is no longer counted, another one may give the lock back.
            if lock.ticket.hasOtherBodies { try await line.session.unlessLost { try await lock.expectHeld() } }
        } catch {
            if lock.ticket.endBody() { await line.leave(lock.revision, lock.ticket) }
            throw error
        }
        guard lock.ticket.endBody() else { return result }
        do { try await line.session.unlessLost { try await lock.release() } } catch {
            // A task that was cancelled just now has not even sent the deletion.
            await line.session.tryToRemoveLeftover(line.claim)
            throw error
        }
        return result
    }

    private func lockForBody() async throws -> EtcdLock {
        while true {
            // The body that has started this task may just have ended.
            let lock = try await lock()
            if lock.ticket.beginBody() { return lock }
        }
    }
}

/// A lock that is held, until it is given back or its session ends.
///
/// Keep this value while you need the lock. If it is discarded, the session keeps the lock, and the next of its tasks
/// that asks takes it over.
public struct EtcdLock: Sendable {
    private let line: WaitingLine
    fileprivate let ticket: Turns.Ticket
    /// The fencing token: the revision that made the lock's key. Whoever gets the lock later has a higher one.
    public let revision: Int64
    /// The header of the answer that said the lock is ours.
    public let header: ResponseHeader

    fileprivate init(_ line: WaitingLine, _ front: WaitingLine.Front) {
        self.line = line
        ticket = front.ticket
        revision = front.position.revision
        header = front.position.header
    }

    /// The lock's key.
    public var key: [UInt8] { line.key }

    /// Holds in a transaction where the lock is still held.
    public var isOwner: Compare { Compare(.key(line.key), .equal, .createRevision(revision)) }

    /// Gives the lock back, however often it was taken. If it was taken again inside of `withLock`, it is held until that
    /// ends.
    ///
    /// If the call fails, the lock is given up all the same: the session deletes its key as soon as it can.
    ///
    /// - Throws: `sessionExpired` if the session is lost; `lockReleased` if the lock is not held for another reason.
    public func unlock() async throws {
        if ticket.isNested { try await expectHeld() } else { try await release() }
    }

    fileprivate func release() async throws {
        let isRepeated = ticket.hasFailedRelease.exchange(false, ordering: .relaxed)
        do { if try await line.release(revision, ticket) { return } } catch {
            ticket.hasFailedRelease.store(true, ordering: .relaxed)
            throw error
        }
        let error = await notHeld()
        // A caller that tries again after a failure must not fail only because the session was faster.
        guard isRepeated && error.code == .lockReleased else { throw error }
    }

    fileprivate func expectHeld() async throws {
        guard try await line.ownKey(revision) != nil else { throw await notHeld() }
    }

    private func notHeld() async -> ConcurrencyError {
        if let loss = await line.session.findLoss() { return .sessionExpired(loss) }
        return ConcurrencyError(.lockReleased, "the lock is no longer held")
    }
}
