package import EtcdClient

/// Why a cluster could not be observed.
package enum ObservationFailure: Error, Sendable {
    /// No endpoint has returned a member's status; with the error of each, and the certificates that have caused errors.
    case noStatus([(endpoint: EtcdEndpoint, error: EtcdError?)], [RejectedCertificate])
    /// The same, and Kubernetes says why: a sentence for each pod in which etcd does not run.
    case podsDown([String])
    /// The endpoints belong to several clusters; with one endpoint for each cluster id.
    case severalClusters([UInt64: EtcdEndpoint])
    /// The endpoint is etcd's grpc-proxy, which lists these proxies instead of the members.
    case proxy([Member])
    /// The member list cannot be read, or the login is rejected.
    case call(EtcdError)
    /// The task was cancelled.
    case stopped
}
