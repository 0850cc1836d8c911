import ClusterObservation
package import ClusterReading
package import EtcdClient
import PlaybookRecord
import Synchronization

/// Answers the reads of one step from a recorded state, and notes what the state cannot answer. The planner looks at
/// these notes itself, so a step is unknown even if its action ignores the failed read.
final class RecordedCluster: ClusterSource {
    let state: RecordedState
    private let notes = Mutex(Notes())

    struct Notes {
        /// The first thing that the step needed and the state does not have.
        var missing: String?
        /// Whether the step got stand-ins for values.
        var gaveValues = false
        /// Whether the step was told that a password works, which nothing shows.
        var assumedPassword = false
    }

    init(_ state: RecordedState) { self.state = state }

    var noted: Notes { notes.withLock { $0 } }

    @discardableResult
    func lack(_ what: String) -> StepFailure {
        notes.withLock { $0.missing = $0.missing ?? what }
        return StepFailure(.failed, "the recorded state does not contain \(what)")
    }

    /// A part of the state that it may lack.
    func part<Part>(_ path: KeyPath<RecordedState, Part?>, _ what: String) throws(StepFailure) -> Part {
        guard let part = state[keyPath: path] else { throw lack(what) }
        return part
    }

    func expectLive(for what: String) throws(StepFailure) { throw lack(what) }

    private var cluster: ClusterView { get throws(StepFailure) { try part(\.view, "the state of the members") } }
    private var access: AccessRules { get throws(StepFailure) { try part(\.access, "users and roles") } }

    func assumePassword() { notes.withLock { $0.assumedPassword = true } }

    var header: ResponseHeader {
        get throws(StepFailure) {
            guard state.view?.hasQuorum != false else { throw lack("the response of a cluster without quorum") }
            return ResponseHeader(clusterID: state.view?.id ?? 0, memberID: 0, revision: state.revision, raftTerm: 0)
        }
    }

    // MARK: Keys

    /// Values are stand-ins of the right size, which are not text.
    func get(_ request: GetRequest, maxBytes: Int? = nil) throws(StepFailure) -> GetResponse {
        guard [0, state.revision].contains(request.revision) else { throw lack("revision \(request.revision)") }
        guard request.isPlain else { throw lack("sorted or filtered keys") }
        let found = try keys(in: request.range)
        let shown = found.prefix(request.countOnly ? 0 : request.limit == 0 ? .max : Int(clamping: request.limit))
        if !request.keysOnly, shown.contains(where: { $0.size > 0 }) { notes.withLock { $0.gaveValues = true } }
        let pairs = shown.map { key in
            var pair = key.pair
            if !request.keysOnly { pair.value = Array(repeating: 0xFF, count: key.size) }
            return pair
        }
        return GetResponse(
            header: try header, keyValues: pairs, more: !request.countOnly && pairs.count < found.count,
            count: Int64(found.count))
    }

    /// The pair with `value` if the key has it, and otherwise with its document, or a stand-in that differs from it.
    func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue {
        var pair = found
        let key = state.keys(in: .key(found.key))?.first
        if key?.holds(value) == true {
            pair.value = value
        } else if let document = key?.document {
            pair.value = document
        } else if pair.value == value {
            pair.value = Array(repeating: 0xFE, count: value.count)
        }
        return pair
    }

    func evaluate(_ txn: Txn, over ranges: [KeyRange] = []) throws(StepFailure) -> TxnResponse {
        var succeeded = true
        for compare in txn.if where succeeded { succeeded = try holds(compare) }
        var responses: [TxnResponse.OperationResponse] = []
        for operation in succeeded ? txn.then : txn.else {
            switch operation {
            case .get(let request): responses.append(.get(try get(request)))
            case .txn(let inner): responses.append(.txn(try evaluate(inner)))
            case .put, .delete: throw lack("the result of a write")
            }
        }
        return TxnResponse(header: try header, succeeded: succeeded, responses: responses)
    }

