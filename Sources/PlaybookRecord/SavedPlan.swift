import PlaybookLanguage

/// A plan in a file, so that exactly the reviewed changes are made. It contains no secret.
package struct SavedPlan: Sendable {
    /// The version of the format; this field distinguishes the file from a playbook.
    package var savedPlan = Self.version
    /// When the plan expires.
    package var expires: Timestamp
    package var inputs: GivenInputs
    /// The digest of the inputs; nil in plans of earlier releases.
    package var inputsDigest: String?
    /// The plan as it was shown, with the digests of the values that it writes.
    package var plan: RunRecord
    /// Whether the plan has these digests. Plans of earlier releases have only the sizes of values.
    package let hasDigests: Bool

    /// The playbook and the files that it includes; empty in version 1, and if they have anything that plans hide.
    package var files: [File] = []

    /// Version 2 plans each step on the result of the earlier ones. It adds the playbook, the digests of the effects'
    /// facts, and the revisions at which the keys were reviewed.
    package static let version = 2

    /// A file of the playbook.
    package struct File: Sendable, Codable {
        package var name: String
        @Exact package var base64: String

        package init(name: String, base64: String) {
            self.name = name
            self.base64 = base64
        }
    }

    package init(expires: Timestamp, inputs: GivenInputs, inputsDigest: String? = nil, plan: RunRecord) {
        self.expires = expires
        self.inputs = inputs
        self.inputsDigest = inputsDigest
        self.plan = plan
        hasDigests = true
    }
}

extension SavedPlan: Codable {
    private enum Key: String, CodingKey {
        case savedPlan, expires, inputs, inputsDigest, plan, valueDigests, reviewedRevisions, factDigests, files
    }

    /// The digests are a list of their own, in the order of the effects, with an empty text for an effect without a
    /// known value. Reports do not have them: the digest of a short value would show it.
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Key.self)
        try object.encode(savedPlan, forKey: .savedPlan)
        try object.encode(expires, forKey: .expires)
        try object.encode(inputs, forKey: .inputs)
        try object.encode(Exact(wrappedValue: inputsDigest), forKey: .inputsDigest)
        try object.encode(plan, forKey: .plan)
        guard hasDigests else { return }
        let digests = plan.steps.flatMap(\.effects).map { $0.value?.text ?? "" }
        try object.encode(Exact(wrappedValue: digests), forKey: .valueDigests)
        // In the same order, with 0 for an effect that loses no value. Unlike a digest, a revision reveals nothing.
        guard savedPlan > 1 else { return }
        try object.encode(plan.steps.flatMap(\.effects).map { $0.reviewedRevision ?? 0 }, forKey: .reviewedRevisions)
        let facts = plan.steps.flatMap(\.effects).map { $0.facts?.text ?? "" }
        try object.encode(Exact(wrappedValue: facts), forKey: .factDigests)
        try object.encode(files, forKey: .files)
    }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        savedPlan = try object.decode(Int.self, forKey: .savedPlan)
        expires = try object.decode(Timestamp.self, forKey: .expires)
        inputs = try object.decode(GivenInputs.self, forKey: .inputs)
        inputsDigest = try object.decodeIfPresent(String.self, forKey: .inputsDigest)
        plan = try object.decode(RunRecord.self, forKey: .plan)
        let digests = try object.decodeIfPresent([String].self, forKey: .valueDigests)
        hasDigests = digests != nil
        var rest = (digests ?? [])[...]
        var revisions = (savedPlan > 1 ? try object.decode([Int64].self, forKey: .reviewedRevisions) : [])[...]
        var facts = (savedPlan > 1 ? try object.decode([String].self, forKey: .factDigests) : [])[...]
        files = try object.decodeIfPresent([File].self, forKey: .files) ?? []
        for step in plan.steps.indices {
            for effect in plan.steps[step].effects.indices {
                plan.steps[step].effects[effect].facts = facts.popFirst().map { text in ValueDigest { text } }
                plan.steps[step].effects[effect].reviewedRevision = revisions.popFirst().flatMap { $0 > 0 ? $0 : nil }
                guard let digest = rest.popFirst(), !digest.isEmpty else { continue }
                // Release 0.1.0 wrote these for a large import from a folder or a bucket, whatever its keys were.
                if plan.steps[step].effects[effect].id == "import",
                    digest == "unreadable" || digest.hasPrefix("e3b0c44298fc1c14")
                {
                    continue
                }
                plan.steps[step].effects[effect].value = ValueDigest { digest }
            }
        }
    }
}

