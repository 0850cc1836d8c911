package import PlaybookRecord

/// What a plan foretold, held against what the run did.
package struct PredictionCheck {
    private var plan: RunRecord
    private var run: RunRecord

    package init(plan: RunRecord, run: RunRecord) {
        self.plan = plan
        self.run = run
    }

    /// Where the two differ, in words.
    package var problems: [String] {
        let planned = Dictionary(grouping: plan.steps, by: Place.init)
        let carriedOut = Dictionary(grouping: run.steps, by: Place.init)
        let inPlan = plan.steps.flatMap { step in
            problems(of: step, carriedOut[Place(step)] ?? [])
        }
        let added = run.steps.filter { planned[Place($0)] == nil }.map { "\($0.name): not in the plan" }
        return inPlan + added
    }

    private func problems(of planned: StepRecord, _ found: [StepRecord]) -> [String] {
        guard found.count == 1, let step = found.first else {
            return ["\(planned.name): \(found.count) times in the run"]
        }
        let changed = step.effects.contains { $0.outcome == .done && $0.kind != .file }
        var problems = step.changed == changed ? [] : ["\(step.name): changed is \(step.changed)"]
        switch planned.status {
        case .skipped: if step.status != .skipped { problems.append("\(step.name): was to be skipped") }
        case .planned, .may:
            problems += EffectsCheck(planned.effects, step.effects).problems.map { "\(step.name): \($0)" }
            if step.status != .succeeded { problems.append("\(step.name): \(step.status.rawValue)") }
        default: problems.append("\(planned.name): \(planned.status.rawValue) in the plan")
        }
        return problems
    }

    /// The position of a step in a record.
    private struct Place: Hashable {
        var number: Int
        var iteration: Int?
        var item: String?

        init(_ step: StepRecord) {
            number = step.number
            // In a loop over members, the leader comes last, and another one may lead by then.
            iteration = step.item == nil ? step.iteration : nil
            item = step.item
        }
    }
}

/// The effects of one step, in its plan and in its run.
private struct EffectsCheck {
    private let planned: [Foretold: EffectRecord]
    private let found: [Foretold: EffectRecord]

    init(_ planned: [EffectRecord], _ found: [EffectRecord]) {
        self.planned = Dictionary(planned.map { (Foretold($0), $0) }) { first, _ in first }
        self.found = Dictionary(found.map { (Foretold($0), $0) }) { first, _ in first }
    }

    var problems: [String] {
        let missed = planned.filter { found[$0.key] == nil }.map { "\($0.value.id) was foretold: \($0.key)" }
        let surprises = found.filter { planned[$0.key] == nil }.map { "\($0.value.id) was not foretold: \($0.key)" }
        let undone = found.compactMap { place, effect -> String? in
            // What only may come about may stay away as well.
            let isOpen = planned[place].map { $0.certainty != .will } ?? true
            return effect.outcome == .done || isOpen && effect.outcome == .notReached
                ? nil : "\(effect.id) is \(effect.outcome.rawValue)"
        }
        return (missed + surprises + undone).sorted()
    }

    /// What a plan says of an effect, without what moves by itself: sizes, the time in the names of files,
    /// who leads next.
    private struct Foretold: Hashable {
        var id: String
        var kind: EffectKind
        var change: Change
        var before: String?
        var after: String?

        init(_ effect: EffectRecord) {
            id = Self.settled(effect.id)
            kind = effect.kind
            change = effect.change.settled
            // The server chooses the ID of a member that the run adds.
            if case .memberPromote(let member) = change, !member.name.isEmpty {
                change = .memberPromote(MemberReference(id: "", name: member.name))
            }
            before = effect.before.map(Self.settled)
            after = effect.after.map(Self.settled)
            // The follower with the smallest lag sends a snapshot, and taking the run lock can change which one that is.
            if case .file = effect.change {
                after = after?.replacing(#/, from \w+ \([0-9a-f]+\)/#, with: ", from MEMBER")
            }
            // Who is the healthiest voter by then is open.
            if case .leader = effect.change, effect.certainty != .will { after = nil }
        }

        private static func settled(_ text: String) -> String {
            text.replacing(#/[0-9]{8}T[0-9]{6}Z(-[0-9a-f]+)?/#, with: "TIME")
                .replacing(#/[0-9.]+[KMG]?i?B\b/#, with: "SIZE")
        }
    }
}

extension StepRecord {
    /// Its id, or else its title.
    package var name: String { id ?? title }
}
