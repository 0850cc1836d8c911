import EtcdClient

/// A task waits twice: for the other tasks of its session, and then for the other sessions.
extension WaitingLine {
    /// The first place in the line, for one task.
    struct Front: Sendable {
        let ticket: Turns.Ticket
        var place: Place
        /// Whether the task held it before it asked.
        var isAgain = false
    }

    /// Waits until the calling task is first.
    func reachFront(_ value: [UInt8]) async throws -> Front {
        while true {
            let (ticket, answer) = session.turns.ask(prefix, await Caller.current())
            switch answer {
            case .again(let revision):
                if let front = try await stillHeld(ticket, revision) { return front }
                continue
            case .wait(let over, let holder): try await waitForTasks(ticket, over, holder)
            case .first: break
            }
            var place = try await join(value, ticket)
            do {
                if !place.isFirst { place.header = try await waitForTurn(place.revision) }
            } catch {
                await leave(place.revision, ticket)
                throw error
            }
            ticket.hold(place.revision)
            return Front(ticket: ticket, place: place)
        }
    }

    /// Nil if another task or session is first.
    func tryFront() async throws -> Front? {
        let (ticket, answer) = session.turns.ask(prefix, await Caller.current())
        switch answer {
        case .again(let revision):
            if let front = try await stillHeld(ticket, revision) { return front }
            return try await tryFront()
        case .wait:
            if let holder = session.turns.holder(prefix), try await ownKey(holder.revision) == nil {
                session.turns.end(holder.number, in: prefix)
            }
            guard session.turns.isFirst(ticket) else { return nil }
        case .first: break
        }
        let place = try await join([], ticket)
        guard place.isFirst else {
            if let error = await leave(place.revision, ticket) { throw error }
            return nil
        }
        ticket.hold(place.revision)
        return Front(ticket: ticket, place: place)
    }

    /// Deletes the key, and lets the next task go on, whatever the response is.
    ///
    /// - Returns: whether the key still existed.
    func release(_ revision: Int64, _ ticket: Turns.Ticket) async throws(EtcdError) -> Bool {
        do throws(EtcdError) {
            let existed = try await session.client.txn(deletion(of: revision)).succeeded
            ticket.end()
            return existed
        } catch {
            ticket.end(leaving: revision)
            throw error
        }
    }

    /// Gives up the place that `revision` made, nil for whichever there is, also where the caller is cancelled.
    ///
    /// - Returns: why it could not be given up, so that it ends with the session; nil where it is.
    @discardableResult
    func leave(_ revision: Int64?, _ ticket: Turns.Ticket) async -> EtcdError? {
        let result: EtcdError?? = await completing { [self] in
            do throws(EtcdError) { try await session.client.txn(deletion(of: revision), options: .leaving) } catch {
                ticket.end(leaving: revision)
                return error
            }
            ticket.end()
            return nil
        }
        return result ?? nil
    }

    private func deletion(of revision: Int64?) -> Txn {
        let compares = revision.map { [Compare(.key(key), .equal, .createRevision($0))] } ?? []
        return Txn(if: compares, then: [.delete(DeleteRequest(.key(key)))])
    }

    private func join(_ value: [UInt8], _ ticket: Turns.Ticket) async throws -> Place {
        do {
            let place = try await join(value)
            guard session.turns.isLeftBehind(place.revision, in: prefix) else { return place }
            // Its deletion may still arrive, and the next holder needs a higher revision.
            try await session.client.txn(deletion(of: place.revision))
            return try await join(value)
        } catch {
            // The place may exist although no response said so.
            if (error as? EtcdError)?.outcome == .unknown { await leave(nil, ticket) } else { ticket.end() }
            throw error
        }
    }

    /// Nil, and the end of the turn, if the key is gone.
    private func stillHeld(_ ticket: Turns.Ticket, _ revision: Int64) async throws -> Front? {
        guard let (found, header) = try await ownKey(revision) else {
            ticket.end()
            return nil
        }
        let place = Place(revision: revision, isFirst: true, found: found, header: header)
        return Front(ticket: ticket, place: place, isAgain: true)
    }

    private func waitForTasks(
        _ ticket: Turns.Ticket, _ over: AsyncStream<Never>, _ holder: AsyncStream<Turns.Holder>
    ) async throws {
        do {
            try await session.whileAlive {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { for await _ in over {} }
                    group.addTask { for await holder in holder { try await endWhenDeleted(holder) } }
                    defer { group.cancelAll() }
                    try await group.next()
                }
            }
            try Task.checkCancellation()
        } catch {
            ticket.end()
            throw error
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
