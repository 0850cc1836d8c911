/// `cluster:`: the connection settings. They have the names of clientv3's configuration file, but are strict: durations
/// need units, and secrets are references.
package struct ClusterSettings: ArgumentSet {
    @Argument("Client URLs of the members, or unix:///path for a socket on this host.") package var endpoints:
        [EndpointText]?
    @Argument("Read the connection from a file in clientv3's format instead.", isPath: true)
    package var file: Literal<String>?
    @Argument("Look up the endpoints in the DNS SRV records of this domain.") package var discoverySrv: String?
    @Argument("The suffix of the service name in the SRV records.") package var discoverySrvName: String?
    @Argument("Refresh the endpoints from the member list before a step if they are older than this.")
    package var autoSyncInterval: PlaybookDuration?
    @Argument("The timeout for connecting.") package var dialTimeout: PlaybookDuration?
    @Argument("Send a keepalive ping after this time without data from the server.")
    package var dialKeepAliveTime = PlaybookDuration.seconds(10)
    @Argument("The timeout for the response to a keepalive ping.") package var dialKeepAliveTimeout =
        PlaybookDuration.seconds(5)
    @Argument("The timeout for one request.") package var requestTimeout: PlaybookDuration?
    @Argument("The largest size of a request.", in: 1...Int64(Int32.max)) package var maxCallSendMsgSize: ByteSize?
    @Argument("The largest size of a response.", in: 1...Int64(Int32.max)) package var maxCallRecvMsgSize: ByteSize?
    @Argument("The user to log in as.") package var username: String?
    @Argument("The user's password.") package var password: SecretReference?
    @Argument("A token to send instead of logging in.") package var token: SecretReference?
    @Argument("Refuse to run if a member runs an etcd older than 3.6.") package var rejectOldCluster: Bool?
    @Argument("Accepted for compatibility with clientv3; has no effect.")
    package var permitWithoutStream: Bool?
    @Argument("The largest number of retries of a request.", in: 0...1000) package var maxUnaryRetries: Int64?
    @Argument("The pause before a retry.") package var backoffWaitBetween: PlaybookDuration?
    @Argument("The random variation of that pause, from 0 to 1.") package var backoffJitterFraction: Double?
    @Argument("Do not use TLS.") package var insecureTransport: Bool?
    @Argument("Accept any server certificate.") package var insecureSkipTlsVerify: Bool?
    @Argument("The client's certificate.", isPath: true) package var certFile: String?
    @Argument("The key of the client's certificate.", isPath: true) package var keyFile: String?
    @Argument("The password of that key.") package var keyPassword: SecretReference?
    @Argument("The file with the CA certificates to trust.", isPath: true) package var trustedCaFile: String?
    @Argument("The name expected in the servers' certificates.") package var serverName: String?

    @Argument("The protocol: gRPC, or the JSON gateway if a proxy does not support gRPC.")
    package var wireFormat = WireFormat.grpc

    package init() {}

    /// The protocols for calls.
    package enum WireFormat: String, PlaybookEnum {
        case grpc
        case jsonGateway = "json-gateway"
    }

    /// The names in etcdctl's flags and in etcd's own settings.
    package static let otherNames = [
        "cacert": "trusted-ca-file", "ca": "trusted-ca-file", "ca-file": "trusted-ca-file", "cert": "cert-file",
        "key": "key-file", "user": "username", "insecure-skip-verify": "insecure-skip-tls-verify",
        "command-timeout": "request-timeout", "timeout": "request-timeout", "keepalive-time": "dial-keep-alive-time",
        "keepalive-timeout": "dial-keep-alive-timeout", "hosts": "endpoints", "servers": "endpoints",
    ]

    package static let constraints: [FieldConstraint] = [
        .excludes("file", fields.map(\.name).filter { $0 != "file" }),
        .requires("password", ["username"]), .excludes("token", ["username", "password"]),
        .requires("cert-file", ["key-file"]), .requires("key-file", ["cert-file"]),
        .requires("key-password", ["key-file"]), .atMostOne(["endpoints", "discovery-srv"]),
        .requires("discovery-srv-name", ["discovery-srv"]),
    ]

    package func validate() -> [FieldProblem] {
        var problems: [FieldProblem] = []
        let names = endpoints ?? []
        if endpoints?.isEmpty == true { problems.append(.noEndpoints) }
        let plain = names.first { $0.usesTLS == false }
        let secure = names.first { $0.usesTLS == true }
        if let plain = plain?.scheme, let secure = secure?.scheme { problems.append(.mixedEndpoints(plain, secure)) }
        if insecureTransport == true, let scheme = secure?.scheme { problems.append(.insecureTLS(scheme)) }
        if username?.isEmpty == true { problems.append(.noUser) }
        if insecureSkipTlsVerify == true { problems.append(.anyCertificate) }
        if let backoffJitterFraction, !(0...1).contains(backoffJitterFraction) { problems.append(.jitter) }
        return problems
    }
}

extension FieldProblem {
    fileprivate static var noUser: FieldProblem {
        FieldProblem("username", "the user name is empty", code: .invalidText)
    }

    fileprivate static var noEndpoints: FieldProblem {
        FieldProblem("endpoints", "at least one endpoint is required", code: .badEndpoint)
    }

    fileprivate static func mixedEndpoints(_ plain: String, _ secure: String) -> FieldProblem {
        FieldProblem(
            "endpoints", "\(plain) and \(secure) endpoints cannot be combined",
            help: "use the same scheme for all endpoints", code: .mixedEndpoints)
    }

    fileprivate static func insecureTLS(_ scheme: String) -> FieldProblem {
        FieldProblem(
            "insecure-transport", with: ["endpoints"], "\(scheme) endpoints always use TLS",
            help: "remove this, or write \(scheme.dropLast())://", code: .conflictingSettings)
    }

    fileprivate static var anyCertificate: FieldProblem {
        FieldProblem(
            "insecure-skip-tls-verify", "any server could impersonate the cluster and read the password",
            help: "set the CA with trusted-ca-file instead", code: .insecureSetting)
    }

    fileprivate static var jitter: FieldProblem {
        FieldProblem("backoff-jitter-fraction", "must be between 0 and 1", code: .outOfRange)
    }
}
