import EtcdClient
package import PlaybookRecord

/// Which disruptive or irreversible changes a run may make: only those that the operator has approved.
package struct ApprovedEffects: Sendable {
    private var changes: [Int: Set<Change>] = [:]
    /// The digests of the values that may be written, by step and change.
    private var values: [Int: [Change: Set<String>]] = [:]
    /// Steps whose effects the plan could not predict.
    private var open: Set<Int> = []
    /// The members when the plan was made, by their ids; nil unless it adds one.
    private var oldMembers: Set<String>?
    /// The keys that may be overwritten or deleted, as they were reviewed.
    private(set) var keys = ReviewedKeys()
    /// Effects of this kind and above need approval.
    private let limit: EffectKind
    private let refusal: StepFailure

    /// Allows only what is in a saved plan.
    package init(_ plan: RunRecord) {
        for step in plan.steps {
            changes[step.number, default: []].formUnion(step.effects.map(\.change.settled))
            for effect in step.effects {
                guard let value = effect.value else { continue }
                values[step.number, default: [:]][effect.change.settled, default: []].insert(value.text)
            }
            if step.status == .undetermined || step.effects.contains(where: \.deletesKeysOfNewID) {
                open.insert(step.number)
            }
        }
        for case .memberAdd in changes.values.joined() { oldMembers = Set(plan.cluster?.members.map(\.id) ?? []) }
        keys = ReviewedKeys(plan)
        limit = .blocking
        refusal = .notInSavedPlan
    }

    private init(_ limit: EffectKind, _ refusal: StepFailure) {
        self.limit = limit
        self.refusal = refusal
    }

    /// Allows nothing irreversible. The plan had no such effect, so the operator was not asked to confirm any.
    ///
    /// - Parameter name: the playbook's name, for the hint how to confirm it.
    package static func allThatCanBeUndone(_ name: String) -> ApprovedEffects {
        ApprovedEffects(.destructive, .notConfirmed(name))
    }

    /// Whether a saved plan has this effect; nil if there is no saved plan, or if it could not predict the step.
    func includes(_ effect: Effect, step: Int) -> Bool? {
        open.contains(step) ? nil : changes[step]?.contains(effect.change.settled)
    }

    /// Why the effect is not allowed; nil if it is.
    func refusal(of effect: Effect, kind: EffectKind, step: Int) -> StepFailure? {
        if let value = effect.value, let reviewed = values[step]?[effect.change.settled], !reviewed.contains(value.text)
        {
            return .otherValue
        }
        let isFree = kind < limit || open.contains(step) || isOfAddedMember(effect, step: step)
        return isFree || changes[step]?.contains(effect.change.settled) == true ? nil : refusal
    }

    /// Whether the change concerns a member that the plan adds, and whose id it could not know.
    private func isOfAddedMember(_ effect: Effect, step: Int) -> Bool {
        guard let member = effect.change.member, oldMembers?.contains(member.id) == false else { return false }
        return changes[step]?.contains { planned in
            switch (planned, effect.change) {
            // Version 1 of saved plans does not list new members at all.
            case (.defragment, .defragment): true
            case (.restart(let new, _, _), .restart), (.memberRemove(let new), .memberRemove): new.isPlanned
            default: false
            }
        } == true
    }
}

extension Change {
    /// The member that is made unavailable or removed.
    fileprivate var member: MemberReference? { if case .memberRemove(let member) = self { member } else { occupied } }
}

extension EffectRecord {
    /// Whether it deletes keys whose names contain an id that the run gets from the server.
    fileprivate var deletesKeysOfNewID: Bool {
        kind == .destructive && change.keyRange?.key.firstRange(of: StandIn.mark.utf8) != nil
    }
}

extension StepFailure {
    fileprivate static let notInSavedPlan = StepFailure(
        .refused, "this change is not in the saved plan: the cluster has changed since the plan was made",
        help: "make a new plan, review the differences, and start a new run", next: .newRun)

    fileprivate static let otherValue = StepFailure(
        .refused,
        """
        this value differs from the value in the saved plan: a file or the cluster has changed since the plan was \
        made
        """,
        help: "make a new plan, review the differences, and start a new run", next: .newRun)

    fileprivate static func notConfirmed(_ name: String) -> StepFailure {
        StepFailure(
            .refused, "this change is irreversible, was not in the plan, and has not been confirmed",
            help: "review the plan again, then confirm it with --confirm \(name)", next: .confirm)
    }
}
