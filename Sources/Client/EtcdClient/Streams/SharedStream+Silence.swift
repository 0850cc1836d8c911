import Synchronization

/// HTTP/1.1 cannot probe the connection of a watch, and a probe on another connection may reach another member behind the
/// same endpoint. So a quiet watch is compared with a second, short one.
extension SharedStream {
    /// Replaces the stream once a new connection has delivered a change that this stream has missed.
    func leaveIfSilent(_ endpoint: EtcdEndpoint, _ client: EtcdClient) async {
        guard let quiet = client.core.settings.keepAliveTime else { return }
        /// Where the next comparison starts. An older revision would make the server search its history each time.
        var unchecked: Int64 = 0
        func position() -> WatchRequest? { state.withLock { $0.machine.onlyWatch } }
        while true {
            let before = position()
            // All watches of a client together open at most five connections a second.
            let pause = max(quiet, Self.longestLook + .seconds(1), .milliseconds(200) * client.core.watches.aloneCount)
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            guard client.core.endpointCount == 1, let own = position(), own == before else { continue }
            var recent = own
            recent.startRevision = max(own.startRevision ?? 0, unchecked)
            switch await look(at: recent, for: .seconds(1), client) {
            case .nothing(let next): unchecked = max(unchecked, next)
            case .compacted(let oldest): unchecked = oldest
            case .changes:
                // The stream may still be receiving a large response. A watch from the same revision is not faster.
                if case .nothing = await look(at: own, for: Self.longestLook, client) { continue }
                guard (try? await Task.sleep(for: .seconds(2))) != nil, position() == own else { continue }
                client.core.transport.forgetConnections(to: endpoint)
                return cut.set()
            }
        }
    }

    /// It is shorter than every pause, so that a second watch never starts a third one.
    private static var longestLook: Duration { .seconds(3) }

    private enum Finding {
        case changes
        /// With the revision after the server's; 0 if the server has not responded.
        case nothing(next: Int64)
        case compacted(oldest: Int64)
    }

    private func look(at request: WatchRequest, for limit: Duration, _ client: EtcdClient) async -> Finding {
        var request = request
        var next = Int64(0)
        request.createdNotify = true
        request.progressNotify = false
        request.checksContinuity = false
        do {
            return try await client.watch(request, options: key.options(timeout: limit)) { watch in
                next = try await watch.next().revision &+ 1
                while try await watch.next().events.isEmpty {}
                return .changes
            }
        } catch {
            let compaction = (error as? EtcdError)?.underlying as? WatchCompaction
            return compaction.map { .compacted(oldest: $0.compactRevision) } ?? .nothing(next: next)
        }
    }
}
