package import EtcdClient
import FoundationEssentials
package import PlaybookRecord
import SystemTools

/// The StatefulSet that runs etcd, as the operator's kubectl describes it. What it cannot resolve is unknown.
package struct StatefulSet: Sendable {
    /// With its context, so that a later `kubectl config use-context` does not move a run to another cluster.
    package var name: StatefulSetName { kubectl.name }
    package private(set) var kubectl: Kubectl
    /// The JSON that kubectl has printed.
    package let manifest: [UInt8]
    /// While a rebuild has scaled it to 0, the number before that.
    package var replicas: Int
    /// Whether a rebuild has scaled it down, and has not scaled it up again.
    package let isInRebuild: Bool
    package static let replicasAnnotation = "etcd-playbook/replicas"
    let spec: Manifest.Spec
    let container: Manifest.Container

    package init(_ given: StatefulSetName, _ environment: [String: String]) async throws(Kubectl.Failure) {
        let tool = Kubectl(name: given, environment: environment)
        let (context, json) = await both(
            { given.context.isEmpty ? await tool.currentContext() : given.context },
            { await tool.result(["get", "statefulset", given.name, "-o", "json"]) })
        try self.init(manifest: try json.get(), tool)
        kubectl.name.context = context
    }

    package init(manifest: [UInt8], _ kubectl: Kubectl) throws(Kubectl.Failure) {
        let decoded = try? JSONDecoder().decode(Manifest.self, from: Data(manifest))
        guard let spec = decoded?.spec,
            let container = spec.template.spec.etcd
        else { throw Kubectl.Failure(description: "kubectl printed no valid StatefulSet for \(kubectl.name)") }
        self.kubectl = kubectl
        self.manifest = manifest
        self.spec = spec
        self.container = container
        let before = (decoded?.metadata?.annotations?[Self.replicasAnnotation]).flatMap { Int($0) }
        replicas = spec.replicas == 0 ? before ?? 0 : spec.replicas
        isInRebuild = before != nil
    }

    package var isScaledDown: Bool { spec.replicas == 0 }
    package var deletesClaimsWhenScaled: Bool { spec.persistentVolumeClaimRetentionPolicy?["whenScaled"] == "Delete" }

    /// The arguments of kubectl that scale it to 0 or back. The same request notes the number of replicas.
    package func scaling(down: Bool) -> [String] {
        let note = #"{"\#(Self.replicasAnnotation)":\#(down ? "\"\(replicas)\"" : "null")}"#
        let patch = #"{"metadata":{"annotations":\#(note)},"spec":{"replicas":\#(down ? 0 : replicas)}}"#
        return ["patch", "statefulset", name.name, "--type=merge", "-p", patch]
    }

    package func presentReplicas() async throws(Kubectl.Failure) -> Int {
        try StatefulSet(manifest: await kubectl.run(["get", "statefulset", name.name, "-o", "json"]), kubectl).spec
            .replicas
    }

    /// Nil if the pod does not exist, or is not scheduled.
    package func node(of pod: String) async throws(Kubectl.Failure) -> String? {
        let name = try await kubectl.run(["get", "pod", pod, "--ignore-not-found", "-o", "jsonpath={.spec.nodeName}"])
        return name.isEmpty ? nil : String(decoding: name, as: UTF8.self)
    }

    /// What to do if a pod with an empty volume would found a cluster. etcd rejects a setting that is both a flag and
    /// a variable, so the present one must be changed.
    package var howToLetPodsJoin: String {
        "change the initial cluster state from new to existing, in the flag or the variable that the pods have for it. "
            + "Set the update strategy to OnDelete so that no healthy pod restarts, and switch it back afterwards. "
            + "Use the chart's values, or:\n" + kubectl.line("edit", "statefulset", name.name)
    }

    /// The name of the container that runs etcd.
    package var containerName: String { container.name }

    /// The names of its pods.
    package var pods: [String] { (0..<max(replicas, 0)).map { "\(name.name)-\($0 &+ (spec.ordinals?["start"] ?? 0))" } }

    /// The pod that one of these names, hosts or URLs of a member stands for; nil if none does.
    package func pod(among names: [String]) -> String? {
        names.lazy.compactMap { $0.prefixMatch(of: /(?:\w+:\/\/)?(([^.:]+)-[0-9]+)(?:[.:]|$)/) }
            .first { $0.2 == name.name }.map { String($0.1) }
    }

    /// The client URL of each pod.
    ///
    /// - Parameter usesTLS: counts if the manifest does not show the client URLs.
    package func endpoints(usesTLS: Bool) -> [EtcdEndpoint] {
        let advertised = PodSettings(of: "", in: self).written("advertise-client-urls") ?? ""
        let url = advertised.prefixMatch(of: /(https?):\/\/([^,]*):([0-9]{1,5})/)
        let port =
            url.flatMap { Int($0.3) } ?? container.ports?.first { $0.name?.contains("client") == true }?.containerPort
            ?? 2379
        // Certificates have the names that the members advertise.
        let service = spec.serviceName ?? name.name
        let suffix = url?.2.firstMatch(of: /\.svc(\.[a-z0-9.-]+)?$/).map { String($0.0) } ?? ".svc.cluster.local"
        let domain = url?.2.hasSuffix("." + service) == true ? service : "\(service).\(name.namespace)\(suffix)"
        return pods.map {
            EtcdEndpoint(usesTLS: url.map { $0.1 == "https" } ?? usesTLS, host: "\($0).\(domain)", port: port)
        }
    }

    /// How a new pod of this name would start etcd. This reads the ConfigMaps that have its variables.
    package func settings(of pod: String) async -> PodSettings {
        let names =
            (container.envFrom ?? []).compactMap(\.configMapRef?.name)
            + (container.env ?? []).compactMap(\.valueFrom?.configMapKeyRef?.name)
        var maps: [String: [String: String]] = [:]
        for name in Set(names) {
            // The variables of a ConfigMap that cannot be read stay unknown.
            guard let json = try? await kubectl.run(["get", "configmap", name, "--ignore-not-found", "-o", "json"])
            else { continue }
            maps[name] =
                json.isEmpty
                ? [:] : (try? JSONDecoder().decode(Manifest.ConfigMap.self, from: Data(json))).map { $0.data ?? [:] }
        }
        return PodSettings(of: pod, in: self, configMaps: maps)
    }

    /// The present state of each of its pods, or of other pods.
    package func states(of others: [String]? = nil) async throws(Kubectl.Failure) -> [PodState] {
        let pods = others ?? self.pods
        guard !pods.isEmpty else { return [] }
        let json = Data(try await kubectl.run(["get", "pod"] + pods + ["--ignore-not-found", "-o", "json"]))
        let decoder = JSONDecoder()
        guard
            let found = json.isEmpty
                ? []
                : (try? decoder.decode(Manifest.PodList.self, from: json))?.items
                    ?? (try? decoder.decode(Manifest.Pod.self, from: json)).map({ [$0] })
        else { throw Kubectl.Failure(description: "kubectl printed no valid pods for \(name)") }
        return pods.map { pod in PodState(pod, found.first { $0.metadata.name == pod }, etcd: container.name) }
    }
}

/// Forwards that may lead to the pods of a StatefulSet.
package protocol PodForwards: PortForwards {
    var statefulSet: StatefulSet? { get }
}

extension PodForwards {
    /// kubectl encrypts the way to a pod.
    package var isEncrypted: Bool { statefulSet != nil }
}

extension EtcdClient {
    /// The StatefulSet through which the operator has connected.
    package var statefulSet: StatefulSet? { (forwards as? any PodForwards)?.statefulSet }
}
