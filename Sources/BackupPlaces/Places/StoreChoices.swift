package import ObjectStorage
import SystemTools

/// What a user or a playbook sets; nil for what the AWS tools would use.
package struct StoreChoices: Sendable, Equatable {
    package var endpoint: String?
    package var region: String?
    package var profile: String?
    package var authorities: String?
    package var keys: AccessKeys?
    /// Whether the role of this machine signs requests.
    package var usesInstanceRole = false

    package init() {}

    /// The settings for a bucket, with what the AWS tools would use for the rest.
    func settings(for name: String, environment: [String: String]) async throws(StoreError) -> BucketSettings {
        let found = try AWSSettings(profile: profile, environment: environment) { path in
            readFile(path, limit: 1 << 20)
        }
        var keys = keys
        if usesInstanceRole, keys == nil {
            keys = try await InstanceRole.keys(endpoint: environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"])
        }
        let endpoint = endpoint ?? found.endpoint
        guard let keys = keys ?? found.keys else {
            throw StoreError(
                .configuration, "there are no keys for the bucket \(name)",
                advice: "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE")
        }
        guard let region = region ?? found.region ?? (endpoint == nil ? nil : "us-east-1") else {
            throw StoreError(
                .configuration, "the region of the bucket \(name) is not known", advice: "set AWS_REGION")
        }
        return try BucketSettings(
            name: name, endpoint: endpoint, region: region, keys: keys,
            authorities: authorities ?? found.authorities)
    }
}
