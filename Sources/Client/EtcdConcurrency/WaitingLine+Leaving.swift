import EtcdClient

/// How a session's key leaves the line: by the task that had it, or else by the session.
extension WaitingLine {
    var claim: Claim { Claim(key: key) }

    /// Deletes the key, and lets the next task go on, whatever the response is. If it fails, the session takes over.
    ///
    /// - Returns: whether the key still existed.
    func release(
        _ revision: Int64, _ ticket: Turns.Ticket, options: CallOptions = .default
    ) async throws(EtcdError) -> Bool {
        defer { ticket.end() }
        return try await session.giveBack(claim, revision, options: options)
    }

    /// Gives up the place that `revision` made, also where the caller is cancelled.
    ///
    /// - Returns: why the key may still exist; nil if it is gone, or the caller could not wait.
    @discardableResult
    func leave(_ revision: Int64, _ ticket: Turns.Ticket) async -> EtcdError? {
        await session.briefly { () async throws(EtcdError) in _ = try await release(revision, ticket, options: .leaving)
        }
    }
}
