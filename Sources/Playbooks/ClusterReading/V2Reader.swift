package import EtcdClient
package import EtcdV2Client

/// The calls of the v2 API that change nothing. `EtcdV2Client` describes each of them.
package struct V2Reader: Sendable {
    private let client: EtcdV2Client

    /// Connects to the same servers as a client of v3. The caller closes the reader.
    ///
    /// - Parameter credentials: nil for those of that client.
    package init(beside other: EtcdClient, credentials: EtcdConfiguration.CredentialsProvider?) {
        // One response has everything that is in v2.
        let options = V2ClientOptions(attemptTimeout: .seconds(120))
        client = EtcdV2Client(other.connection, credentials: credentials, options: options)
    }

    package func get(_ key: String, recursive: Bool = false, quorum: Bool = false) async throws(EtcdError) -> V2Response
    {
        try await client.get(key, recursive: recursive, quorum: quorum)
    }

    package func watch(_ key: String, recursive: Bool, after index: UInt64) throws(EtcdError) -> V2Watch {
        try client.watch(key, recursive: recursive, after: index)
    }

    package func isAuthEnabled() async throws(EtcdError) -> Bool { try await client.isAuthEnabled() }
    package func users() async throws(EtcdError) -> [V2User] { try await client.users() }
    package func roles() async throws(EtcdError) -> [V2Role] { try await client.roles() }
    package func close() { client.close() }
}
