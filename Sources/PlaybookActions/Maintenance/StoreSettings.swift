import BackupPlaces
import ObjectStorage
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// `s3:`: how to reach an object store. What is missing comes from where the AWS tools read it.
struct StoreSettings: ArgumentSet {
    @Argument("The address of the store, as in https://minio.example:9000; Amazon's by default.") var endpoint: String?
    @Argument("The region of the bucket.") var region: String?
    @Argument("The profile in ~/.aws/config and ~/.aws/credentials.") var profile: String?
    @Argument("The file with the CA certificates to trust.", isPath: true) var caFile: String?
    @Argument("The access key.") var accessKey: SecretReference?
    @Argument("The secret key that belongs to it.") var secretKey: SecretReference?
    @Argument("Use the role of the Amazon machine on which the playbook runs.") var instanceRole = false

    static let constraints: [FieldConstraint] = [
        .requires("access-key", ["secret-key"]), .requires("secret-key", ["access-key"]),
        .excludes("access-key", ["profile", "instance-role"]), .excludes("profile", ["instance-role"]),
    ]

    var secretReferences: [SecretReference] { [accessKey, secretKey].compactMap(\.self) }

    /// The places of a step.
    static func places(_ settings: StoreSettings?, _ cluster: ClusterReader) async throws(StepFailure) -> Places {
        Places(try await settings?.choices(cluster) ?? StoreChoices(), environment: ProcessEnvironment.current)
    }

    private func choices(_ cluster: ClusterReader) async throws(StepFailure) -> StoreChoices {
        var choices = StoreChoices()
        (choices.endpoint, choices.region, choices.profile) = (endpoint, region, profile)
        (choices.authorities, choices.usesInstanceRole) = (caFile, instanceRole)
        if let accessKey, let secretKey {
            guard let id = try await cluster.secret(accessKey).revealText(),
                let secret = try await cluster.secret(secretKey).revealText()
            else {
                throw StepFailure(.configuration, "the keys for the bucket are not text", help: "check both secrets")
            }
            choices.keys = AccessKeys(id: id, secret: secret)
        }
        return choices
    }
}
