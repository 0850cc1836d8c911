extension EtcdError {
    /// The type of an error. More types may be added, so compare with `==` and handle unknown ones.
    public struct Code: Sendable, Hashable, CustomStringConvertible {
        /// A name that remains the same across releases.
        public let name: String
        /// The category of the error.
        public let family: Family

        package init(_ name: String, _ family: Family = .server) {
            self.name = name
            self.family = family
        }

        /// A name that remains the same across releases.
        public var description: String { name }
        /// Whether both are the same code.
        public static func == (left: Code, right: Code) -> Bool { left.name == right.name }
        /// Hashes the code.
        public func hash(into hasher: inout Hasher) { hasher.combine(name) }
    }
}

// Errors of the client.
extension EtcdError.Code {
    /// The deadline has passed. If no connection could be opened until then, the code is `unavailable` or
    /// `noEndpointAvailable`.
    public static let deadlineExceeded = Self("deadline-exceeded", .ended)
    /// The caller's task was cancelled, or the server cancelled the request. `catch CancellationError()` catches it, but
    /// `catch is CancellationError` does not.
    public static let cancelled = Self("cancelled", .ended)
    /// The client was closed.
    public static let clientClosed = Self("client-closed", .client)
    /// A setting is invalid.
    public static let configuration = Self("configuration", .client)
    /// The credentials provider failed.
    public static let credentialsUnavailable = Self("credentials-unavailable", .client)
    /// Transactions are nested more deeply than this library can send.
    public static let transactionTooDeep = Self("transaction-too-deep", .client)
    /// There is no endpoint, or none of several can be connected to.
    public static let noEndpointAvailable = Self("no-endpoint-available", .connection)
    /// The endpoint cannot be connected to, or the connection broke before the response.
    public static let unavailable = Self("unavailable", .connection)
    /// The TLS handshake failed: because of a certificate or a name, or because one side does not use TLS.
    public static let tls = Self("tls", .connection)
    /// No server has renewed a lease in time, so it may have expired.
    public static let leaseExpired = Self("lease-expired", .connection)
    /// The response does not follow etcd's protocol.
    public static let protocolError = Self("protocol-error", .connection)
    /// The response is larger than the configuration allows.
    public static let responseTooLarge = Self("response-too-large", .connection)
    /// A server is older than the configuration accepts.
    public static let oldCluster = Self("old-cluster", .client)
    /// The fence of the client does not hold, as after a leader's term, so nothing was written.
    public static let fenced = Self("fenced", .client)
    /// Another cluster responds than before, or the same one with an older state, as after a restore. Read everything
    /// again that you know from it.
    public static let otherCluster = Self("other-cluster", .client)
    /// The server does not support this call.
    public static let unimplemented = Self("unimplemented")
    /// A server error that this library does not know.
    public static let serverError = Self("server-error")
}

// Server errors for keys, leases and transactions.
extension EtcdError.Code {
    /// The key is empty.
    public static let emptyKey = Self("empty-key")
    /// The key whose value or lease should be kept does not exist.
    public static let keyNotFound = Self("key-not-found")
    /// The request contains a value and also asks to keep the old one.
    public static let valueProvided = Self("value-provided")
    /// The request contains a lease and also asks to keep the old one.
    public static let leaseProvided = Self("lease-provided")
    /// The transaction has more operations than the server accepts.
    public static let tooManyOperations = Self("too-many-operations")
    /// The transaction writes a key twice.
    public static let duplicateKey = Self("duplicate-key")
    /// The sort target or order is invalid.
    public static let invalidSortOption = Self("invalid-sort-option")
    /// The client's version header is invalid.
    public static let invalidClientAPIVersion = Self("invalid-client-api-version")
    /// The revision has been compacted.
    public static let compacted = Self("compacted")
    /// The revision does not exist yet.
    public static let futureRevision = Self("future-revision")
    /// The database quota is exceeded.
    public static let noSpace = Self("no-space")
    /// The lease does not exist.
    public static let leaseNotFound = Self("lease-not-found")
    /// A lease with this id already exists.
    public static let leaseExists = Self("lease-exists")
    /// The time to live of the lease is too large.
    public static let leaseTTLTooLarge = Self("lease-ttl-too-large")
    /// The watch was cancelled.
    public static let watchCancelled = Self("watch-cancelled")
    /// The request is larger than the server accepts.
    public static let requestTooLarge = Self("request-too-large")
    /// The server has too many pending requests.
    public static let tooManyRequests = Self("too-many-requests")
}

