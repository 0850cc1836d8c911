import PlaybookRecord

/// The effects that are listed for people; an import can have a million.
///
/// A list that is complete keeps its order. One that is cut begins with the grants of root or of all keys, the
/// irreversible effects and the other deletions, so that additions never hide them.
struct ShownEffects {
    /// The positions of the listed effects, in the order in which they are listed.
    let indices: [Int]
    /// What is left out, as in "and 201 more (1 deletion, 200 additions)"; nil if nothing is.
    let rest: String?

    /// - Parameter most: how many effects of each outcome are listed.
    init(_ effects: [EffectRecord], most: Int = ShownEffects.mostOfStep) {
        let all = Array(effects.indices)
        guard effects.count > most else {
            indices = all
            rest = nil
            return
        }
        let byKind = Dictionary(grouping: all) { Kind(effects[$0]) }
        var seen: [EffectRecord.Outcome: Int] = [:]
        var listed: [Int] = []
        var omitted: [Kind: Int] = [:]
        for kind in Kind.allCases {
            for index in byKind[kind] ?? [] {
                seen[effects[index].outcome, default: 0] += 1
                if seen[effects[index].outcome, default: 0] <= most {
                    listed.append(index)
                } else {
                    omitted[kind, default: 0] += 1
                }
            }
        }
        let counts = Kind.allCases.compactMap { kind in omitted[kind].map { HumanValue.count($0, kind.rawValue) } }
        indices = omitted.isEmpty ? all : listed
        rest = omitted.isEmpty ? nil : "and \(effects.count - listed.count) more (\(counts.joined(separator: ", ")))"
    }

    /// The same with the place where a report that has no verbose form sends its reader.
    var restInJSON: String? { rest.map { $0 + "; the JSON report has all of them" } }

    static let mostOfStep = 50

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