    private func holds(_ compare: Compare) throws(StepFailure) -> Bool {
        let found = try keys(in: compare.range)
        guard case .value(let value) = compare.operand, !found.isEmpty else {
            return compare.holds(for: found.map(\.pair))
        }
        guard [.equal, .notEqual].contains(compare.relation) else { throw lack("values") }
        return found.allSatisfy { $0.holds(value) == (compare.relation == .equal) }
    }

    private func keys(in range: KeyRange) throws(StepFailure) -> ArraySlice<RecordedState.Key> {
        guard let keys = state.keys(in: range) else {
            let start = KeyText(range.key)
            throw lack(
                range == .all ? "all keys" : range.isSingleKey ? "the key \(start)" : "all keys from \(start) onwards")
        }
        return keys
    }

    func newestRevision() throws(StepFailure) -> Int64 { try header.revision }

    func keeps(revision: Int64) throws(StepFailure) -> Bool {
        try revision >= part(\.oldestRevision, "the oldest revision")
    }

    // MARK: Leases

    func hasLease(_ id: Int64) throws(StepFailure) -> Bool { try part(\.leases, "leases").contains(id) }
    func leases() throws(StepFailure) -> [Int64] { try part(\.leases, "leases").sorted() }

    func lease(_ id: Int64) throws(StepFailure) -> LeaseTimeToLiveResponse {
        guard try !hasLease(id) else { throw lack("the time and the keys of a lease") }
        return LeaseTimeToLiveResponse(header: try header, id: id, ttl: -1, grantedTTL: 0, keys: [])
    }

    // MARK: Users and roles

    func authIsOn() throws(StepFailure) -> Bool { try access.isOn }
    func users() throws(StepFailure) -> [String] { try access.users.keys.sorted() }
    func roles(ofUser name: String) throws(StepFailure) -> [String]? { try access.users[name] }
    func roles() throws(StepFailure) -> [String] { try access.roles.keys.sorted() }
    func permissions(ofRole name: String) throws(StepFailure) -> [Permission]? { try access.roles[name] }

    // MARK: Members

    func view(quotas: Bool, peers: Bool, votes: Bool) throws(StepFailure) -> ClusterView { try cluster }

    func hash(of member: MemberView, revision: Int64) throws(StepFailure) -> HashKVResponse {
        let endpoint = try member.address()
        guard [0, state.revision].contains(revision), let oldest = state.oldestRevision,
            let member = try cluster.members.first(where: { $0.endpoint == endpoint }),
            let hash = state.hashes[member.id]
        else { throw lack("the hashes of the members") }
        return HashKVResponse(header: try header, hash: hash, compactRevision: oldest > 1 ? oldest : -1)
    }

    func history(in view: ClusterView) -> KeptHistory? {
        guard let keys = state.keyCount, let oldest = state.oldestRevision else { return nil }
        var history = KeptHistory(keys: keys, revisions: max(0, state.revision - (oldest > 1 ? oldest : 0)))
        history.isCompacted = oldest > 1
        return history
    }
}

/// The connection of a plan that contacts no cluster.
struct NoConnection: EtcdTransport {
    func unary(_ call: EtcdTransportCall, _ request: [UInt8]) async throws -> [UInt8] {
        throw EtcdTransportError.unknownMethod(call)
    }

    static let client = try? EtcdClient(EtcdConfiguration(endpoints: ["http://127.0.0.1:2379"]), over: NoConnection())
}

extension ClusterReader {
    /// Whether reads come from a recorded state, so that neither a server nor a secret may be used.
    package var isRecorded: Bool { context.plan?.recorded != nil }

    /// Makes the step unknown if the plan is made from a recorded state.
    ///
    /// - Parameter what: what such a state does not have.
    package func expectLive(for what: String) throws(StepFailure) {
        try source.expectLive(for: what)
    }

    /// A pair that was read, in a form whose value can be compared with this one. A recorded state has only a digest.
    package func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue {
        source.comparable(found, with: value)
    }

    /// The recorded size of all keys; nil for a live cluster.
    package func recordedKeyBytes() throws(StepFailure) -> Int64? {
        try context.plan?.recorded?.part(\.keyBytes, "the size of all keys")
    }
}
