import PlaybookRecord

/// Totals over the steps of a record.
struct RunFigures {
    let record: RunRecord

    /// Steps that failed and were not rescued.
    var failures: [StepRecord] { StepTree(record).steps.filter(\.hasFailed).map(\.step) }

    /// The bytes reclaimed in all members; nil if no step reclaims any.
    var reclaimed: Int64? {
        let values = MemberFigures.all(record).compactMap(\.reclaimed)
        return values.isEmpty ? nil : values.reduce(0, &+)
    }

    /// The member that was or will be unavailable for the longest time, and for how many seconds; nil if none is.
    var longestDowntime: (member: String, seconds: Double)? {
        MemberFigures.all(record).compactMap { member in member.blocked.map { (member.label, $0) } }
            .max { $0.1 < $1.1 }
    }

    /// The sizes of the saved snapshots, in order, in bytes.
    var snapshots: [Int64] {
        record.steps.filter { $0.presentation.has(.savesSnapshot) && $0.status == .succeeded }
            .compactMap { $0.output("bytes")?.bytes }
    }
}

/// The database of one member before and after the run.
struct MemberFigures {
    var id: String
    var name: String
    var role: String
    var isHealthy: Bool
    var problem: String?
    /// The size of its database when the plan was made, in bytes; nil if it did not respond.
    var before: Int64?
    /// How much of `before` was in use.
    var inUse: Int64?
    /// The quota of its database; not positive if there is none, nil if unknown.
    var quota: Int64?
    /// The size after a defragmentation: measured in a run, predicted in a plan; nil if it was not defragmented.
    var after: Int64?
    /// How many bytes a defragmentation reclaimed, or will reclaim.
    var reclaimed: Int64?
    /// How long the member was or will be unavailable, in seconds.
    var blocked: Double?

    var label: String { name.isEmpty ? id : name }

    /// The members in the order of their names.
    static func all(_ record: RunRecord) -> [MemberFigures] {
        guard let cluster = record.cluster else { return [] }
        let rewritten = Self.rewritten(record.steps)
        let planned = record.kind == .plan ? occupied(record.steps) : [:]
        return cluster.members.byName.map { member in
            var figures = MemberFigures(member, member.role)
            for row in rewritten[member.id] ?? [] { figures.take(row) }
            if let estimate = planned[member.id] { figures.take(estimate) }
            return figures
        }
    }

    private init(_ member: MemberRecord, _ role: MemberRecord.Role) {
        id = member.id
        name = member.name
        self.role = role.rawValue
        isHealthy = member.isHealthy
        problem = member.problem
        before = member.dbSize
        inUse = member.dbSizeInUse
        quota = member.dbQuota
    }

    private mutating func take(_ row: [String: RecordedValue]) {
        after = row["after"]?.bytes ?? after
        reclaimed = (reclaimed ?? 0) &+ (row["reclaimed"]?.bytes ?? 0)
        blocked = (blocked ?? 0) + (row["blocked"]?.seconds ?? 0)
    }

    /// The rows about members in the outputs of defragmentations, by member id.
    private static func rewritten(_ steps: [StepRecord]) -> [String: [[String: RecordedValue]]] {
        var rows: [String: [[String: RecordedValue]]] = [:]
        for output in steps.flatMap(\.outputs) where output.name == "members" {
            for row in output.value.records where row["reclaimed"] != nil {
                guard case .text(let id)? = row["id"] else { continue }
                rows[id, default: []].append(row)
            }
        }
        return rows
    }

    // A second defragmentation reclaims nothing more.
    private mutating func take(_ estimate: Estimate) {
        blocked = estimate.seconds
        reclaimed = estimate.reclaimed
        guard let before, let reclaimed else {
            after = inUse
            return
        }
        after = max(before &- reclaimed, 0)
    }

    private struct Estimate {
        var seconds: Double?
        var reclaimed: Int64?
    }

    /// The predictions of a plan for the members that it defragments, by id.
    private static func occupied(_ steps: [StepRecord]) -> [String: Estimate] {
        var estimates: [String: Estimate] = [:]
        for effect in steps.flatMap(\.effects) {
            guard case .defragment(let member, let seconds, let reclaimed) = effect.change else { continue }
            let known = estimates[member.id]
            estimates[member.id] = Estimate(
                seconds: seconds.map { $0 + (known?.seconds ?? 0) } ?? known?.seconds,
                reclaimed: known?.reclaimed ?? reclaimed)
        }
        return estimates
    }
}

extension RecordedValue {
    /// All records in the value, including those in nested lists.
    var records: [[String: RecordedValue]] {
        switch self {
        case .record(let fields): [fields]
        case .list(let items): items.flatMap(\.records)
        default: []
        }
    }

    /// The value as a size; a record from JSON has plain numbers.
    var bytes: Int64? {
        switch self {
        case .size(let bytes), .integer(let bytes): bytes
        default: nil
        }
    }

    /// The value as a duration.
    var seconds: Double? {
        switch self {
        case .duration(let seconds), .number(let seconds): seconds
        case .integer(let seconds): Double(seconds)
        default: nil
        }
    }
}
