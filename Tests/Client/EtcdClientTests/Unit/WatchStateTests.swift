import EtcdClient
import Testing

@Suite("How far a watch has come")
struct WatchStateTests {
    private static func header(_ revision: Int64) -> ResponseHeader {
        ResponseHeader(clusterID: 1, memberID: 2, revision: revision, raftTerm: 3)
    }

    private static func event(_ revision: Int64, _ key: String = "k") -> WatchEvent {
        WatchEvent(
            kind: .put,
            keyValue: KeyValue(
                key: Array(key.utf8), value: [], createRevision: 1, modRevision: revision, version: 1, lease: 0))
    }

    private static func events(_ revisions: Int64..., fragment: Bool = false) -> WatchStreamResponse {
        WatchStreamResponse(
            header: header(revisions.last ?? 0), isFragment: fragment, events: revisions.map { event($0) })
    }

    private static func created(_ revision: Int64) -> WatchStreamResponse {
        WatchStreamResponse(header: header(revision), isCreated: true)
    }

    @Test("What begins now goes on behind the revision at which it was created, also where nothing came yet")
    func now() throws {
        var state = WatchState(startRevision: nil)
        #expect(state.next == 0)
        #expect(try state.take(Self.created(7)).isEmpty)
        #expect(state.next == 8)
        state.open()
        #expect(try state.take(Self.created(20)).isEmpty)
        #expect(state.next == 8)
    }

    @Test("One update for each revision, and what was reported is not reported again")
    func updates() throws {
        var state = WatchState(startRevision: 3)
        _ = try state.take(Self.created(9))
        #expect(try state.take(Self.events(3, 3, 4)).map(\.events.count) == [2, 1])
        #expect(state.next == 5)
        state.open()
        #expect(try state.take(Self.events(3, 4, 5)).map(\.revision) == [5])
        #expect(state.next == 6)
        #expect(try state.take(Self.events(4, 5)).isEmpty)
        #expect(state.next == 6)
    }

    @Test("Parts of a revision are joined, and those of a lost stream are dropped")
    func fragments() throws {
        var state = WatchState(startRevision: 3)
        _ = try state.take(Self.created(9))
        #expect(try state.take(Self.events(3, 3, fragment: true)).isEmpty)
        #expect(state.next == 3)
        state.open()
        #expect(try state.take(Self.events(3, fragment: true)).isEmpty)
        let joined = try state.take(Self.events(3, 4))
        #expect(joined.map(\.revision) == [3, 4])
        #expect(joined.map(\.events.count) == [2, 1])
    }

    @Test("What is complete in a part is told at once; its last revision may go on in the next part")
    func completeInParts() throws {
        var state = WatchState(startRevision: 3)
        _ = try state.take(Self.created(9))
        #expect(try state.take(Self.events(3, 3, 4, fragment: true)).map(\.events.count) == [2])
        #expect(state.next == 4 && state.isAmidAnswer)
        let second = try state.take(Self.events(4, 5, 5, fragment: true))
        #expect(second.map(\.revision) == [4] && second.map(\.events.count) == [2])
        // What a lost stream left unfinished comes again, in whole.
        state.open()
        #expect(state.next == 5 && !state.isAmidAnswer)
        #expect(try state.take(Self.events(5, fragment: true)).isEmpty)
        let last = try state.take(Self.events(5, 6))
        #expect(last.map(\.revision) == [5, 6] && last.map(\.events.count) == [2, 1])
        #expect(!state.isAmidAnswer)
    }

    @Test("A progress notification moves the start of the next stream behind it")
    func progress() throws {
        var state = WatchState(startRevision: 3)
        _ = try state.take(Self.created(9))
        let update = try state.take(WatchStreamResponse(header: Self.header(12)))
        #expect(update.map(\.revision) == [12] && update.allSatisfy(\.events.isEmpty))
        #expect(state.next == 13)
        #expect(try state.take(Self.events(12)).isEmpty)
        #expect(try state.take(WatchStreamResponse(header: Self.header(11))).map(\.revision) == [11])
        #expect(state.next == 13)
    }

