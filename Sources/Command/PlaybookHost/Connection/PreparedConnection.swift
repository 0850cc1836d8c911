import ClusterReading
package import EtcdClient

/// The client for the cluster of a playbook, and what the operator must be told about its settings.
package final class PreparedConnection: Sendable {
    let client: EtcdClient
    package let configuration: EtcdConfiguration
    let warnings: [String]
    /// The warning that other users can read a secret in the connection file; nil if they cannot.
    let accessWarning: String?
    /// Says which cluster was found on this host; nil if another source names the cluster.
    package let announcement: String?
    /// What to do if the cluster denies a call because the operator's login was held back; nil if it was not.
    package let loginHelp: String?

    /// Resolves the secrets of the settings.
    static func make(_ plan: ConnectionPlan, _ secrets: SecretStore) async throws(StepFailure) -> PreparedConnection {
        let configuration = try await plan.settings.configuration(secrets)
        return PreparedConnection(try await plan.client(with: configuration), configuration, plan)
    }

    private init(_ client: EtcdClient, _ configuration: EtcdConfiguration, _ plan: ConnectionPlan) {
        self.client = client
        self.configuration = configuration
        warnings = plan.warnings + configuration.warnings
        accessWarning = plan.settings.accessWarning
        announcement = plan.announcement
        loginHelp = plan.loginHelp
    }

    /// Whether the client logs in with a password or a token.
    package var hasLogin: Bool { configuration.username != nil || configuration.token != nil }
}
