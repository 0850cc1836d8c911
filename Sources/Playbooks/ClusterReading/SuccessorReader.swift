package import EtcdClient

/// Reads a cluster that has just replaced the run's own. Its ID, its addresses and its tokens are new, so no response
/// is compared with the plan. `EtcdClient` describes each call.
package struct SuccessorReader: Sendable {
    private let client: EtcdClient

    package init(_ client: EtcdClient) { self.client = client }

    package var endpoints: [EtcdEndpoint] { client.endpoints }

    /// The later steps of the run use these endpoints, too.
    package func setEndpoints(_ endpoints: [EtcdEndpoint]) { client.setEndpoints(endpoints) }
    package func dropToken() { client.dropToken() }

    package func alarms() async throws(EtcdError) -> [Alarm] { try await client.alarms().alarms }
    package func members() async throws(EtcdError) -> [Member] { try await client.memberList().members }
    package func users() async throws(EtcdError) -> [String] { try await client.userList().users }
    package func leases() async throws(EtcdError) -> [Int64] { try await client.leases().leases }
    package func get(_ request: GetRequest) async throws(EtcdError) -> GetResponse { try await client.get(request) }

    /// The list of one member, which needs no quorum.
    package func members(knownAt endpoint: EtcdEndpoint) async throws(EtcdError) -> [Member] {
        try await client.pinned(to: endpoint).memberList(linearizable: false).members
    }

    package func status(of endpoint: EtcdEndpoint, options: CallOptions = .default) async throws(EtcdError) -> Status {
        try await client.status(of: endpoint, options: options)
    }

    package func hashKV(of endpoint: EtcdEndpoint, revision: Int64, options: CallOptions) async throws(EtcdError)
        -> HashKVResponse
    {
        try await client.hashKV(of: endpoint, revision: revision, options: options)
    }
}
