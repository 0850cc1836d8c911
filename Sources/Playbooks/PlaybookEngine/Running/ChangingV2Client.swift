package import EtcdClient
package import EtcdV2Client
import SystemTools

/// What ``ChangingClient`` is for the v2 API. `EtcdV2Client` describes each call.
package struct ChangingV2Client: ~Copyable {
    private let client: EtcdV2Client

    static func lend<Answer>(
        beside other: EtcdClient, credentials: EtcdConfiguration.CredentialsProvider?,
        to body: (borrowing ChangingV2Client) async throws -> Answer
    ) async throws -> Answer {
        let client = EtcdV2Client(other.connection, credentials: credentials)
        defer { client.close() }
        return try await body(ChangingV2Client(client: client))
    }

    /// Makes a call for each element, several at a time, until one fails.
    package func concurrently<Element: Sendable>(
        _ elements: [Element], atMost limit: Int,
        _ call: @escaping @Sendable (Element, borrowing ChangingV2Client) async throws -> Void
    ) async throws {
        _ = try await SystemTools.concurrently(elements, atMost: limit) { [client] in
            try await call($0, ChangingV2Client(client: client))
        }
    }

    package func delete(_ path: String, _ options: V2DeleteOptions) async throws(EtcdError) {
        try await client.delete(path, options)
    }

    package func disableAuth() async throws(EtcdError) {
        try await client.disableAuth()
    }

    package func removeRole(_ name: String) async throws(EtcdError) {
        try await client.removeRole(name)
    }

    package func removeUser(_ name: String) async throws(EtcdError) {
        try await client.removeUser(name)
    }
}
