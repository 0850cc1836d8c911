import YAMLSyntax

/// An earlier step, as later ones can use it.
package struct KnownStep {
    var id: String
    var idRange: SourceRange
    /// The outputs of a single run of the step.
    var outputs: ValueType
    /// Whether it is in a loop that has ended, so that its outputs are a list.
    var isList: Bool
    /// Why it may not have succeeded; nil if later steps run only if it has.
    var mayNotSucceed: String?

    /// The possible statuses of a step.
    package static let statuses = [
        "succeeded", "failed", "skipped", "rescued", "refused", "unknown", "not-reached",
    ]

    var type: FieldType { type(mayNotSucceed) }

    /// The type for a step that needs this one, and therefore runs only after it.
    var typeWhenNeeded: FieldType { type(nil) }

    private func type(_ reason: String?) -> FieldType {
        FieldType(
            .record(
                RecordType([
                    "status": FieldType(.string, choices: Self.statuses),
                    "outputs": FieldType(isList ? .list(outputs) : outputs, mayBeMissing: reason),
                ])))
    }
}

/// Checks ids, and which results steps can use from each other.
extension StepsChecker {
    mutating func checkedID(_ node: Node) -> String? {
        guard let id = node["id"], let scalar = id.scalar, !scalar.isEmptyValue, !id.isFaulty,
            !Template.isTemplate(scalar)
        else { return nil }
        guard SnakeName.isValid(scalar.text) else {
            findings.append(.badStepID(scalar.text, at: id.range))
            return nil
        }
        if let first = earlier[scalar.text] {
            findings.append(
                Diagnostic(
                    .duplicateStepID, at: id.range, "the id \"\(scalar.text)\" is used twice",
                    help: "change the id of one of the steps",
                    notes: [.init("first used here", at: first.idRange)]))
            return nil
        }
        return scalar.text
    }

    /// Makes a step's status and outputs available to the steps after it.
    mutating func declare(_ id: String, _ step: KnownStep) {
        if earlier[id] == nil { ids.append(id) }
        earlier[id] = step
        scope.laterSteps.remove(id)
        scope.declare("steps", id, step.type)
    }

    /// Sets why steps may not have succeeded, unless there already is a reason.
    mutating func doubt(_ ids: some Sequence<String>, because reason: String) {
        for id in ids {
            guard var step = earlier[id], step.mayNotSucceed == nil else { continue }
            step.mayNotSucceed = reason
            declare(id, step)
        }
    }

    func whyNotSucceed(_ id: String, _ node: Node, _ needs: [String]) -> String? {
        if node["expect-error"] != nil { return "the step \"\(id)\" is expected to fail" }
        return doubt(about: "the step \"\(id)\"", node, needs)
    }

    func doubt(about what: String, _ node: Node, _ needs: [String]) -> String? {
        if node["when"] != nil { return "\(what) has a condition" }
        if node["on-failure"]?.scalar?.text == PlaybookStep.OnFailure.continue.rawValue {
            return "the run continues if \(what) fails"
        }
        return needs.lazy.compactMap { earlier[$0]?.mayNotSucceed }.first
    }

    mutating func replaceType(of id: String, _ type: (KnownStep) -> FieldType) {
        guard let step = earlier[id], step.mayNotSucceed != nil else { return }
        scope.declare("steps", id, type(step))
    }

    /// The ids in `needs:` that belong to earlier steps; others are reported.
    mutating func checkedNeeds(_ node: Node) -> [String] {
        let ids = node["needs"]?.items?.filter { !$0.isFaulty } ?? []
        return ids.compactMap { item in
            guard let id = item.scalar, !id.isEmptyValue, !Template.isTemplate(id) else { return nil }
            if earlier[id.text] != nil { return id.text }
            guard findings.count < Diagnostic.soughtAtMost else { return nil }
            findings.append(
                scope.laterSteps.contains(id.text)
                    ? .laterStep(id.text, at: item.range)
                    : .unknownStep(id.text, at: item.range, among: earlier.keys.sorted()))
            return nil
        }
    }
}

