import PlaybookRecord

/// The effects that are listed for people; an import can have a million.
///
/// A list that is complete keeps its order. One that is cut begins with the grants of root or of all keys, the
/// irreversible effects and the other deletions, so that additions never hide them. Each kind keeps some lines, so none
/// hides another one entirely. Within a kind, a line that stands for many gives way to one that is an exception.
struct ShownEffects {
    /// The positions of the listed effects, in the order in which they are listed.
    let indices: [Int]
    /// What is left out, as in "and 201 more (1 deletion, 200 additions)"; nil if nothing is.
    let rest: String?

    init(_ effects: [EffectRecord], most: Int = ShownEffects.mostOfStep) {
        self.init(lines: effects.map { EffectLine(record: $0, step: 0) }, most: most)
    }

    /// - Parameter most: how many lines of each outcome are listed.
    init(lines: [EffectLine], most: Int) {
        let all = Array(lines.indices)
        let kinds = lines.count > most ? lines.map { Kind($0.record) } : []
        let byKind = Dictionary(grouping: kinds.indices) { kinds[$0] }
        let ordered = Kind.allCases.flatMap {
            (byKind[$0] ?? []).sorted { (lines[$0].count, $0) < (lines[$1].count, $1) }
        }
        var listed: Set<Int> = []
        for candidates in Dictionary(grouping: ordered, by: { lines[$0].record.outcome }).values {
            // Grants and keys are both additions, and must not push each other out either.
            let groups = Dictionary(grouping: candidates) {
                Group(kind: kinds[$0], isOfAccess: lines[$0].record.isOfAccess)
            }
            let reserved = Set(groups.values.flatMap { $0.prefix(most / Self.mostGroups) })
            listed.formUnion(reserved)
            listed.formUnion(candidates.lazy.filter { !reserved.contains($0) }.prefix(most - reserved.count))
        }
        var omitted: [Kind: Int] = [:]
        for index in ordered where !listed.contains(index) { omitted[kinds[index], default: 0] += lines[index].count }
        let counts = Kind.allCases.compactMap { kind in omitted[kind].map { HumanValue.count($0, kind.rawValue) } }
        indices = omitted.isEmpty ? all : ordered.filter(listed.contains)
        rest = omitted.isEmpty ? nil : "and \(omitted.values.reduce(0, +)) more (\(counts.joined(separator: ", ")))"
    }

    /// The same with the place where a report that has no verbose form sends its reader.
    var restInJSON: String? { rest.map { $0 + "; the JSON report has all of them" } }

    static let mostOfStep = 50

    /// The lines that have a share of a list to themselves.
    private struct Group: Hashable {
        var kind: Kind
        var isOfAccess: Bool
    }

    /// Four kinds can be of users and roles, or of anything else. The other two cannot.
    private static let mostGroups = 10

    /// What a reviewer must see first comes first.
    private enum Kind: String, CaseIterable {
        case fullAccess = "far-reaching grant"
        case irreversible = "irreversible change"
        case deletion
        case downtime
        case change
        case addition

        init(_ effect: EffectRecord) {
            if effect.grantsEverything {
                self = .fullAccess
            } else if effect.kind == .destructive {
                self = .irreversible
            } else if effect.kind == .blocking {
                self = .downtime
            } else if effect.before == nil {
                self = effect.after == nil ? .change : .addition
            } else {
                self = effect.after == nil ? .deletion : .change
            }
        }
    }
}

extension EffectRecord {
    fileprivate var isOfAccess: Bool { if case .auth = change { true } else { false } }
}
