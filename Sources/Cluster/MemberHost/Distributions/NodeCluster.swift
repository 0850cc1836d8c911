package import PlaybookLanguage
import SystemTools

/// The etcd that Kubernetes uses on this host, as the files of its distribution describe it. No other files are
/// searched, and nothing is started.
package struct NodeCluster: Sendable {
    /// What the cluster belongs to: `kubeadm`, `k3s`, or `events` for an etcd that holds only events.
    package let owner: String
    package var endpoints: [String]
    /// The paths of the CA certificates, and of the client's certificate and key.
    let authority: String?
    let certificate: String?
    package let key: String?
    /// The member on this host; nil if there is none, or if no file describes it.
    var member: MemberSettings?
    /// Whether the owner installs and upgrades etcd by itself.
    package var isBundled = false
    /// What the announcement names, if the owner is only a guess.
    var source: String?

    /// The context of this host's only cluster. `this-node-OWNER` names one of several.
    package static let context = "this-node"

    /// The line that says which cluster is used.
    package var announcement: String {
        let folder = authority.map { " (certificates in \(parentFolder(of: $0)))" } ?? ""
        return "Using the etcd of \(source ?? owner) on this host: \(endpoints.joined(separator: ","))\(folder)"
    }

    /// The connection. The server's certificate is always checked.
    package var settings: ClusterSettings {
        var settings = ClusterSettings()
        settings.endpoints = endpoints.compactMap { EndpointText(text: $0) }
        settings.trustedCaFile = authority
        settings.certFile = certificate
        settings.keyFile = key
        return settings
    }

    package static let events = "events"
}

extension HostProblem {
    package static func needsRoot(_ path: String) -> HostProblem {
        HostProblem(
            "the Kubernetes files on this host cannot be read: \(path)",
            help: "run it with sudo, or specify a cluster, for example with --endpoints")
    }
}
