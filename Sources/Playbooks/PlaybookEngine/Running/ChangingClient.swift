package import ClusterReading
package import EtcdClient
import Synchronization
import SystemTools

/// The calls that change a cluster. `EtcdClient` describes each of them.
///
/// Only the engine can create this client, and ``ChangeExecutor`` lends it for one change. It cannot be copied, so the
/// compiler rejects an action that returns it, stores it, or hands it to a task that outlives the change. Swift 6.3
/// crashes on the last of these mistakes, unless the closure spells out the type of its parameter.
package struct ChangingClient: ~Copyable {
    private let client: EtcdClient

    init(_ client: EtcdClient) { self.client = client }

    /// Makes a call for each element, all at the same time.
    package func concurrently<Element: Sendable, Answer: Sendable>(
        _ elements: [Element], _ call: @escaping @Sendable (Element, borrowing ChangingClient) async -> Answer
    ) async -> [Answer] {
        await SystemTools.concurrently(elements) { [client] in await call($0, ChangingClient(client)) }
    }

    /// Grants leases with these IDs, several at a time.
    ///
    /// - Parameter granted: is called at once for each lease, with whether it is new, or has existed already.
    /// - Throws: a failure with an unknown outcome, if there is one, or else the first failure.
    package func grant(
        _ leases: [(id: Int64, seconds: Int64)],
        granted: @escaping @Sendable (_ id: Int64, _ isNew: Bool) -> Void = { _, _ in }
    ) async throws(StepFailure) {
        let failures = FailureList()
        _ = await independently(leases) { [client] lease in
            guard failures.all.isEmpty else { return }
            do throws(EtcdError) {
                _ = try await client.leaseGrant(ttl: lease.seconds, id: lease.id)
                granted(lease.id, true)
            } catch {
                guard error.code == .leaseExists else { return failures.add(StepFailure(changing: error)) }
                granted(lease.id, false)
            }
        }
        if let worst = failures.all.first(where: { $0.kind == .unknown }) ?? failures.all.first { throw worst }
    }

    /// Lends a client that sends all calls to this endpoint; nil for any endpoint.
    package func pinned(to endpoint: EtcdEndpoint?, _ body: (borrowing ChangingClient) async throws -> Void)
        async throws
    {
        try await body(ChangingClient(endpoint.map(client.pinned(to:)) ?? client))
    }

    /// Lends a client for the v2 API of the same servers.
    ///
    /// - Parameter credentials: nil for those of this client.
    package func withV2<Answer>(
        credentials: EtcdConfiguration.CredentialsProvider?, _ body: (borrowing ChangingV2Client) async throws -> Answer
    ) async throws -> Answer {
        try await ChangingV2Client.lend(beside: client, credentials: credentials, to: body)
    }

    // MARK: Keys and leases

    package func txn(_ txn: Txn, options: CallOptions = .default) async throws(EtcdError) -> TxnResponse {
        try await client.txn(txn, options: options)
    }

    package func delete(_ request: DeleteRequest, options: CallOptions) async throws(EtcdError) -> DeleteResponse {
        try await client.delete(request, options: options)
    }

    package func compact(_ request: CompactRequest, options: CallOptions) async throws(EtcdError) {
        try await client.compact(request, options: options)
    }

    package func leaseGrant(ttl: Int64, id: Int64 = 0) async throws(EtcdError) -> LeaseGrantResponse {
        try await client.leaseGrant(ttl: ttl, id: id)
    }

    package func leaseRevoke(_ id: Int64) async throws(EtcdError) -> ResponseHeader {
        try await client.leaseRevoke(id)
    }

    // MARK: Members

    package func memberAdd(peerURLs: [String], isLearner: Bool) async throws(EtcdError) -> MemberAddResponse {
        try await client.memberAdd(peerURLs: peerURLs, isLearner: isLearner)
    }

    package func memberRemove(_ id: UInt64) async throws(EtcdError) -> MemberListResponse {
        try await client.memberRemove(id)
    }

    package func memberUpdate(_ id: UInt64, peerURLs: [String]) async throws(EtcdError) -> MemberListResponse {
        try await client.memberUpdate(id, peerURLs: peerURLs)
    }

    package func memberPromote(_ id: UInt64, options: CallOptions) async throws(EtcdError) -> MemberListResponse {
        try await client.memberPromote(id, options: options)
    }

    package func moveLeader(to id: UInt64, through endpoint: EtcdEndpoint?) async throws(EtcdError) {
        try await client.moveLeader(to: id, through: endpoint)
    }

    package func defragment(_ endpoint: EtcdEndpoint, options: CallOptions) async throws(EtcdError) {
        try await client.defragment(endpoint, options: options)
    }

    package func disarm(_ kind: Alarm.Kind?, member: UInt64?) async throws(EtcdError) -> AlarmResponse {
        try await client.disarm(kind, member: member)
    }

    package func downgrade(_ downgrade: Downgrade) async throws(EtcdError) {
        try await client.downgrade(downgrade)
    }

    // MARK: Users and roles

    package func roleAdd(_ name: String) async throws(EtcdError) {
        try await client.roleAdd(name)
    }

    package func roleDelete(_ name: String) async throws(EtcdError) {
        try await client.roleDelete(name)
    }

    package func roleGrantPermission(_ name: String, _ permission: Permission) async throws(EtcdError) {
        try await client.roleGrantPermission(name, permission)
    }

    package func roleRevokePermission(_ name: String, on range: KeyRange) async throws(EtcdError) {
        try await client.roleRevokePermission(name, on: range)
    }

    package func userAdd(_ name: String, password: String) async throws(EtcdError) {
        try await client.userAdd(name, password: password)
    }

    package func userAddWithoutPassword(_ name: String) async throws(EtcdError) {
        try await client.userAddWithoutPassword(name)
    }

    package func userChangePassword(_ name: String, password: String) async throws(EtcdError) {
        try await client.userChangePassword(name, password: password)
    }

    package func userGrantRole(_ name: String, role: String) async throws(EtcdError) {
        try await client.userGrantRole(name, role: role)
    }

    package func userRevokeRole(_ name: String, role: String) async throws(EtcdError) {
        try await client.userRevokeRole(name, role: role)
    }

    package func userDelete(_ name: String) async throws(EtcdError) {
        try await client.userDelete(name)
    }

    package func authEnable() async throws(EtcdError) {
        try await client.authEnable()
    }

    package func authDisable() async throws(EtcdError) {
        try await client.authDisable()
    }

    /// Sets the login for the rest of the run.
    package func setCredentials(_ provider: @escaping EtcdConfiguration.CredentialsProvider) {
        client.setCredentials(provider)
    }
}

/// Collects the failures of requests that are in flight together.
private final class FailureList: Sendable {
    private let failures = Mutex<[StepFailure]>([])

    var all: [StepFailure] { failures.withLock { $0 } }

    func add(_ failure: StepFailure) { failures.withLock { $0.append(failure) } }
}
