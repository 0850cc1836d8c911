package import PlaybookRecord

/// The state of a run that is still in progress.
package struct ReportSoFar: Sendable {
    package var playbook: PlaybookIdentity
    package var run: String
    /// Lower-case hexadecimal; nil if no cluster was reached.
    package var cluster: String?
    /// The context that the operator chose for the cluster; nil if there is none.
    package var context: String?
    /// The Kubernetes job that has started the run, as `NAMESPACE/NAME`.
    package var job: String?
    /// The steps so far, in order. Groups that are in progress have the status "not reached".
    package var steps: [StepRecord]
    /// Removes known secrets from text that leaves this host.
    package var redact: @Sendable (String) -> String

    package init(
        playbook: PlaybookIdentity, run: String, cluster: String? = nil, context: String? = nil,
        job: String? = nil, steps: [StepRecord] = [], redact: @escaping @Sendable (String) -> String = { $0 }
    ) {
        self.playbook = playbook
        self.run = run
        self.cluster = cluster
        self.context = context
        self.job = job
        self.steps = steps
        self.redact = redact
    }

    /// Whether a step has failed so far.
    package var hasFailed: Bool { steps.contains { [.failed, .refused, .unknown].contains($0.status) } }
}
