import ClusterObservation
package import ClusterReading
import EtcdClient
import PlaybookRecord

// Settings of the connection that need information from the cluster.

/// Keeps the endpoints of a run's client up to date, if its connection asks for that.
struct EndpointSync {
    private var lastSync: ContinuousClock.Instant?

    /// Replaces the endpoints by those that the cluster advertises, if the interval has passed. If that fails, the
    /// current endpoints remain.
    mutating func syncIfDue(_ configuration: RunConfiguration) async {
        guard let interval = configuration.cluster.syncInterval, let client = configuration.client,
            lastSync.map({ $0 + interval <= .now }) ?? true
        else { return }
        _ = try? await client.sync(options: .timeout(.seconds(5)))
        lastSync = .now
    }
}

extension ClusterView {
    /// Throws if a member runs a release that is older than the client supports.
    package func expectNoOldServer() throws(StepFailure) {
        for member in members {
            guard let version = member.version, EtcdClient.isTooOld(version) else { continue }
            throw .oldServer(member, version)
        }
    }
}

extension StepFailure {
    fileprivate static func oldServer(_ member: MemberView, _ version: String) -> StepFailure {
        StepFailure(
            .refused, "\(member.reference) runs etcd \(version), which is older than this client supports",
            help: "upgrade the members, or remove reject-old-cluster")
    }
}

extension StepContext {
    /// Removes the endpoint of a member that is about to be removed. If it is the client's only endpoint, those of the
    /// other voters replace it.
    func turnAway(from effects: [Effect], _ view: ClusterView) {
        for effect in effects {
            guard case .memberRemove(let member) = effect.change,
                let leaving = view.find(member).flatMap({ $0.givenEndpoint ?? $0.endpoint })
            else {
                continue
            }
            for client in [client, overview].compactMap(\.self) where client.endpoints.contains(leaving) {
                let others = client.endpoints.filter { $0 != leaving }
                let seen = view.voters.filter { $0.hexID != member.id && $0.isReachable }.compactMap(\.endpoint)
                let rest = others.isEmpty ? seen : others
                if !rest.isEmpty { client.setEndpoints(rest) }
            }
        }
    }
}
