import ClusterObservation
import EtcdClient
import PlaybookRecord

/// The cluster as the earlier steps of a plan leave it. It has only their changes. Everything else is read from its base:
/// the live cluster, a recorded state or a snapshot.
struct ClusterModel: Sendable {
    /// False for a saved plan of version 1, which was made with the keys, leases and members as they were before the run.
    /// Only the same kind of plan can be compared with it.
    let isComplete: Bool
    private(set) var keys = KeyOverlay()
    /// The times to live of the leases that were granted, in seconds; 0 for one that was revoked.
    private(set) var leases: [Int64: Int64] = [:]
    /// The leases that exist with an unknown time to live, unless ``leases`` has them.
    private(set) var copiedLeases: Set<Int64> = []
    private(set) var access: [AuthChange] = []
    /// The revision to which an earlier step compacts; nil if none does.
    private(set) var compactedTo: Int64?
    /// How many revisions the earlier steps create at least.
    private(set) var revisions: Int64 = 0
    /// The id of the lease or member that the latest step creates; nil if it leaves no id to the server.
    private(set) var newID: Int64?
    /// The changes of members, their sizes, the leader and alarms; an addition has the member's name.
    private var ofMembers: [(effect: Effect, name: String?)] = []
    private var newLeases = 0
    private var newMembers = 0
    /// The ranges in which a step changes more keys than are kept, with the parts that are known nevertheless.
    private var gaps: [(range: KeyRange, known: [KeyRange], step: String)] = []

    init(isComplete: Bool) { self.isComplete = isComplete }

    /// Whether an output or an argument can have the placeholder for an id.
    var hasNewIDs: Bool { newLeases + newMembers > 0 }

    var hasDefragmented: Bool { ofMembers.contains { if case .defragment = $0.effect.change { true } else { false } } }

    /// Applies one step.
    ///
    /// - Parameter isKnown: whether a value that the step writes will be the same in the run.
    /// - Returns: whether the model now has what the step does to keys, leases, users and roles.
    mutating func apply(
        _ effects: [Effect], _ edits: ModelEdits, of step: String, isKnown: ([UInt8]) -> Bool
    ) -> Bool {
        newID = nil
        for case .access(let change) in edits.all { access.append(change) }
        for case .revision(let target) in effects.map(\.change) { compactedTo = max(compactedTo ?? 0, target) }
        guard isComplete else { return false }
        for effect in effects where effect.change.isOfMembers {
            ofMembers.append((effect, edits.memberName))
            guard case .memberAdd = effect.change else { continue }
            newMembers += 1
            newID = Placeholder.id(newMembers)
        }
        for edit in edits.all { apply(edit, isKnown) }
        let ranges = effects.compactMap(\.change.keyRange)
        if !ranges.isEmpty { revisions += 1 }
        if case .ranges(let known) = edits.extent { gaps += ranges.map { ($0, known, step) } }
        return edits.isKept || effects.allSatisfy { $0.change.isOfMembers || $0.change.isCompaction }
    }

    private mutating func apply(_ edit: ModelEdits.Edit, _ isKnown: ([UInt8]) -> Bool) {
        switch edit {
        case .put(var pair, let found):
            if !isKnown(pair.value) { pair.value = Placeholder.value }
            keys.put(pair, replacing: found)
        case .delete(let range): keys.delete(range)
        case .grant(let id?, let seconds): leases[id] = seconds
        case .grant(nil, let seconds):
            newLeases += 1
            newID = Placeholder.id(newLeases)
            leases[Placeholder.id(newLeases)] = seconds
        case .copy(let id):
            copiedLeases.insert(id)
            if leases[id] == 0 { leases[id] = nil }
        case .revoke(let id): leases[id] = 0
        case .access, .member: break
        }
    }

    /// The members and alarms after the earlier steps.
    func view(over base: ClusterView) -> ClusterView {
        guard !ofMembers.isEmpty else { return base }
        var simulation = PlanSimulation(base)
        for (effect, name) in ofMembers { _ = simulation.apply(effect, naming: name) }
        return simulation.view
    }

    /// Some users and roles of the base, after the earlier steps.
    func rules(over base: AccessRules) -> AccessRules { base.applying(access) }

    /// The step that has changed keys of this range without the model knowing which; nil if there is none.
    func gap(in range: KeyRange) -> String? {
        gaps.first { $0.range.overlaps(range) && !$0.known.contains { $0.covers(range) } }?.step
    }
}

extension Change {
    fileprivate var isOfMembers: Bool {
        switch self {
        case .memberAdd, .memberStart, .memberPromote, .memberRemove, .memberUpdate, .leader, .alarm, .defragment,
            .restart, .rebuild:
            true
        case .key, .keys, .keysWritten, .v2Data, .revision, .lease, .auth, .downgrade, .file: false
        }
    }

    fileprivate var isCompaction: Bool { if case .revision = self { true } else { false } }
}

extension Subject {
    /// Its keys; nil for other subjects.
    var keyRange: KeyRange? {
        guard case .keys(let start, let end) = self else { return nil }
        return KeyRange(key: start.isEmpty ? [0] : start, rangeEnd: end)
    }

    /// Whether the model has it exactly. Of the rest, it has estimates or nothing.
    var isInModel: Bool {
        switch self {
        case .keys, .leases, .lease, .auth, .memberList: true
        default: false
        }
    }
}
