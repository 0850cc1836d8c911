import Glibc
package import MemberHost
import PlaybookLanguage
import PlaybookRecord
package import SystemTools

extension NodeCluster {
    /// Whether this host has an etcd of Kubernetes; nil if that cannot be read.
    static func exists(_ environment: HostEnvironment) -> Bool? {
        do throws(SessionFailure) { return try !all(environment).isEmpty } catch { return nil }
    }

    /// What to say to someone who names no cluster; nil if this host has no control plane.
    static func hint(_ environment: HostEnvironment) -> String? {
        if exists(environment) == true {
            return "this host runs a Kubernetes etcd member; to use it, add --context \(context)"
        }
        return files(environment)?.otherDatabase.map { "Kubernetes does not run etcd on this host: \($0)" }
    }

    /// The cluster that a context names; nil if the name is for another one.
    static func named(_ context: String, _ environment: HostEnvironment) throws(SessionFailure) -> NodeCluster? {
        guard context == Self.context || context.hasPrefix("\(Self.context)-") else { return nil }
        let found = try all(environment)
        let main = found.filter { $0.owner != events }
        let owner = context.dropFirst(Self.context.count + 1)
        let chosen = owner.isEmpty ? (main.count == 1 ? main.first : nil) : found.first { $0.owner == owner }
        guard var chosen else {
            guard !found.isEmpty else { throw .noNodeCluster(files(environment)?.otherDatabase) }
            throw .severalNodeClusters(found)
        }
        if let key = chosen.key, access(key, R_OK) != 0 {
            throw errno == ENOENT ? .noKey(key, chosen.owner) : SessionFailure(HostProblem.needsRoot(key))
        }
        chosen.endpoints += chosen.substitutes
        return chosen
    }

    /// All that the host has. On most hosts this is none or one.
    private static func all(_ environment: HostEnvironment) throws(SessionFailure) -> [NodeCluster] {
        do { return try files(environment)?.clusters() ?? [] } catch { throw SessionFailure(error) }
    }

    private static func files(_ environment: HostEnvironment) -> NodeFiles? {
        environment.nodeRoot.map(NodeFiles.init)
    }
}

extension ContextChoice {
    /// Whether this is the etcd of this host, which nobody has named. A command that writes must name it.
    package var isFoundOnNode: Bool { name == NodeCluster.context && !isFixed }
}

private let nameCluster = "specify a cluster, for example with --endpoints"

extension SessionFailure {
    fileprivate static func noNodeCluster(_ otherDatabase: String?) -> SessionFailure {
        SessionFailure(
            .configuration,
            "no Kubernetes etcd member was found on this host" + (otherDatabase.map { ": \($0)" } ?? ""),
            help: otherDatabase == nil ? "run this on a control plane node, or \(nameCluster)" : nameCluster)
    }

    fileprivate static func severalNodeClusters(_ found: [NodeCluster]) -> SessionFailure {
        let names = found.map { "\(NodeCluster.context)-\($0.owner)" }
        let list = found.map { "\($0.owner) (\($0.endpoints.joined(separator: ",")))" }
        return SessionFailure(
            .configuration,
            """
            this host has etcd members of several Kubernetes installations, namely \
            \(list.joined(separator: " and "))
            """,
            help: "choose one with --context: \(names.joined(separator: ", "))")
    }

    package init(_ problem: HostProblem) { self.init(.configuration, problem.message, help: problem.help) }

    fileprivate static func noKey(_ path: String, _ owner: String) -> SessionFailure {
        SessionFailure(
            .configuration, "the etcd of \(owner) on this host needs \(path), which does not exist",
            help: nameCluster)
    }
}

extension HostEnvironment {
    /// The settings of the etcd member on this host.
    package var member: Readout<MemberSettings> { nodeRoot.map(MemberSettings.find) ?? .absent }
}
