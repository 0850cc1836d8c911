package import PlaybookLanguage
import PlaybookRecord

/// The snapshot steps before a playbook's first change. A run takes them whatever else is wrong.
///
/// Two things can end a run apart from these steps: a ``Hindrance``, and the failure of a step that only writes a file or
/// sends a message. The walk then still visits the steps that this type includes, and no others.
struct LeadingSnapshots: Sendable {
    /// The numbers of the snapshots, of the checks and reads before them, and of the groups around those.
    private var numbers: Set<Int> = []
    /// The iterations of these steps that come after the first change.
    private var later: Set<StepPath> = []
    /// The highest number of a snapshot that is not skipped; nil if there is none.
    private(set) var last: Int?
    /// Whether one of them is neither skipped nor known to fail.
    private(set) var mayBeTaken = false

    init(_ steps: [PlannedStep]) {
        let end = steps.firstIndex(where: \.endsLeadingSnapshots) ?? steps.endIndex
        guard let final = steps[..<end].lastIndex(where: { $0.role == .snapshot }) else { return }
        for planned in steps[...final].reversed() {
            let number = planned.step.number
            let isCheck = planned.role == .check || planned.role == .group && planned.isGate
            guard planned.role == .snapshot || isCheck || numbers.contains(number) else { continue }
            numbers.insert(number)
            if let group = planned.record.parent { numbers.insert(group) }
        }
        later = Set(steps[end...].lazy.filter { [numbers] in numbers.contains($0.step.number) }.map(\.path))
        let snapshots = steps[...final].filter { $0.role == .snapshot && $0.record.status != .skipped }
        last = snapshots.map(\.step.number).max()
        mayBeTaken = snapshots.contains { $0.writesFile || $0.record.status == .undetermined }
    }

    /// Whether the step is one of the snapshots, or leads to one.
    func includes(_ path: StepPath) -> Bool { numbers.contains(path.step) && !later.contains(path) }
}

/// What a step means for the snapshots after it.
enum StepRole: Sendable {
    case snapshot
    /// It writes another file, or sends a message.
    case output
    /// It checks, reads or waits, so the later steps depend on its success.
    case check
    /// It can change the cluster.
    case change
    case group

    /// Whether a later snapshot depends on such a step only if it says so.
    var isIndependent: Bool { self == .snapshot || self == .output }
}

extension Catalog {
    func role(of step: PlaybookStep) -> StepRole {
        guard step.group == nil else { return .group }
        guard let action = action(named: step.action), !action.changesCluster else { return .change }
        if action.presentation.has(.savesSnapshot) { return .snapshot }
        return action.has(.notRehearsed) ? .output : .check
    }

    /// Whether a playbook has a snapshot step. Only its plan shows whether that step comes before the first change.
    ///
    /// - Parameter leftOut: the steps that do not count, by their numbers.
    package func hasSnapshot(_ playbook: Playbook, besides leftOut: [Int: String]) -> Bool {
        playbook.allSteps.contains { role(of: $0) == .snapshot && leftOut[$0.number] == nil }
    }
}

extension PlannedStep {
    /// Whether its failure leaves the later snapshots alone. A `require` that is not met is a failed check.
    var sparesSnapshots: Bool { role.isIndependent && uncertainties != nil }

    fileprivate var endsLeadingSnapshots: Bool {
        if role != .group, changesCluster { return true }
        if endsRun, !sparesSnapshots { return true }
        // A run that only takes snapshots leaves such a step out, but must not pass its requirement or its prompt.
        return isGate && (role == .output || role == .change)
    }

    /// Whether it has a requirement or a prompt that the run must pass.
    fileprivate var isGate: Bool { (step.require != nil || step.question != nil) && record.status != .skipped }
}
