import Synchronization

/// A quiet watch would reconnect at the revision of its last event, which may be compacted by then. So its stream asks the
/// server from time to time how far it has come.
extension SharedStream where Machine == WatchStreamMachine {
    /// Requests a progress notification for all watches, if a stream is open.
    ///
    /// - Parameter isOwn: whether the client needs it, and not the readers of the watches.
    func requestProgress(isOwn: Bool = false) {
        state.withLock { state in
            guard state.hasAnswered else { return }
            state.machine.progress.noteRequest(isOwn: isOwn)
            state.commands.append(.progress)
        }
        toSend.set()
    }

    /// Keeps the positions of the watches current, until the task is cancelled.
    func keepPositions(_ stream: RPCCall, _ core: ClientCore) async {
        guard core.settings.keepAliveTime != nil, let transport = core.transport.forChecks else { return }
        var isReliable: Bool?
        var questionsLeft = 3
        while isReliable != false, (try? await Task.sleep(for: MemberChecks.interval)) != nil {
            if isReliable == nil {
                guard questionsLeft > 0 else { return }
                questionsLeft -= 1
                isReliable = await hasReliableProgress(stream, transport)
            }
            if isReliable == true { requestProgress(isOwn: true) }
        }
    }

    /// Asks the server of the stream for its version; nil if it does not say.
    private func hasReliableProgress(_ stream: RPCCall, _ transport: any ClientTransport) async -> Bool? {
        do throws(RPCError) {
            // grpc-proxy, which lists itself with the ID 0, does not support the request.
            let members = try await EtcdCall<Bool, MemberListResponse>.memberList.send(transport, false, stream).members
            guard members.contains(where: { $0.id != 0 }) else { return false }
            let status = try await EtcdCall<Void, Status>.status.send(transport, (), stream)
            // A proxy that balances single requests may have asked another member.
            guard status.header.memberID == state.withLock({ $0.machine.progress.member }) else { return nil }
            return ProgressRequests.areReliable(in: status.version)
        } catch {
            // Only releases that are much newer than the repairs keep these calls from ordinary users.
            return EtcdError(error, call.traits, at: stream.endpoint).code == .permissionDenied ? true : nil
        }
    }
}

/// Inside ``SharedStream``, `Call` is the call of the stream.
private typealias EtcdCall = Call

/// The progress requests of one stream. A notification does not say which request it answers, and the server drops a
/// request while a watch is behind.
package struct ProgressRequests: Sendable {
    /// The member that responds on the stream.
    var member: UInt64 = 0
    /// Whether the client makes requests of its own. It does so only if it can rely on the server.
    private(set) var isReliable = false
    /// How many notifications may still come.
    private(set) var unanswered = 0
    private var awaitsOwn = false
    private var owedToReaders = 0

    /// Before 3.4.25 and 3.5.8, a notification can overtake events. Before 3.4.31 and 3.5.13, a request for a watch that
    /// is behind can block all later ones.
    package static func areReliable(in version: String) -> Bool {
        let numbers = versionNumbers(version)
        guard numbers.count == 3 else { return false }
        return !numbers.lexicographicallyPrecedes(numbers.starts(with: [3, 4]) ? [3, 4, 31] : [3, 5, 13])
    }

    package mutating func noteRequest(isOwn: Bool) {
        unanswered += 1
        if isOwn {
            isReliable = true
            awaitsOwn = true
        } else {
            // The notification for the client may come first, with a revision from before this request.
            owedToReaders += awaitsOwn ? 2 : 1
        }
    }

    /// - Returns: whether the readers of the watches get this notification.
    mutating func noteNotification() -> Bool {
        let isForReaders = !isReliable || owedToReaders > 0
        unanswered = max(unanswered - 1, 0)
        owedToReaders = max(owedToReaders - 1, 0)
        awaitsOwn = false
        return isForReaders
    }
}
