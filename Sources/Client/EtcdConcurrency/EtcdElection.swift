public import EtcdClient
import Synchronization

/// An election among sessions of any number of programs: one leads until it resigns or its session ends.
///
/// Tasks that share a session lead one after another, too. A campaign of the task that leads only proclaims its value.
/// With ``LockOwner/session``, so does a campaign of any task of the session that leads.
public struct EtcdElection: Sendable {
    private let line: WaitingLine

    /// The election of this name, for a session. By default, a leadership belongs to the task that has campaigned.
    ///
    /// `owner` says whether a task leads, or the whole session.
    public init(_ session: EtcdSession, name: String, owner: LockOwner = .task) {
        line = WaitingLine(session, name, owner)
    }

    /// Waits to be elected.
    ///
    /// - Parameter value: What the others see as the leader; it can be changed by ``Leadership/proclaim(_:)``.
    /// - Throws: `sessionExpired` where the session ends meanwhile. Who is cancelled stands for election no more.
    public func campaign(_ value: some EtcdBytes) async throws -> Leadership {
        let value = value.etcdBytes
        let front = try await line.reachFront(value)
        let position = front.position
        let leadership = Leadership(
            line: line, ticket: front.ticket, revision: position.revision, header: position.header)
        do {
            if let found = position.found, found.value != value {
                try await line.session.unlessLost { try await leadership.proclaim(value) }
            }
        } catch {
            if !front.isAgain { await line.leave(position.revision, front.ticket) }
            throw error
        }
        return leadership
    }

    /// Writes the candidate's key without waiting for its turn. A later campaign finds it.
    ///
    /// After an error, the caller must revoke the session's lease, because the key may still be written.
    ///
    /// - Returns: the key.
    func stand(_ value: String) async throws -> [UInt8] {
        var hasLostRequest = false
        _ = try await line.join(value.etcdBytes, hasLostRequest: &hasLostRequest)
        return line.key
    }

    /// Takes up a leadership that the same session won before, as another process did.
    ///
    /// - Parameter revision: The leadership's ``Leadership/revision``.
    /// - Throws: `sessionExpired` if the session is lost; `notLeader` if the leadership is over for another reason.
    public func resume(revision: Int64) async throws -> Leadership {
        if line.session.leftovers.isGivenUp(revision, in: line.claim) { throw await line.session.notLeader() }
        let response = try await line.session.client.get(line.first)
        guard let first = response.keyValues.first, first.key == line.key, first.createRevision == revision else {
            throw await line.session.notLeader()
        }
        line.session.leftovers.use(revision, in: line.claim)
        let ticket = line.session.turns.resume(line.prefix, await Caller.current(for: line.owner), revision: revision)
        return Leadership(line: line, ticket: ticket, revision: revision, header: response.header)
    }

    /// The leader's pair: its value is what the leader proclaims, its lease the leader's session.
    ///
    /// - Throws: `noLeader` if there is no candidate.
    public func leader() async throws -> KeyValue {
        guard let first = try await line.session.client.get(line.first).keyValues.first else {
            throw ConcurrencyError(.noLeader, "the election has no leader")
        }
        return first
    }

    /// Watches who leads while `body` runs: the current leader, and then every change of it or of what it proclaims.
    ///
    /// If changes were compacted before they could be reported, for example while this host was suspended, it continues
    /// with the current leader. It ends like a watch, by throwing.
    public func observe<Result>(_ body: (LeaderStream) async throws -> Result) async throws -> Result {
        let client = line.session.client
        let range = KeyRange.prefix(line.prefix)
        var hasBegun = false
        while true {
            let now = try await client.get(GetRequest(range))
            var request = WatchRequest(range, startRevision: now.header.revision + 1)
            request.checksContinuity = true
            do {
                return try await client.watch(request) { watch in
                    hasBegun = true
                    return try await body(LeaderStream(watch, client, range, now.keyValues))
                }
            } catch let error as EtcdError where error.code == .compacted && !hasBegun {
                // Compacted between the read and the watch.
            }
        }
    }
}

/// A leadership, until it is resigned or its session ends.
///
/// Keep this value while you lead. If it is discarded, the session still leads, and the next of its tasks that campaigns
/// takes over.
public struct Leadership: Sendable {
    fileprivate let line: WaitingLine
    fileprivate let ticket: Turns.Ticket
    let term = Term()
    /// The revision that made the leader's key. Whoever leads later has a higher one.
    public let revision: Int64
    /// The header of the answer that told of the election.
    public let header: ResponseHeader

    /// The leader's key.
    public var key: [UInt8] { line.key }

    /// Holds in a transaction where the leadership lasts.
    public var isLeader: Compare { Compare(.key(line.key), .equal, .createRevision(revision)) }

    /// The session's client, but its puts, deletes and transactions write only while this leadership lasts.
    ///
    /// Afterwards they throw an `EtcdError` with the code `fenced`, and change nothing. etcd checks each write, so this
    /// also holds on a host that was suspended. Reads, and calls about leases, users and members, are not fenced.
    public var client: EtcdClient {
        line.session.client.fenced(by: isLeader, of: header.clusterID) { [term, session = line.session] in
            term.isOver || session.loss != nil
        }
    }

