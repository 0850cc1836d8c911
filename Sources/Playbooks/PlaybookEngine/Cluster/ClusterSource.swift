import ClusterObservation
import ClusterReading
import EtcdClient

/// What can be read from a cluster. ``ClusterReader`` describes each read, and chooses its source once.
///
/// ``LiveCluster`` asks the servers, and ``RecordedCluster`` a recorded state. ``ModelledCluster`` lays the changes of a
/// plan's earlier steps over either of them.
protocol ClusterSource: Sendable {
    func view(quotas: Bool, peers: Bool, votes: Bool) async throws(StepFailure) -> ClusterView
    func history(in view: ClusterView) async -> KeptHistory?
    func hash(of member: MemberView, revision: Int64) async throws(StepFailure) -> HashKVResponse

    func get(_ request: GetRequest, maxBytes: Int?) async throws(StepFailure) -> GetResponse
    func evaluate(_ txn: Txn, over ranges: [KeyRange]) async throws(StepFailure) -> TxnResponse
    func newestRevision() async throws(StepFailure) -> Int64
    func keeps(revision: Int64) async throws(StepFailure) -> Bool
    func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue

    func hasLease(_ id: Int64) async throws(StepFailure) -> Bool
    func lease(_ id: Int64) async throws(StepFailure) -> LeaseTimeToLiveResponse
    func leases() async throws(StepFailure) -> [Int64]

    func authIsOn() async throws(StepFailure) -> Bool
    func users() async throws(StepFailure) -> [String]
    func roles(ofUser name: String) async throws(StepFailure) -> [String]?
    func roles() async throws(StepFailure) -> [String]
    func permissions(ofRole name: String) async throws(StepFailure) -> [Permission]?

    /// Throws unless servers stand behind this source.
    func expectLive(for what: String) throws(StepFailure)
}
