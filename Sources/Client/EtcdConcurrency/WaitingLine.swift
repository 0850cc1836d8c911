import EtcdClient

/// Sessions in the order in which they came, each with a key under one prefix: whose key was created first is served.
///
/// The keys are those of clientv3, so that its programs and these may wait for each other.
struct WaitingLine: Sendable {
    let session: EtcdSession
    /// What the keys begin with, up to and with a slash.
    let prefix: [UInt8]
    var owner = LockOwner.task

    /// The name of the lock or the election.
    var name: String { String(decoding: prefix.dropLast(), as: UTF8.self) }

    /// The session's own key.
    var key: [UInt8] { prefix + [UInt8](String(UInt64(bitPattern: session.lease), radix: 16).utf8) }

    /// The place of a session in the line.
    struct Position: Sendable {
        /// The revision that created the session's key.
        var revision: Int64
        /// Whether there is no earlier place.
        var isFirst: Bool
        /// What the key holds, where it was there before.
        var found: KeyValue?
        var header: ResponseHeader
    }

    /// Takes the session's place, or finds it where the session has one.
    ///
    /// - Parameter hasLostRequest: set if a request got no response, so that it may create the key at any later time.
    func join(_ value: [UInt8], hasLostRequest: inout Bool) async throws -> Position {
        let txn = Txn(
            if: [.absent(key)],
            then: [.put(PutRequest(key: key, value: value, lease: session.lease)), .get(first)],
            else: [.get(GetRequest(.key(key))), .get(first)])
        let response: TxnResponse
        do throws(EtcdError) {
            response = try await repeatingUnknown(txn, &hasLostRequest)
        } catch {
            throw await session.errorIfLost(after: error) ?? error
        }
        var found: KeyValue?
        if !response.succeeded, case .get(let own)? = response.responses.first { found = own.keyValues.first }
        guard case .get(let owner)? = response.responses.last, let first = owner.keyValues.first else {
            throw ConcurrencyError.sessionExpired(session.loss)
        }
        let revision = found?.createRevision ?? response.header.revision
        return Position(
            revision: revision, isFirst: first.createRevision == revision, found: found, header: response.header)
    }

    /// The pair that is served.
    var first: GetRequest { .first(of: .prefix(prefix), by: .createRevision) }

    /// Only for a transaction whose condition fails once it has been applied.
    func repeatingUnknown(_ txn: Txn, _ hasLostRequest: inout Bool) async throws(EtcdError) -> TxnResponse {
        var tries = 0
        while true {
            do throws(EtcdError) { return try await session.client.txn(txn) } catch {
                tries += 1
                if error.outcome == .unknown { hasLostRequest = true }
                guard error.outcome == .unknown, error.code != .cancelled, tries < 3 else { throw error }
            }
        }
    }

    /// Waits until the key that `revision` created is the first one, and checks that it still exists.
    ///
    /// - Returns: the header of the read that saw it.
    func waitForTurn(_ revision: Int64) async throws -> ResponseHeader {
        while let before = try await predecessor(of: revision) { try await waitForDeletion(before) }
        guard let own = try await ownKey(revision) else { throw ConcurrencyError.sessionExpired(session.loss) }
        return own.header
    }

    /// The session's key, if `revision` has created it.
    func ownKey(_ revision: Int64) async throws -> (found: KeyValue, header: ResponseHeader)? {
        let own = try await session.client.get(GetRequest(.key(key)))
        return own.keyValues.first { $0.createRevision == revision }.map { ($0, own.header) }
    }

    private func predecessor(of revision: Int64) async throws -> (key: [UInt8], from: Int64)? {
        var request = GetRequest.last(of: .prefix(prefix), by: .createRevision)
        request.maxCreateRevision = revision - 1
        request.keysOnly = true
        let response = try await session.client.get(request)
        return response.keyValues.first.map { ($0.key, response.header.revision + 1) }
    }

    /// Waits until a key is deleted, or the revision is compacted.
    func waitForDeletion(_ before: (key: [UInt8], from: Int64)) async throws {
        _ = try await session.client.nextChange(of: before.key, from: before.from, except: .put)
    }
}

extension EtcdClient {
    /// Waits for the first change of a key at this revision or later.
    ///
    /// - Returns: the revision of the change; nil after a compaction, when the caller must read the key again.
    func nextChange(of key: [UInt8], from revision: Int64, except kind: WatchEvent.Kind) async throws -> Int64? {
        var request = WatchRequest(.key(key), startRevision: revision, leavesOut: [kind])
        // A change that is missed would be waited for until the session ends.
        request.checksContinuity = true
        do {
            return try await watch(request) { watch in
                while true {
                    if let event = try await watch.next().events.first { return event.keyValue.modRevision }
                }
            }
        } catch let error as EtcdError where error.code == .compacted {
            return nil
        }
    }
}

extension WaitingLine {
    init(_ session: EtcdSession, _ name: String, _ owner: LockOwner) {
        self.init(session: session, prefix: [UInt8]((name + "/").utf8), owner: owner)
    }
}
