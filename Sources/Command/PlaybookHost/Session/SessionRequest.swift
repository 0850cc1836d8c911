import EtcdClient
package import PlaybookEngine
package import PlaybookRecord

/// What to plan or run, and how to reach the cluster.
package struct SessionRequest: Sendable {
    /// The playbook's path; `-` is standard input.
    package var path: String
    /// `--set name=value`, in order.
    package var settings: [(name: String, text: String)] = []
    /// `--only` and `--skip`: ids or tags of steps.
    package var only: [String] = []
    package var skip: [String] = []
    /// `--inputs FILE`, in order.
    package var inputsPaths: [String] = []
    /// The name that replaces `{context}` in those settings that the playbook uses as paths.
    package var contextInPaths: String?
    /// The saved plan to run; nil to make a new one.
    @Indirect package var saved: SavedPlan?
    /// The run to resume; nil for a new one.
    @Indirect package var history: RunHistory?
    /// The playbook as it was when that run began; nil to read it from `path`.
    package var original: PlaybookCopy?
    /// The texts of the playbooks that ship with this release.
    package var shipped: [String] = []
    /// Whether the inputs are also meant for other playbooks, so that this one need not have them all.
    package var sharesInputs = false
    /// The URLs of webhooks that the journal of that run omits.
    var webhooks: [String] = []
    /// The values of the connection flags.
    @Indirect package var flags = ConnectionSettings()
    /// `--cluster FILE`.
    package var clusterFile: String?
    /// The context whose cluster is used if the playbook does not name one.
    package var context: ContextChoice?
    /// What the command has found out before the run, for its plan and its report.
    package var warnings: [String] = []
    package var allowsCommands = false
    /// Whether the operator has typed the command of the only step.
    package var hasTypedCommand = false
    package var allowsLiteralSecrets = false
    /// Whether the plan is only shown or saved, and not run.
    package var isOnlyPlanned = false
    /// Whether neither a cluster nor secrets may be used.
    package var isOffline = false
    /// What an offline plan reads instead of the cluster; nil for nothing.
    @Indirect package var recorded: (path: String, state: RecordedState)?
    /// Whether the plan shows all values of keys, and not only those that are written in the playbook.
    package var showsValues = false
    /// The folder in which the runs on several clusters claim their stamps and files; nil for a single run.
    package var stamps: String?
    /// The journals of earlier runs, whose stamps a new run must not repeat; nil if there are none.
    package var earlierRuns: StateFolder?
    /// The playbook of a command that keeps no file of it.
    package var text: [UInt8]?
    /// The key of a command that changes nothing else.
    package var onlyKey: [UInt8]?
    /// The copy of the cluster to run on; nil for the cluster itself.
    @Indirect package var rehearsal: Rehearsal?

    package init(path: String) { self.path = path }

    /// Uses the inputs and flags of the run to be resumed, unless they are given again.
    package mutating func take(_ history: RunHistory) {
        let origin = history.header.origin
        path = history.header.playbook.path
        only = origin.inputs.only
        skip = origin.inputs.skip
        allowsCommands = allowsCommands || origin.allowsCommands
        hasTypedCommand = origin.hasTypedCommand == true
        allowsLiteralSecrets = allowsLiteralSecrets || origin.allowsLiteralSecrets
        var connection = origin.connection
        if context == nil { clusterFile = clusterFile ?? connection.clusterFile }
        if clusterFile == nil, context == nil, let name = connection.context {
            context = ContextChoice(name, isFixed: connection.contextIsFixed ?? false)
        }
        // One chart gives the same cluster ID in each Kubernetes cluster, so the run keeps its Kubernetes context.
        connection.statefulSet = history.header.cluster?.statefulSet ?? connection.statefulSet
        flags = flags.over(connection.settings)
        self.history = history
    }

    /// The flag or variable with which the operator fixed the cluster; nil if a playbook may name its own.
    var fixedCluster: String? {
        if let clusterFile { return "--cluster \(clusterFile)" }
        return context.flatMap { $0.isFixed ? "--context \($0.name)" : nil }
    }

    /// Uses the inputs and flags of a saved plan.
    package mutating func take(_ saved: SavedPlan) {
        path = saved.plan.playbook.path
        only = saved.inputs.only
        skip = saved.inputs.skip
        self.saved = saved
    }
}
