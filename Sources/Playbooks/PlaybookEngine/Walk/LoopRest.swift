import ClusterObservation
import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// The remaining items of a loop.
enum LoopRest: Sendable {
    /// The elements of a list, the next one first.
    case items(ArraySlice<LoopIteration>)
    /// The members that were chosen when the loop started. A run determines before each iteration which one is next.
    case members(MemberLoop, [MemberView])

    init(_ values: [Value], of step: PlaybookStep, _ configuration: RunConfiguration) {
        let labels = ItemLabel.labels(of: values, in: step, configuration)
        self = .items(values.indices.map { LoopIteration(label: labels[$0], value: values[$0], index: $0) }[...])
    }

    var isEmpty: Bool {
        switch self {
        case .items(let iterations): iterations.isEmpty
        case .members(_, let members): members.isEmpty
        }
    }

    /// The labels of the iterations.
    var labels: [ItemLabel] {
        switch self {
        case .items(let iterations): iterations.map(\.label)
        case .members(_, let members): members.map { ItemLabel("\($0.reference)") }
        }
    }
}

/// One iteration of a loop.
struct LoopIteration: Sendable {
    /// The label of the iteration.
    var label: ItemLabel
    /// The value of `item` or `member`.
    var value: Value
    /// The position of an item in its list.
    var index = 0
    /// The state of the cluster before the iteration; nil if the loop iterates over a list.
    var view: ClusterView?
}

/// The results of the steps in a loop, one per iteration.
struct LoopResults: Sendable {
    private(set) var outputs: [String: [Value]] = [:]
    /// The combined status of each step: succeeded if it never failed and was not skipped every time.
    private(set) var statuses: [String: StepRecord.Status] = [:]

    mutating func add(_ id: String, output: Value, status: StepRecord.Status) {
        outputs[id, default: []].append(output)
        guard let before = statuses[id] else {
            statuses[id] = status
            return
        }
        statuses[id] = Self.rank(before) >= Self.rank(status) ? before : status
    }

    private static func rank(_ status: StepRecord.Status) -> Int {
        switch status {
        case .unknown: 6
        case .refused: 5
        case .failed: 4
        case .notReached, .running: 3
        case .rescued: 2
        case .succeeded, .planned, .may, .undetermined: 1
        case .skipped: 0
        }
    }
}

extension MemberLoop {
    /// The members to iterate over, in the order for the current state of the cluster.
    func members(in view: ClusterView, _ scope: Scope) throws(StepFailure) -> [MemberView] {
        var chosen: [MemberView] = []
        for member in try named(in: view) where try holds(for: member, view, scope) { chosen.append(member) }
        return chosen.sorted { rank($0, view) < rank($1, view) }
    }

    /// Whether the expression uses quotas, which cost one call per member.
    var mentionsQuota: Bool { `where`?.mentionsQuota == true }

    /// What the choice of members depends on.
    var reads: [Subject] {
        [.members] + (order == .name ? [] : [.leader]) + (`where` == nil ? [] : [.storage, .leader])
    }

    func named(in view: ClusterView) throws(StepFailure) -> [MemberView] {
        guard case .some(let selectors) = members else { return view.members }
        var found: [MemberView] = []
        for selector in selectors {
            let member = try view.require(selector)
            if !found.contains(where: { $0.id == member.id }) { found.append(member) }
        }
        return found
    }

    private func holds(for member: MemberView, _ view: ClusterView, _ scope: Scope) throws(StepFailure) -> Bool {
        guard let condition = `where` else { return true }
        switch condition.evaluate(in: scope.seeing(member, in: view)) {
        case .value(.bool(let holds)): return holds
        // A member that does not respond has no such value, and is not chosen.
        case .missing: return false
        case .failed(let finding): throw StepFailure(.failed, finding.message, help: finding.help)
        case .value, .unknown: throw StepFailure(.failed, "\"\(condition.condition.source)\" has no value")
        }
    }

    // Members of equal rank keep the order of the member list.
    private func rank(_ member: MemberView, _ view: ClusterView) -> (Int, String, Int) {
        let position = view.members.firstIndex { $0.id == member.id } ?? 0
        let isLeader = view.leader?.id == member.id
        switch order {
        case .leaderLast: return (isLeader ? 1 : 0, "", position)
        case .leaderFirst: return (isLeader ? 0 : 1, "", position)
        case .name: return (0, member.name, position)
        }
    }
}
