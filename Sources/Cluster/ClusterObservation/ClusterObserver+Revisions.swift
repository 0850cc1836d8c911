import EtcdClient
import SystemTools

/// Finds members that have lost writes. It reads only statuses, and makes no hashes.
extension ClusterObserver {
    /// The members whose revisions provably differ; nil if no difference was proven twice, for whatever reason.
    ///
    /// - Parameter isThorough: whether to ask again if the view has equal revisions at different raft indexes. Under
    ///   steady writes, that can be a coincidence.
    package func revisionDifference(in view: ClusterView, isThorough: Bool) async -> RevisionDifference? {
        let statuses = view.members.compactMap(\.status)
        let areEqual = isThorough ? RevisionRounds.agree(statuses) : Set(statuses.map(\.revision)).count <= 1
        guard !areEqual else { return nil }
        var reading = RevisionReading(client: client, view: view)
        let first = await reading.provenGaps()
        guard !first.isEmpty, (try? await Task.sleep(for: .milliseconds(200))) != nil else { return nil }
        let confirmed = first.intersection(await reading.provenGaps())
        return RevisionDifference(confirmed, revisions: reading.revisions, in: view)
    }
}

/// Asks the members for their statuses, round after round.
private struct RevisionReading {
    private let client: EtcdClient
    private let cluster: UInt64
    /// An endpoint that has failed is not asked again.
    private var endpoints: [EtcdEndpoint]
    /// The latest revision of each member.
    private(set) var revisions: [UInt64: Int64] = [:]

    init(client: EtcdClient, view: ClusterView) {
        self.client = client
        cluster = view.id
        endpoints = view.members.filter { $0.status != nil }.compactMap(\.endpoint)
    }

    /// Reads until the rounds are settled, but begins no further rounds after a second, once it has three.
    mutating func provenGaps() async -> Set<RevisionRounds.Gap> {
        var rounds = RevisionRounds()
        let end = ContinuousClock.now + .seconds(1)
        repeat {
            rounds.add(await round())
        } while !rounds.isSettled && rounds.count < 50 && (rounds.count < 3 || ContinuousClock.now < end)
        return rounds.proven
    }

    private mutating func round() async -> [UInt64: MemberStatus] {
        let responses = await concurrently(endpoints) { [client] endpoint in
            var options = CallOptions.timeout(.seconds(2))
            options.maxRetries = 0
            return try? await client.status(of: endpoint, options: options)
        }
        endpoints = zip(endpoints, responses).filter { $1 != nil }.map(\.0)
        var statuses: [UInt64: MemberStatus] = [:]
        // Behind a load balancer, only the header says which member has responded.
        for case let status? in responses where status.header.clusterID == cluster {
            statuses[status.header.memberID] = MemberStatus(status, latency: .zero)
            revisions[status.header.memberID] = status.header.revision
        }
        return statuses
    }
}
