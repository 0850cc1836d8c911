import FoundationEssentials
import PlaybookRecord

/// Temporary pods that mount the volumes of the members, and run no etcd.
extension StatefulSet {
    /// The labels of the pods of one run, or of all runs. They have no label of the chart, so no Service sends clients to
    /// them.
    package func volumePodLabels(run stamp: String?) -> String {
        "etcd-playbook/rebuild-of=\(name.name)" + (stamp.map { ",etcd-playbook/run=\($0)" } ?? "")
    }

    /// The arguments of kubectl that create such a pod, with the user and the mounts of etcd.
    ///
    /// - Parameter node: where the volume is attached; nil if no pod uses it.
    package func volumePod(_ pod: String, run: String, claim: String, volume: String, node: String?, image: String?)
        -> [String]
    {
        let template = (try? JSONDecoder().decode(Tree.self, from: Data(manifest)))?["spec"]?["template"]?["spec"]
        let etcd = template?["containers"]?.items.first { $0["name"] == .text(containerName) }
        let mounts = etcd?["volumeMounts"]?.items.filter { $0["name"] == .text(volume) } ?? []
        let image = image ?? container.image ?? ""
        let copied = ["securityContext", "serviceAccountName", "imagePullSecrets", "tolerations", "nodeSelector"]
            .map { "\"\($0)\": \(json(template?[$0]))" }
        // A namespace with a quota accepts no pod without resources.
        let overrides = """
            {"spec": {\(copied.joined(separator: ", ")), "nodeName": \(json(node)), "terminationGracePeriodSeconds": 1, \
            "automountServiceAccountToken": false, \
            "volumes": [{"name": \(json(volume)), "persistentVolumeClaim": {"claimName": \(json(claim))}}], \
            "containers": [{"name": \(json(containerName)), "image": \(json(image)), "imagePullPolicy": "IfNotPresent", \
            "command": ["bash", "-c", "sleep 86400"], "volumeMounts": \(json(mounts)), \
            "securityContext": \(json(etcd?["securityContext"])), \
            "resources": {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"cpu": "1", "memory": "256Mi"}}}]}}
            """
        return [
            "run", pod, "--image=\(image)", "--restart=Never", "--labels=\(volumePodLabels(run: run))",
            "--overrides=\(overrides)",
        ]
    }

    private func json(_ value: some Encodable) -> String {
        String(decoding: (try? JSONEncoder().encode(value)) ?? Data(), as: UTF8.self)
    }
}

/// A part of a manifest that is copied as it is.
enum Tree: Codable, Equatable, Sendable {
    case text(String), number(Int64), flag(Bool?), list([Tree]), fields([String: Tree])

    subscript(name: String) -> Tree? { if case .fields(let fields) = self { fields[name] } else { nil } }
    var items: [Tree] { if case .list(let items) = self { items } else { [] } }

    init(from decoder: any Decoder) {
        func read<Value: Decodable>(_ make: (Value) -> Tree) -> Tree? { (try? Value(from: decoder)).map(make) }
        let scalar = read(Tree.text) ?? read(Tree.number)
        self = scalar ?? read(Tree.list) ?? read(Tree.fields) ?? Tree.flag(try? Bool(from: decoder))
    }

    func encode(to encoder: any Encoder) throws {
        switch self {
        case .text(let value): try value.encode(to: encoder)
        case .number(let value): try value.encode(to: encoder)
        case .flag(let value): try value.encode(to: encoder)
        case .list(let value): try value.encode(to: encoder)
        case .fields(let value): try value.encode(to: encoder)
        }
    }
}
