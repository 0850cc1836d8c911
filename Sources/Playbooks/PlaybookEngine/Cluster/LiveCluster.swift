import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookRecord

/// Answers the reads of one step from the servers, and checks that the responses come from the planned cluster.
final class LiveCluster: ClusterSource {
    private let context: StepContext
    private var client: EtcdClient { context.client }
    private var direct: DirectReader { DirectReader(client, until: context.deadline) }
    private var observer: ClusterObserver { ClusterObserver(context.overview ?? client, need: context.demand.need) }

    init(_ context: StepContext) { self.context = context }

    func expectLive(for what: String) {}

    // MARK: Members

    func view(quotas: Bool, peers: Bool, votes: Bool) async throws(StepFailure) -> ClusterView {
        if let planned = context.plan?.view, !quotas || planned.knowsQuotas { return planned }
        let view = try await observer.observe(quotas: quotas, peers: peers, votes: votes)
        try context.expectSameCluster(view)
        if context.clusterID != nil, context.demand.need == .members { context.log.lastView = view }
        return view
    }

    func history(in view: ClusterView) async -> KeptHistory? { await observer.history(in: view) }

    func hash(of member: MemberView, revision: Int64) async throws(StepFailure) -> HashKVResponse {
        let endpoint = try member.address()
        let response: HashKVResponse
        do {
            response = try await client.hashKV(of: endpoint, revision: revision, options: .timeout(.seconds(600)))
        } catch {
            var failure = StepFailure(reading: error)
            failure.requiresRoot = error.code == .permissionDenied
            throw failure
        }
        try context.expect(response.header, from: member)
        return response
    }

    // MARK: Keys

    func get(_ request: GetRequest, maxBytes: Int?) async throws(StepFailure) -> GetResponse {
        let answer =
            if let early = context.log.earlyReads.take(request) { early } else {
                try await direct.get(request, maxBytes: maxBytes)
            }
        try accept(answer.header)
        return answer
    }

    func evaluate(_ txn: Txn, over ranges: [KeyRange]) async throws(StepFailure) -> TxnResponse {
        let answer = try await direct.evaluate(txn, over: ranges)
        try accept(answer.header)
        return answer
    }

    func newestRevision() async throws(StepFailure) -> Int64 {
        try await get(Self.probe(at: 0), maxBytes: nil).header.revision
    }

    func keeps(revision: Int64) async throws(StepFailure) -> Bool {
        let answer = try await direct.getIfKept(Self.probe(at: revision))
        try context.expectCluster(answer?.header.clusterID ?? 0)
        return answer != nil
    }

    func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue { found }

    private func accept(_ header: ResponseHeader) throws(StepFailure) {
        try context.expectCluster(header.clusterID)
        if context.clusterID != nil { context.log.see(revision: header.revision) }
    }

    private static func probe(at revision: Int64) -> GetRequest {
        var request = GetRequest(key: "compact_rev_key")
        request.countOnly = true
        request.revision = revision
        return request
    }

    // MARK: Leases

    func hasLease(_ id: Int64) async throws(StepFailure) -> Bool {
        let isPlanning = context.plan?.view != nil
        if isPlanning, context.log.leaseSeenByPlan == id { return true }
        let exists = try await direct.hasLease(id)
        if isPlanning, exists { context.log.leaseSeenByPlan = id }
        return exists
    }

    func lease(_ id: Int64) async throws(StepFailure) -> LeaseTimeToLiveResponse {
        try await direct.reading { () async throws(EtcdError) in try await client.leaseTimeToLive(id, keys: true) }
    }

    func leases() async throws(StepFailure) -> [Int64] {
        try await direct.reading { () async throws(EtcdError) in try await client.leases() }.leases
    }

    // MARK: Users and roles

    /// Tries a login with an empty user name, which never succeeds; the error shows whether authentication is enabled.
    /// The call AuthStatus would crash 3.4 members in a cluster that is being upgraded.
    func authIsOn() async throws(StepFailure) -> Bool {
        do {
            _ = try await client.authenticate(name: "", password: "")
            return true
        } catch {
            switch error.code {
            case .authNotEnabled: return false
            case .authFailed, .userEmpty, .userNotFound: return true
            default: throw StepFailure(reading: error)
            }
        }
    }

    func users() async throws(StepFailure) -> [String] {
        try await asRoot { () async throws(EtcdError) in try await client.userList().users } ?? []
    }

    func roles(ofUser name: String) async throws(StepFailure) -> [String]? {
        try await asRoot(unless: .userNotFound) { () async throws(EtcdError) in try await client.userGet(name).roles }
    }

    func roles() async throws(StepFailure) -> [String] {
        try await asRoot { () async throws(EtcdError) in try await client.roleList().roles } ?? []
    }

    func permissions(ofRole name: String) async throws(StepFailure) -> [Permission]? {
        try await asRoot(unless: .roleNotFound) { () async throws(EtcdError) in
            try await client.roleGet(name).permissions
        }
    }

    /// Users without the role root may read only themselves and their own roles.
    private func asRoot<Answer>(
        unless absent: EtcdError.Code? = nil, _ call: () async throws(EtcdError) -> Answer
    ) async throws(StepFailure) -> Answer? {
        do { return try await call() } catch {
            if error.code == absent { return nil }
            throw error.code == .permissionDenied ? .mayNotReadUsers : StepFailure(reading: error)
        }
    }
}

extension StepFailure {
    fileprivate static var mayNotReadUsers: StepFailure {
        var failure = StepFailure(
            .denied, "permission denied: reading and changing users and roles requires the role root",
            help: "run as a user with the role root", restsOn: [.auth])
        failure.code = .permissionDenied
        failure.requiresRoot = true
        return failure
    }
}
