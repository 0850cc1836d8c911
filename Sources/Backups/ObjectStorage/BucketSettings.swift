package import HTTPCommon

/// Where a bucket is, and how to use it.
package struct BucketSettings: Sendable {
    /// The name of the bucket.
    package var name: String
    package var origin: HTTPOrigin
    package var region: String
    /// Whether the name of the bucket is in the path, and not in the host name.
    package var usesPathStyle: Bool
    /// Has the keys, and renews them. Copies of these settings share it.
    package var credentialCache: CredentialCache
    /// A file with the CA certificates to trust; nil for those of the system.
    package var authorities: String?
    /// Further headers for new objects, such as `x-amz-server-side-encryption`; names in lower case.
    package var newObjectFields: [(name: String, value: String)] = []

    /// Settings with keys that do not expire.
    package init(
        name: String, endpoint: String? = nil, region: String, keys: AccessKeys, authorities: String? = nil,
        usesPathStyle: Bool? = nil
    ) throws(StoreError) {
        try self.init(
            name: name, endpoint: endpoint, region: region, credentialCache: CredentialCache(keys),
            authorities: authorities,
            usesPathStyle: usesPathStyle)
    }

    /// - Parameters:
    ///   - endpoint: the address of the store, for example `https://minio.example:9000`; nil for Amazon.
    ///   - usesPathStyle: nil for every store but Amazon's. A name that cannot be in the host name is always in the path.
    package init(
        name: String, endpoint: String? = nil, region: String, credentialCache: CredentialCache,
        authorities: String? = nil,
        usesPathStyle: Bool? = nil
    ) throws(StoreError) {
        self.name = name
        self.region = region
        self.credentialCache = credentialCache
        self.authorities = authorities
        guard let origin = endpoint.map(HTTPOrigin.init(url:)) ?? .amazon("s3", in: region) else {
            throw StoreError(
                .configuration, "\"\(endpoint ?? "")\" is not the address of an object storage service",
                advice:
                    """
                    write it as in https://minio.example:9000, without a path; an endpoint with a path needs \
                    rclone:REMOTE:PATH
                    """
            )
        }
        self.origin = origin
        self.usesPathStyle = (usesPathStyle ?? (endpoint != nil)) || !origin.canHaveSubdomain(name)
    }

    /// The newest keys, for messages. Requests are signed with ``currentKeys()``.
    package var keys: AccessKeys {
        get { credentialCache.latest }
        set { credentialCache = CredentialCache(newValue) }
    }

    /// The keys for a request that is sent now. Those that expire soon are renewed first.
    package func currentKeys() async throws(StoreError) -> AccessKeys { try await credentialCache.current() }

    /// The address of the store, for messages.
    var endpoint: String { "\(origin.usesTLS ? "https" : "http")://\(origin.name)" }
    var keyID: String { keys.id }
    /// The value of the header `host`.
    package var host: String { usesPathStyle ? origin.hostField : "\(name).\(origin.hostField)" }
}

extension HTTPOrigin {
    /// The host, and the port unless it is the usual one.
    var hostField: String { port == (usesTLS ? 443 : 80) ? bracketedHost : "\(bracketedHost):\(port)" }

    /// A service of Amazon. The clouds that are separate from the global one have their own domains.
    static func amazon(_ service: String, in region: String) -> HTTPOrigin {
        let domains = ["cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu"]
        let domain = domains.first { region.hasPrefix($0.key) }?.value ?? "amazonaws.com"
        return HTTPOrigin(usesTLS: true, host: "\(service).\(region).\(domain)", port: 443)
    }

    fileprivate func canHaveSubdomain(_ name: String) -> Bool {
        let isAddress = host.contains(":") || host.allSatisfy { $0.isNumber || $0 == "." }
        // A name with a dot fits no wildcard certificate.
        return !isAddress && name.wholeMatch(of: /[a-z0-9.-]+/) != nil && !(usesTLS && name.contains("."))
    }

    /// Nil if the text is not `http://HOST[:PORT]` or `https://HOST[:PORT]`.
    init?(url: String) {
        guard let match = url.wholeMatch(of: /(https?):\/\/(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z._-]+)(?::([0-9]{1,5}))?\/?/)
        else { return nil }
        let usesTLS = match.output.1 == "https"
        guard let port = match.output.3.map({ Int($0) }) ?? (usesTLS ? 443 : 80), (1...65_535).contains(port) else {
            return nil
        }
        let host = match.output.2
        self.init(usesTLS: usesTLS, host: String(host.first == "[" ? host.dropFirst().dropLast() : host), port: port)
    }
}
