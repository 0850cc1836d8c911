import EtcdClient
import PlaybookHost
import PlaybookRecord

extension ConnectionChoice {
    /// Whether other flags provably lead to the same cluster. Only the cluster of these flags is contacted.
    ///
    /// Cluster IDs prove nothing, because every etcd with the default settings has the same ID.
    package func reachesSameCluster(as other: ConnectionChoice, _ output: CommandOutput) async -> Bool {
        guard let ours = try? contexts(output.environment), let theirs = try? other.contexts(output.environment) else {
            return false
        }
        if ours.count > 1 || theirs.count > 1 { return Set(ours) == Set(theirs) }
        guard let plan = try? plan(output),
            let rival = try? other.plan(output, flags: other.settings(withoutLoginIn: output.environment)).settings,
            plan.settings.forward == rival.forward, plan.settings.statefulSet == rival.statefulSet,
            plan.settings.discovery == rival.discovery
        else { return false }
        if rival.statefulSet != nil || rival.discovery != nil { return true }
        let own = Self.addresses(plan.settings.endpoints ?? [])
        let others = Self.addresses(rival.endpoints ?? [])
        guard own.isDisjoint(with: others) else { return true }
        guard let client = try? await plan.client(output) else { return false }
        defer { client.close() }
        guard let list = try? await client.memberList(linearizable: false) else { return false }
        // A member that advertises localhost says nothing about an etcd on this host, so both must be in the list.
        let members = Self.addresses(list.members.flatMap(\.clientURLs))
        return !members.isDisjoint(with: own) && !members.isDisjoint(with: others)
    }

    /// The endpoints without their schemes, and with one spelling of `localhost`.
    private static func addresses(_ urls: [String]) -> Set<String> {
        let endpoints = urls.compactMap { try? EtcdEndpoint($0) }
        return Set(endpoints.map { $0.socketPath ?? "\($0.host == "localhost" ? "127.0.0.1" : $0.host):\($0.port)" })
    }
}