/// The sections of a group, and which results they can use from each other.
extension StepsChecker {
    mutating func checkParts(of node: Node, _ number: Int) -> StepGroup {
        let existing = scope.existing
        scope = scope.assuming(node["when"])
        defer { scope.existing = existing }
        let start = ids.count
        let isTimed = self.isTimed
        self.isTimed = isTimed || node["timeout"] != nil
        var group =
            node.calledPlaybook.map { checkCall(of: $0, node, number) }
            ?? StepGroup(steps: node["block"].map { checkList($0, named: "this block") } ?? [])
        self.isTimed = isTimed
        let inBlock = ids[start...]
        let known = inBlock.compactMap { earlier[$0] }
        doubt(inBlock, because: "the block may have failed before it")
        let startOfRescue = ids.count
        if let rescue = node["rescue"] {
            let (list, continues) = checkedRescue(rescue)
            group.rescue = list.map { checkList($0, named: "this rescue") } ?? []
            group.rescueContinues = continues
        }
        doubt(ids[startOfRescue...], because: "a rescue runs only if its block fails")
        self.isTimed = false
        if let always = node["always"] { group.always = checkList(always, named: "this list") }
        self.isTimed = isTimed
        // After the group, its steps have succeeded, because otherwise the run would have ended, unless a setting lets
        // it continue.
        for step in known { declare(step.id, step) }
        if let reason = doubt(about: "the group", node, []) {
            doubt(ids[start...], because: reason)
        } else if group.rescueContinues {
            doubt(inBlock, because: "the run continues after the rescue of its block succeeds")
        }
        return group
    }

    /// The steps in `rescue:`, and whether the run continues after them.
    private mutating func checkedRescue(_ node: Node) -> (steps: Node?, continues: Bool) {
        guard node.entries != nil else { return (node, false) }
        let fields = readFields(node, as: RescueFields.self)
        return (node["steps"], fields?.then.value == .continue)
    }
}

/// The state of a loop while its steps are checked.
struct OpenLoop {
    var loop: StepLoop
    /// The names outside the loop.
    var outside: Scope
    /// How many ids were known before the loop.
    var start: Int
}

/// Checks the steps in a `for-each`, and which results are available inside and after it.
extension StepsChecker {
    /// Declares `item` or `member`, if the step has a loop.
    mutating func enterLoop(_ node: Node) -> OpenLoop? {
        guard let forEach = node["for-each"], !forEach.isEmptyValue, !forEach.isFaulty else { return nil }
        report { _ = LoopItems.read(forEach, by: $0) }
        let isOverMembers = forEach.entries != nil || forEach.scalar?.text == "members"
        let item: ValueType? = isOverMembers ? nil : LoopItems.itemType(forEach, in: scope) ?? .anything
        let open = OpenLoop(loop: StepLoop(node: forEach, item: item), outside: scope, start: ids.count)
        if isOverMembers { scope = scope.withMember() } else { scope.declareItem(of: forEach) }
        return open
    }

    /// Removes `item` or `member` again, and turns the outputs of the steps inside into lists.
    mutating func leave(_ open: OpenLoop) -> StepLoop {
        var loop = open.loop
        scope.restoreItem(from: open.outside)
        scope.restore("member", from: open.outside)
        for id in ids[open.start...] {
            guard var step = earlier[id] else { continue }
            loop.inner[id] = step.type
            if step.isList { step.outputs = .list(step.outputs) }
            step.isList = true
            declare(id, step)
            loop.outer[id] = step.type
        }
        return loop
    }
}

extension Diagnostic {
    fileprivate static func badStepID(_ id: String, at range: SourceRange) -> Diagnostic {
        let suggestion = SnakeName.suggestion(for: id)
        return Diagnostic(
            .badStepID, at: range.firstLine, "\"\(id)\" is not a valid step id",
            help: "ids are \(SnakeName.rule)" + (suggestion.map { ": \($0)" } ?? ""),
            replacement: suggestion)
    }

    fileprivate static func laterStep(_ id: String, at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .laterStep, at: range, "the step \"\(id)\" runs after this one",
            help: "a step can only need earlier steps")
    }

    fileprivate static func unknownStep(_ id: String, at range: SourceRange, among ids: [String]) -> Diagnostic {
        let near = NearMiss.of(id, among: ids)
        return Diagnostic(
            .unknownStep, at: range, "no step has the id \"\(id)\"", help: near.map { "did you mean \"\($0)\"?" },
            replacement: near, choices: ids.isEmpty ? nil : .init("earlier steps", ids))
    }
}
