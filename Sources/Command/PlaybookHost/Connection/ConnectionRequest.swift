import PlaybookEngine
import PlaybookRecord

/// What the operator has said about the cluster of a playbook.
package struct ConnectionRequest: Sendable {
    /// The values of the connection flags.
    package var flags: ConnectionSettings
    /// `--cluster FILE`.
    package var clusterFile: String?
    /// The context whose cluster is used if the playbook does not name one.
    package var context: ContextChoice?

    package init(
        flags: ConnectionSettings = ConnectionSettings(), clusterFile: String? = nil, context: ContextChoice? = nil
    ) {
        self.flags = flags
        self.clusterFile = clusterFile
        self.context = context
    }

    /// The flag or variable with which the operator fixed the cluster; nil if a playbook may name its own.
    var fixedCluster: String? {
        if let clusterFile { return "--cluster \(clusterFile)" }
        return context.flatMap { $0.isFixed ? "--context \($0.name)" : nil }
    }

    /// Uses the connection of the run to be resumed, unless it is given again.
    mutating func take(_ history: ParsedJournal) {
        var earlier = history.header.origin.connection
        if context == nil { clusterFile = clusterFile ?? earlier.clusterFile }
        if clusterFile == nil, context == nil, let name = earlier.context {
            context = ContextChoice(name, isFixed: earlier.contextIsFixed ?? false)
        }
        // One chart gives the same cluster ID in each Kubernetes cluster, so the run keeps its Kubernetes context.
        earlier.statefulSet = history.header.cluster?.statefulSet ?? earlier.statefulSet
        flags = flags.over(earlier.settings)
    }
}
