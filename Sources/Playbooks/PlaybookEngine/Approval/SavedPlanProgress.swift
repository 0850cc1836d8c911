import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// How far a run has been compared with its saved plan.
struct SavedPlanProgress {
    private let configuration: RunConfiguration
    /// The steps whose results are yet to be judged.
    private var unjudged: ArraySlice<PlaybookStep>
    /// The items that each step had begun before an interruption, by its number.
    private var visited: [Int: Set<String?>] = [:]

    init(_ configuration: RunConfiguration) {
        self.configuration = configuration
        unjudged = configuration.consent.approval?.saved == nil ? [] : configuration.playbook.allSteps[...]
    }

    /// Notes that the interrupted run had begun this step, or this iteration of it.
    mutating func recall(_ record: StepRecord) { visited[record.number, default: []].insert(record.item) }

    /// Throws `refused` if skipped steps or shorter loops before this step have left out what the reviewed result needs.
    ///
    /// - Parameter contextOfStep: gives the context for reading the cluster.
    mutating func expectResults(before number: Int, _ contextOfStep: (PlaybookStep) -> StepContext?)
        async throws(StepFailure)
    {
        guard let approval = configuration.consent.approval else { return }
        while let step = unjudged.first, step.number < number {
            unjudged.removeFirst()
            let due = approval.steps[step.number]?.effects.filter { $0.binding.need == .always && $0.isOfData } ?? []
            guard !due.isEmpty, var context = contextOfStep(step) else { continue }
            context.review.approval = approval
            // The items that the interrupted run has worked on were judged then.
            let missing = try await approval.result.missing(
                of: due.filter { visited[step.number]?.contains($0.item) != true }, ClusterReader(context))
            guard missing.isEmpty else {
                throw .outOfDate(missing.map { "step \(step.number), \"\(step.title)\", \($0.words)" })
            }
        }
    }

    /// Notes the key for which a step has waited, or which a group has polled. Later steps may replace or delete that answer.
    func acceptAnswer(to step: PlaybookStep, _ outputs: [String: Value], _ placement: Placement, _ scope: RunScope) {
        func onlyReads(_ step: PlaybookStep) -> Bool {
            configuration.catalog.action(named: step.action)?.changesCluster != true
        }
        guard let approval = configuration.consent.approval, let state = approval.state,
            let revision = outputs[CommonOutput.revision],
            onlyReads(step)
        else { return }
        var key = outputs[CommonOutput.key]?.text.map { Array($0.utf8) }
        if key == nil, let group = configuration.playbook.allSteps.first(where: { $0.number == placement.parent }),
            group.retry != nil,
            group.withInner.allSatisfy(onlyReads)
        {
            let reads = configuration.catalog.bind(step.action, step.arguments, in: scope.current)?.value?.reads
            key = reads?.compactMap(\.keyRange).first(where: \.isSingleKey)?.key
        }
        if let key { state.accept(approval.names.reviewed(key), upTo: revision) }
    }
}
