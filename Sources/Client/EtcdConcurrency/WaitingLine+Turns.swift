import EtcdClient

/// A task waits twice: for the other tasks of its session, and then for the other sessions.
extension WaitingLine {
    /// The first place in the line, for one task.
    struct Front: Sendable {
        let ticket: Turns.Ticket
        var position: Position
        /// Whether the task held it before it asked.
        var isAgain = false
    }

    /// Waits until the calling task is first, or the session is lost.
    func reachFront(_ value: [UInt8]) async throws -> Front {
        let caller = await Caller.current(for: owner)
        try session.expectAlive()
        return try await session.unlessLost { try await reachFront(value, caller) }
    }

    /// Nil if another task or session is first.
    func tryFront() async throws -> Front? {
        let caller = await Caller.current(for: owner)
        try session.expectAlive()
        return try await session.unlessLost { try await tryFront(caller) }
    }

    private func reachFront(_ value: [UInt8], _ caller: Caller) async throws -> Front {
        while true {
            let (ticket, answer) = session.turns.ask(prefix, caller)
            switch answer {
            case .again(let revision):
                if let front = try await stillHeld(ticket, revision) { return front }
                continue
            case .wait(let over, let holder):
                try await waitForTasks(ticket, over, holder)
                guard session.turns.isFirst(ticket) else {
                    // The session has got the lock, and the caller can share it.
                    ticket.end()
                    continue
                }
            case .first: break
            }
            var position = try await join(value, ticket)
            do {
                if !position.isFirst { position.header = try await waitForTurn(position.revision) }
                // A caller that is cancelled by now would probably discard the lock.
                try Task.checkCancellation()
            } catch {
                let reason = Task.isCancelled ? CancellationError() : error
                await leave(position.revision, ticket)
                throw reason
            }
            ticket.hold(position.revision)
            return Front(ticket: ticket, position: position)
        }
    }

    private func tryFront(_ caller: Caller) async throws -> Front? {
        let (ticket, answer) = session.turns.ask(prefix, caller)
        switch answer {
        case .again(let revision):
            if let front = try await stillHeld(ticket, revision) { return front }
            return try await tryFront(caller)
        case .wait:
            if let holder = session.turns.holder(prefix), try await ownKey(holder.revision) == nil {
                session.turns.end(holder.number, in: prefix)
            }
            guard session.turns.isFirst(ticket) else { return nil }
        case .first: break
        }
        let position = try await join([], ticket)
        guard position.isFirst else {
            if let error = await leave(position.revision, ticket) { throw error }
            return nil
        }
        ticket.hold(position.revision)
        return Front(ticket: ticket, position: position)
    }

    /// Takes the session's place for the first turn, which ends if that fails.
    private func join(_ value: [UInt8], _ ticket: Turns.Ticket) async throws -> Position {
        var hasLostRequest = false
        do {
            // The deletion of a key that was given up may still arrive, and the next holder needs a higher revision.
            if session.leftovers.beginJoining(claim) { try await session.removeLeftover(claim) }
            let position = try await join(value, hasLostRequest: &hasLostRequest)
            session.leftovers.endJoining(claim, revision: position.revision, hasLostRequest: hasLostRequest)
            return position
        } catch {
            session.leftovers.endJoining(claim, revision: nil, hasLostRequest: hasLostRequest)
            // The place may exist although no response said so.
            if hasLostRequest { await session.tryToRemoveLeftover(claim) }
            ticket.end()
            throw error
        }
    }

    /// Nil, and the end of the turn, if the key is gone.
    private func stillHeld(_ ticket: Turns.Ticket, _ revision: Int64) async throws -> Front? {
        guard let (found, header) = try await ownKey(revision) else {
            ticket.end()
            return nil
        }
        let position = Position(revision: revision, isFirst: true, found: found, header: header)
        return Front(ticket: ticket, position: position, isAgain: true)
    }

    private func waitForTasks(
        _ ticket: Turns.Ticket, _ over: AsyncStream<Never>, _ holder: AsyncStream<Turns.Holder>
    ) async throws {
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { for await _ in over {} }
                group.addTask { for await holder in holder { try await follow(holder) } }
                defer { group.cancelAll() }
                try await group.next()
            }
            try Task.checkCancellation()
        } catch {
            ticket.end()
            throw Task.isCancelled ? CancellationError() : error
        }
    }

    /// The job of the task right behind the holder. So a long line of tasks has one watch, and makes one report.
    private func follow(_ holder: Turns.Holder) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await session.reportIfLong(waitFor: name) }
            defer { group.cancelAll() }
            try await endWhenDeleted(holder)
        }
    }

    /// A program can also give a lock back by deleting its key, for example in its last transaction.
    private func endWhenDeleted(_ holder: Turns.Holder) async throws {
        // Most turns end sooner, and then cost no watch.
        try await Task.sleep(for: .seconds(1))
        while let (_, header) = try await ownKey(holder.revision) {
            try await waitForDeletion((key, header.revision + 1))
        }
        session.turns.end(holder.number, in: prefix)
    }
}
