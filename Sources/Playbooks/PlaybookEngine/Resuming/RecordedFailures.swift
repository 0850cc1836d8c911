import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Works out from a journal of version 1 after which failures the run continued. Later versions record it.
struct RecordedFailures {
    /// For each group with an `always`: the steps in its block and rescue, and the steps in its `always`. The latter
    /// run even if one of the former ended the run.
    private let groups: [(inner: Set<Int>, always: Set<Int>)]
    /// The steps after whose failure the run continues, each with its own number and those inside it.
    private let passedOver: [Int: Set<Int>]

    init(_ playbook: Playbook) {
        let steps = playbook.allSteps
        groups = steps.compactMap(\.group).filter { !$0.always.isEmpty }
            .map { (Self.numbers($0.steps + $0.rescue), Self.numbers($0.always)) }
        passedOver = Dictionary(
            steps.filter { $0.onFailure == .continue }.map { ($0.number, Set($0.withInner.map(\.number))) },
            uniquingKeysWith: { first, _ in first })
    }

    private static func numbers(_ steps: [PlaybookStep]) -> Set<Int> { Set(steps.flatMap(\.withInner).map(\.number)) }

    /// How many entries remain valid.
    func end(of entries: [ParsedJournal.Entry]) -> Int {
        var entered: Set<StepPath> = []
        for (index, entry) in entries.enumerated() {
            let rest = entries[(index + 1)...]
            switch entry {
            case .loop, .turn, .recovery: continue
            case .obstacle(let obstacle):
                if !continued(after: obstacle.path.step, .notReached, rest) { return index }
            case .group(let group) where group.decision == .entered:
                entered.insert(group.path)
                continue
            case .group(let group):
                guard group.decision == .failed else { continue }
                if group.reason?.failureKind?.isLast == true || !continued(after: group.path.step, .failed, rest) {
                    return index
                }
            case .step(let step):
                // The result of a group follows from its steps.
                guard !entered.contains(step.path), step.record.isUnfinished else { continue }
                let isLast = step.record.error?.failureKind?.isLast == true
                if isLast || !continued(after: step.path.step, step.record.status, rest) { return index }
            }
        }
        return entries.count
    }

    /// Whether the run continued after a failure: because of `on-failure`, of the step or of a group around it, or
    /// because of a rescue. Steps in an `always` do not count.
    private func continued(
        after number: Int, _ status: StepRecord.Status, _ rest: ArraySlice<ParsedJournal.Entry>
    ) -> Bool {
        if status == .failed, passedOver[number] != nil { return true }
        let always = groups.filter { $0.inner.contains(number) }.map(\.always)
        return rest.contains { entry in
            guard case .step(let step) = entry else { return false }
            guard step.record.action != StepRecord.groupAction else {
                return step.record.status == .failed && step.record.error?.failureKind?.isLast != true
                    && passedOver[step.path.step]?.contains(number) == true
            }
            let isCarriedOut = step.record.status != .notReached && step.record.status != .skipped
            return isCarriedOut && !always.contains { $0.contains(step.path.step) }
        }
    }
}

extension StepRecord {
    /// Whether the step still has something to do.
    var isUnfinished: Bool {
        switch status {
        case .failed, .refused, .unknown, .notReached, .running: true
        case .succeeded, .skipped, .rescued, .planned, .may, .undetermined: false
        }
    }
}

extension FailureRecord {
    fileprivate var failureKind: StepFailure.Kind? { StepFailure.Kind(rawValue: kind) }
}
