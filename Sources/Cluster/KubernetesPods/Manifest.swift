/// The fields that are read from the JSON of a StatefulSet, its pods and its ConfigMaps.
struct Manifest: Decodable {
    var metadata: Metadata?
    var spec: Spec

    struct Metadata: Decodable {
        var annotations: [String: String]?
        var labels: [String: String]?
    }
    struct Name: Decodable { var name: String }
    struct Object: Decodable { var metadata: Name }
    struct Present: Decodable {}
    struct Template: Decodable {
        var metadata: Metadata?
        var spec: PodSpec
    }
    struct ConfigMap: Decodable { var data: [String: String]? }
    struct PodList: Decodable { var items: [Pod] }

    struct Spec: Decodable {
        var replicas: Int
        var serviceName: String?
        var ordinals: [String: Int]?
        var template: Template
        var volumeClaimTemplates: [Object]?
        var persistentVolumeClaimRetentionPolicy: [String: String]?
    }

    struct PodSpec: Decodable {
        var containers: [Container]
        var volumes: [Volume]?

        var etcd: Container? { containers.first { $0.name == "etcd" } ?? containers.first }
    }

    struct Container: Decodable {
        var name: String
        var image: String?
        var command: [String]?
        var args: [String]?
        var env: [Variable]?
        var envFrom: [Variables]?
        var ports: [Port]?
        var volumeMounts: [Mount]?
    }

    struct Variable: Decodable {
        var name: String
        var value: String?
        var valueFrom: Source?
    }

    struct Source: Decodable {
        var fieldRef: [String: String]?
        var configMapKeyRef: Key?
    }

    struct Key: Decodable {
        var name: String
        var key: String
    }

    struct Variables: Decodable {
        var prefix: String?
        var configMapRef: Name?
    }

    struct Port: Decodable {
        var name: String?
        var containerPort: Int
    }

    struct Mount: Decodable {
        var name: String
        var mountPath: String
    }

    struct Volume: Decodable {
        struct Claim: Decodable { var claimName: String }

        var name: String
        var persistentVolumeClaim: Claim?
        var emptyDir: Present?
        var ephemeral: Present?
        var secret: Present?
        var configMap: Present?
        var projected: Present?
    }

    struct Pod: Decodable {
        var metadata: Name
        var status: Status?
    }

    struct Status: Decodable {
        var phase: String?
        var message: String?
        var conditions: [Condition]?
        var initContainerStatuses: [ContainerStatus]?
        var containerStatuses: [ContainerStatus]?
    }

    struct Condition: Decodable {
        var type: String
        var status: String
        var message: String?
    }

    struct ContainerStatus: Decodable {
        var name: String
        var restartCount: Int?
        /// With one of the keys `waiting`, `running` and `terminated`.
        var state: [String: State]?
        var lastState: [String: State]?
    }

    struct State: Decodable {
        var reason: String?
        var message: String?
        var exitCode: Int?
    }
}