// Server errors for members and leadership.
extension EtcdError.Code {
    /// A member with this id already exists.
    public static let memberExists = Self("member-exists")
    /// A member with one of these peer URLs already exists.
    public static let peerURLExists = Self("peer-url-exists")
    /// Too few members have been started for this change.
    public static let notEnoughStartedMembers = Self("not-enough-started-members")
    /// A member URL is invalid.
    public static let badMemberURLs = Self("bad-member-urls")
    /// The member does not exist.
    public static let memberNotFound = Self("member-not-found")
    /// The member to promote is already a voter.
    public static let memberNotLearner = Self("member-not-learner")
    /// The learner has not caught up with the leader.
    public static let learnerNotReady = Self("learner-not-ready")
    /// The cluster has too many learners.
    public static let tooManyLearners = Self("too-many-learners")
    /// Learners do not support this call.
    public static let notSupportedForLearner = Self("not-supported-for-learner")
    /// The member belongs to another cluster.
    public static let clusterIDMismatch = Self("cluster-id-mismatch")
    /// The member knows no leader.
    public static let noLeader = Self("no-leader")
    /// The member is not the leader.
    public static let notLeader = Self("not-leader")
    /// The leader changed.
    public static let leaderChanged = Self("leader-changed")
    /// The target of the leader transfer cannot lead.
    public static let badLeaderTransferee = Self("bad-leader-transferee")
    /// The cluster's version does not support this feature.
    public static let notCapable = Self("not-capable")
    /// The server is stopping.
    public static let stopped = Self("stopped")
    /// The request timed out in the server.
    public static let timeout = Self("timeout")
    /// Too few members are connected for this change.
    public static let unhealthyCluster = Self("unhealthy-cluster")
    /// The CORRUPT alarm is raised.
    public static let corrupt = Self("corrupt")
    /// The target version of the downgrade is invalid.
    public static let wrongDowngradeVersionFormat = Self("wrong-downgrade-version-format")
    /// The target version of the downgrade is not the previous minor version.
    public static let invalidDowngradeTarget = Self("invalid-downgrade-target")
    /// The cluster's version is not known yet.
    public static let clusterVersionUnavailable = Self("cluster-version-unavailable")
    /// A downgrade is already in progress.
    public static let downgradeInProcess = Self("downgrade-in-process")
    /// No downgrade is in progress.
    public static let noInflightDowngrade = Self("no-inflight-downgrade")
}

// Server errors for users and roles.
extension EtcdError.Code {
    /// The user root does not exist.
    public static let rootUserNotExist = Self("root-user-not-exist")
    /// The user root does not have the role root.
    public static let rootRoleNotExist = Self("root-role-not-exist")
    /// A user with this name already exists.
    public static let userExists = Self("user-exists")
    /// Authentication is enabled and the call has no user, or the user's name is empty.
    public static let userEmpty = Self("user-empty")
    /// The user does not exist.
    public static let userNotFound = Self("user-not-found")
    /// A role with this name already exists.
    public static let roleExists = Self("role-exists")
    /// The role does not exist.
    public static let roleNotFound = Self("role-not-found")
    /// The role's name is empty.
    public static let roleEmpty = Self("role-empty")
    /// The user name or password is wrong.
    public static let authFailed = Self("auth-failed")
    /// The password is longer than the 72 bytes that servers since 3.4.28 and 3.5.10 accept.
    public static let passwordTooLong = Self("password-too-long")
    /// The request to grant a permission contains none.
    public static let permissionNotGiven = Self("permission-not-given")
    /// The user does not have the permission for this call.
    public static let permissionDenied = Self("permission-denied")
    /// The user does not have the role.
    public static let roleNotGranted = Self("role-not-granted")
    /// The role does not have the permission.
    public static let permissionNotGranted = Self("permission-not-granted")
    /// Authentication is disabled.
    public static let authNotEnabled = Self("auth-not-enabled")
    /// The token is invalid or has expired.
    public static let invalidAuthToken = Self("invalid-auth-token")
    /// The change would lock out root.
    public static let invalidAuthManagement = Self("invalid-auth-management")
    /// Users, roles or permissions have changed since the token was issued.
    public static let authOldRevision = Self("auth-old-revision")
}