    /// Changes what the others see, without another election.
    ///
    /// - Throws: `sessionExpired` if the session is lost; `notLeader` if the leadership is over for another reason.
    public func proclaim(_ value: some EtcdBytes) async throws {
        let put = PutRequest(key: line.key, value: value, lease: line.session.lease)
        guard try await line.session.client.txn(Txn(if: [isLeader], then: [.put(put)])).succeeded else {
            throw await line.session.notLeader()
        }
    }

    /// Gives up the leadership; without effect where it is over.
    ///
    /// If the call fails, the leadership is given up all the same: the session deletes its key as soon as it can.
    public func resign() async throws {
        term.end()
        _ = try await line.release(revision, ticket)
    }
}

/// Whether a leader has given up. Its key can outlive that, if etcd cannot be reached.
final class Term: Sendable {
    private let hasEnded = Atomic(false)

    var isOver: Bool { hasEnded.load(ordering: .acquiring) }

    func end() { hasEnded.store(true, ordering: .releasing) }
}

extension EtcdSession {
    /// The error for a leadership that is over.
    fileprivate func notLeader() async -> ConcurrencyError {
        if let loss = await findLoss() { return .sessionExpired(loss) }
        return ConcurrencyError(.notLeader, "the session is no longer the leader")
    }
}

/// Who leads an election, change by change; it ends by throwing. Only one task at a time may wait for the next.
public struct LeaderStream: AsyncSequence, Sendable {
    private let watch: WatchStream
    private let client: EtcdClient
    private let range: KeyRange
    private let candidates: Candidates

    init(_ watch: WatchStream, _ client: EtcdClient, _ range: KeyRange, _ candidates: [KeyValue]) {
        self.watch = watch
        self.client = client
        self.range = range
        self.candidates = Candidates(candidates)
    }

    /// The next leader, or what the leader newly proclaims. A time without a leader is waited out.
    public func next() async throws(EtcdError) -> KeyValue {
        while true { if let leader = try await next(isLoop: false) { return leader } }
    }

    /// The next leader; for a `for` loop, nil on the graceful shutdown of a service.
    fileprivate func next(isLoop: Bool) async throws(EtcdError) -> KeyValue? {
        while true {
            if let leader = candidates.news() { return leader }
            do throws(EtcdError) {
                guard let update = try await nextUpdate(isLoop: isLoop) else { return nil }
                candidates.take(update)
            } catch {
                guard error.code == .compacted else { throw error }
                // What was missed is in the current state.
                let now = try await client.get(GetRequest(range))
                candidates.replace(with: now.keyValues, revision: now.header.revision)
            }
        }
    }

    /// Reads the next update; after a compaction has ended the first watch, by a watch of its own.
    private func nextUpdate(isLoop: Bool) async throws(EtcdError) -> WatchUpdate? {
        guard let revision = candidates.nextRevision else { return try await watch.next(isLoop: isLoop) }
        do {
            var request = WatchRequest(range, startRevision: revision)
            request.checksContinuity = true
            return try await client.watch(request) { try await $0.next(isLoop: isLoop) }
        } catch let error as EtcdError {
            throw error
        } catch {
            throw EtcdError(.watchCancelled, "\(error)", outcome: .refused, method: "watch", underlying: error)
        }
    }

    /// Reads on where the stream stands.
    public func makeAsyncIterator() -> Iterator { Iterator(stream: self) }

    /// Reads the stream.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let stream: LeaderStream

        /// The next leader; nil only on the graceful shutdown of a service (see `EtcdClientLifecycle`).
        public mutating func next() async throws(EtcdError) -> KeyValue? { try await stream.next(isLoop: true) }

        /// The next leader; nil only on the graceful shutdown of a service (see `EtcdClientLifecycle`).
        public mutating func next(isolation: isolated (any Actor)?) async throws(EtcdError) -> KeyValue? {
            try await next()
        }
    }
}

/// Who stands for election now.
private final class Candidates: Sendable {
    private struct State {
        var keyValues: [[UInt8]: KeyValue]
        /// The modification that was told last.
        var told: Int64 = 0
        /// The first revision that is not known yet; nil while the first watch goes on.
        var next: Int64?
    }

    private let state: Mutex<State>

    init(_ keyValues: [KeyValue]) {
        state = Mutex(State(keyValues: Dictionary(keyValues.map { ($0.key, $0) }) { $1 }))
    }

    /// The revision at which the next watch starts; nil while the first one is open.
    var nextRevision: Int64? { state.withLock { $0.next } }

    /// Starts again with the current state.
    func replace(with candidates: [KeyValue], revision: Int64) {
        state.withLock { state in
            state.keyValues = Dictionary(candidates.map { ($0.key, $0) }) { $1 }
            state.next = revision + 1
        }
    }

    func take(_ update: WatchUpdate) {
        state.withLock { state in
            if state.next != nil { state.next = update.revision + 1 }
            for event in update.events {
                state.keyValues[event.keyValue.key] = event.kind == .delete ? nil : event.keyValue
            }
        }
    }

    /// The leader, where that or what it proclaims has not been told yet.
    func news() -> KeyValue? {
        state.withLock { state in
            let leader = state.keyValues.values.min { $0.createRevision < $1.createRevision }
            guard let leader, leader.modRevision != state.told else { return nil }
            state.told = leader.modRevision
            return leader
        }
    }
}