    @Test(
        "The server's reason is the error",
        arguments: [
            ("etcdserver: permission denied", EtcdError.Code.permissionDenied),
            ("rpc error: code = PermissionDenied desc = etcdserver: permission denied", .permissionDenied),
            ("etcdserver: no leader", .noLeader), ("something new", .watchCancelled), ("", .watchCancelled),
        ])
    func cancelled(reason: String, code: EtcdError.Code) {
        var state = WatchState(startRevision: 3)
        let message = WatchStreamResponse(header: Self.header(9), isCancelled: true, reason: reason)
        let error = #expect(throws: EtcdError.self) { try state.take(message) }
        #expect(error?.code == code)
        #expect(error?.message.isEmpty == false)
    }

    @Test("A server may tell any revision", arguments: [Int64.max, .min, -1, 0])
    func anyRevision(revision: Int64) throws {
        var state = WatchState(startRevision: nil)
        _ = try state.take(Self.created(revision))
        _ = try state.take(WatchStreamResponse(header: Self.header(revision)))
        _ = try state.take(Self.events(revision, revision))
        _ = try state.take(Self.created(revision))
        #expect(WatchState(startRevision: revision).next >= 0)
    }

    @Test("A compacted start tells the oldest revision there is")
    func compacted() {
        var state = WatchState(startRevision: 3)
        let message = WatchStreamResponse(header: Self.header(9), isCancelled: true, compactRevision: 7)
        let error = #expect(throws: EtcdError.self) { try state.take(message) }
        #expect(error?.code == .compacted)
        #expect((error?.underlying as? WatchCompaction)?.compactRevision == 7)
    }

    private static func deletion(_ revision: Int64, _ key: String) -> WatchEvent {
        WatchEvent(kind: .delete, keyValue: KeyValue(key: Array(key.utf8), value: [], modRevision: revision))
    }

    private static func message(_ events: WatchEvent...) -> WatchStreamResponse {
        WatchStreamResponse(header: header(events.last?.keyValue.modRevision ?? 0), events: events)
    }

    @Test("A watch that checks its continuity resumes at the last revision that it knows, and reports nothing twice")
    func continuity() throws {
        var state = WatchState(startRevision: nil, checksContinuity: true)
        #expect(state.start == 0)
        _ = try state.take(Self.created(7))
        state.open()
        #expect(state.start == 7)
        // What was written at revision 7 is older than the watch.
        #expect(try state.take(Self.events(7, 8)).map(\.revision) == [8])
        state.open()
        #expect(state.start == 8)
        #expect(try state.take(Self.events(8)).isEmpty)
        #expect(try state.take(Self.events(9)).map(\.revision) == [9])
        #expect(WatchState(startRevision: 1, checksContinuity: true).start == 1)
    }

    @Test("Watches that get the same events share the updates, and each begins where it is")
    func sharing() throws {
        let message = Self.events(3, 3, 4, 5)
        var last = LastUpdates()
        for start in [Int64(1), 3, 4, 2, 6, 5] {
            var state = WatchState(startRevision: start)
            var alone = WatchState(startRevision: start)
            #expect(try state.take(message, &last) == alone.take(message))
            #expect(state.start == alone.start)
        }
        // Other events at the same place in memory, as after a change of the array.
        var changed = message
        changed.events[0].keyValue.value = [1]
        var state = WatchState(startRevision: 1)
        #expect(try state.take(changed, &last).first?.events.first?.keyValue.value == [1])
    }

    @Test("A revision with very many events is compared in good time", .timeLimit(.minutes(1)))
    func largeRevision() throws {
        let message = WatchStreamResponse(events: (0..<100_000).map { Self.deletion(8, "\($0)") })
        var state = WatchState(startRevision: 8, checksContinuity: true)
        #expect(try state.take(message).count == 1)
        state.open()
        #expect(try state.take(message).isEmpty)
    }

    @Test("Other changes at the last known revision end it; only deletions may be compacted away")
    func otherHistory() throws {
        var state = WatchState(startRevision: 8, checksContinuity: true)
        _ = try state.take(Self.message(Self.event(8, "a"), Self.deletion(8, "b")))
        state.open()
        #expect(try state.take(Self.message(Self.event(8, "a"), Self.event(9))).map(\.revision) == [9])
        for other in [Self.event(9, "other"), Self.event(10)] {
            var state = state
            state.open()
            let error = #expect(throws: EtcdError.self) { try state.take(Self.message(other)) }
            #expect(error?.code == .otherCluster)
        }
    }
}

extension WatchState {
    /// Handles a response for the only watch of a stream.
    fileprivate mutating func take(_ message: WatchStreamResponse) throws(EtcdError) -> [WatchUpdate] {
        var last = LastUpdates()
        return try take(message, &last)
    }
}