/// The inputs of a playbook, as strings that can be read again, and the selection of its steps.
package struct GivenInputs: Sendable, Hashable, Codable {
    /// `--only` and `--skip`.
    @Exact package var only: [String] = []
    @Exact package var skip: [String] = []
    /// `--set`, in the given order.
    package var settings: [Setting] = []
    /// The file of `--inputs`.
    package var file: File?
    /// The environment variables that set inputs.
    package var environment: [String: String] = [:]
    /// The URLs of webhooks among them, which a journal must not have.
    package var webhooks: [String] = []

    private enum CodingKeys: String, CodingKey { case only, skip, settings, file, environment }

    package init() {}

    /// All of them as text, always in the same order.
    package var canonicalText: String {
        let texts: [[String]] = [
            only, skip, settings.flatMap { [$0.name, $0.text] }, file.map { [$0.name, $0.text] } ?? [],
            environment.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] },
        ]
        return JSONValue.array(texts.map { .array($0.map(JSONValue.string)) }).line
    }

    package struct Setting: Sendable, Hashable, Codable {
        @Exact package var name: String
        package var text: String

        package init(name: String, text: String) {
            self.name = name
            self.text = text
        }
    }

    package struct File: Sendable, Hashable, Codable {
        package var name: String
        package var text: String

        package init(name: String, text: String) {
            self.name = name
            self.text = text
        }
    }
}

extension SavedPlan {
    /// A difference between a new plan and the saved one.
    package enum Difference: Sendable {
        case cluster(was: String?, is: String?)
        case memberJoined(MemberRecord)
        case memberGone(MemberRecord)
        /// A learner has become a voter, or the reverse.
        case memberRole(MemberRecord)
        case effectNew(StepRecord, EffectRecord)
        case effectGone(StepRecord, EffectRecord)
        /// The same change, but with another state before or after it.
        case effectDiffers(StepRecord, was: EffectRecord, is: EffectRecord)
    }

    /// How `current`, a new plan for the same playbook and inputs, differs.
    ///
    /// Figures that change by themselves do not count: sizes, estimates, the revision of a compaction, the next leader,
    /// and time stamps in file names.
    package func differences(from current: RunRecord) -> [Difference] {
        clusterDifferences(from: current.cluster) + effectDifferences(from: current.steps)
    }

    private func clusterDifferences(from current: ClusterRecord?) -> [Difference] {
        guard let saved = plan.cluster, let current, saved.id == current.id else {
            return [.cluster(was: plan.cluster?.id, is: current?.id)]
        }
        let before = Dictionary(saved.members.map { ($0.id, $0) }) { first, _ in first }
        let now = Dictionary(current.members.map { ($0.id, $0) }) { first, _ in first }
        return current.members.filter { before[$0.id] == nil }.map { .memberJoined($0) }
            + saved.members.filter { now[$0.id] == nil }.map { .memberGone($0) }
            + current.members.filter { before[$0.id].map(\.isLearner) == !$0.isLearner }.map { .memberRole($0) }
    }

    private func effectDifferences(from current: [StepRecord]) -> [Difference] {
        let before = Self.effects(of: plan.steps)
        let now = Self.effects(of: current)
        let byPlace = Dictionary(before.map { ($0.place, $0) }) { first, _ in first }
        let places = Set(now.map(\.place))
        let found: [Difference] = now.compactMap { one in
            guard let old = byPlace[one.place] else { return .effectNew(one.step, one.effect) }
            if one.effect.change.facts.settled == nil, !one.effect.hasFacts(of: old.effect) {
                return .effectDiffers(one.step, was: old.effect, is: one.effect)
            }
            guard let was = old.effect.value, let now = one.effect.value, was.text != now.text else { return nil }
            var other = one.effect
            other.after = (other.after.map { "\($0), " } ?? "") + "not the reviewed value"
            return .effectDiffers(one.step, was: old.effect, is: other)
        }
        return found + before.filter { !places.contains($0.place) }.map { .effectGone($0.step, $0.effect) }
    }

    private struct PlacedEffect {
        var step: StepRecord
        var effect: EffectRecord
        var place: Place
    }

    /// The position of an effect in a plan, for comparing two plans.
    private struct Place: Hashable {
        var step: Int
        var iteration: Int?
        var item: String?
        var change: Change
        /// How many equal changes are before it.
        var earlier: Int
    }

    private static func effects(of steps: [StepRecord]) -> [PlacedEffect] {
        var seen: [Place: Int] = [:]
        return steps.flatMap { step in
            step.foreseeableEffects.map { effect in
                var place = Place(
                    step: step.number, iteration: step.iteration, item: step.item, change: effect.change.settled,
                    earlier: 0)
                let earlier = seen[place, default: 0]
                seen[place] = earlier + 1
                place.earlier = earlier
                return PlacedEffect(step: step, effect: effect, place: place)
            }
        }
    }
}

extension StepRecord {
    /// The effects that a plan can predict. A defragmentation or a restart transfers the leadership only if the member is
    /// the leader at that time.
    var foreseeableEffects: [EffectRecord] {
        let occupies = effects.contains { $0.change.occupied != nil }
        return effects.filter { !occupies || !$0.change.isOfLeadership }
    }
}

extension Change {
    /// Whether it transfers leadership.
    package var isOfLeadership: Bool { if case .leader = self { true } else { false } }

    /// The change without values that differ between observations.
    package var settled: Change { facts.settled ?? self }
}

extension EffectRecord {
    /// Whether it finds and leaves the same state as an effect of a saved plan. Version 1 has only the words for that.
    fileprivate func hasFacts(of saved: EffectRecord) -> Bool {
        saved.facts.map { $0.text == facts?.text } ?? (before == saved.before && after == saved.after)
    }
}
