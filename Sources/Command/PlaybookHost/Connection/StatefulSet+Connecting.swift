import ClusterReading
import KubernetesPods
import PlaybookEngine
import PlaybookRecord

extension StatefulSet {
    /// Reads the StatefulSet of a connection.
    static func connectable(_ name: StatefulSetName, _ environment: [String: String]) async throws(StepFailure)
        -> StatefulSet
    {
        let found: StatefulSet
        do { found = try await StatefulSet(name, environment) } catch {
            throw StepFailure(
                .configuration, error.description,
                help: error.isMissing
                    ? "--statefulset needs kubectl on the PATH"
                    : "check [CONTEXT/]NAMESPACE/NAME and your permissions; kubectl get statefulsets -A lists the names"
            )
        }
        guard (1...100).contains(found.replicas) else {
            throw StepFailure(
                .unreachable, "the StatefulSet \(found.name) has \(found.replicas) replicas",
                help:
                    "check its replicas with kubectl get statefulset. To rebuild it at 0 replicas, first note their number: "
                    + found.kubectl.line("annotate", "statefulset", name.name, "\(replicasAnnotation)=N"))
        }
        return found
    }

    /// Nil if the pods cannot be read. If none runs, no forward opens, but a diagnosis and a rebuild must still begin.
    func hasRunningPod() async -> Bool? { (try? await states())?.contains { $0.trouble == nil } }
}
