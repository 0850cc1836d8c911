package import ClusterObservation
import ClusterReading
package import PlaybookLanguage
package import PlaybookRecord

/// The names and values that the expressions of a plan or run can use; it grows as steps end.
package struct RunScope: Sendable {
    private var scope: Scope
    // The outputs of the steps that have ended, by id; lists after a loop.
    private var outputs: [String: Value] = [:]
    /// The number of the call whose playbook these names belong to; 0 for the playbook that is run.
    private var call = 0
    /// The scopes of the callers, and of the calls that have ended, by the same numbers.
    private var others: [Int: Scope] = [:]

    /// - Parameters:
    ///   - scope: the playbook's names with their types, including inputs and files.
    ///   - started: when the run started, for `run.stamp` and `run.started`.
    ///   - context: for `run.context`; nil if it is unknown.
    package init(_ scope: Scope, run id: String, started: Timestamp, context: String? = nil) {
        self.scope = scope
        self.scope.knowsOutcomes = true
        if let context { self.scope.set("run.context", .string(context)) }
        self.scope.set("run.id", .string(id))
        self.scope.set("run.stamp", .string(started.stamp))
        self.scope.set("run.started", .string("\(started)"))
    }

    /// The current scope.
    package var current: Scope { scope }

    /// Updates `cluster` with a new observation.
    package mutating func update(_ view: ClusterView) { scope = scope.seeing(view) }

    /// Adds the status and outputs of a step.
    package mutating func record(_ step: PlaybookStep, status: StepRecord.Status, outputs: [String: Value]) {
        guard let id = id(of: step) else { return }
        scope.set("steps.\(id).status", .string(status.word))
        for (name, value) in outputs { scope.set("steps.\(id).outputs.\(name)", value) }
        self.outputs[id] = .record(outputs)
        let isExpectedFailure = status == .succeeded && step.expectedError != nil
        guard status != .succeeded || isExpectedFailure else { return }
        let state = isExpectedFailure ? "failed as expected" : status.inWords
        scope.setMissing("steps.\(id).outputs", because: "step \"\(id)\" \(state)")
    }

    /// Adds the outputs that a plan can predict; the others remain unknown.
    package mutating func expect(_ step: PlaybookStep, outputs: [String: Value]) {
        guard let id = id(of: step) else { return }
        for (name, value) in outputs { scope.set("steps.\(id).outputs.\(name)", value) }
        self.outputs[id] = .record(outputs)
    }

    // MARK: Calls

    /// The id of a step of the current playbook. The ids of the playbooks that it calls are private.
    func id(of step: PlaybookStep) -> String? { (step.calls.last?.number ?? 0) == call ? step.id : nil }

    /// The scope for the expressions of a step, also while the walk is in another playbook.
    func names(of step: PlaybookStep) -> Scope { names(in: step.calls[...]) }

    /// The user of a step; nil for the run's own. Its `as:` can be written in a caller.
    func login(of step: PlaybookStep) -> Binding<LoginFields>? {
        step.login.map { LoginFields.bind($0, in: names(in: step.callsOfLogin)) }
    }

    /// Only the password of that user, which can be known before the name is.
    func password(of step: PlaybookStep) -> SecretReference? {
        step.login.flatMap { LoginFields.password(in: $0, names(in: step.callsOfLogin)) }
    }

    private func names(in calls: ArraySlice<PlaybookCall>) -> Scope {
        let number = calls.last?.number ?? 0
        if number == call { return scope }
        return others[number] ?? calls.last?.enter(from: names(in: calls.dropLast())).scope ?? scope
    }

    /// Throws if a step passes a value that the called playbook does not accept.
    func checkInputs(of step: PlaybookStep) throws(StepFailure) {
        guard let errors = step.group?.call?.enter(from: scope).errors, !errors.isEmpty else { return }
        throw StepFailure(errors)
    }

    /// Starts a called playbook.
    ///
    /// - Parameter known: the scope in which its inputs are evaluated.
    mutating func enter(_ called: PlaybookCall, from known: RunScope) {
        others[call] = scope
        call = called.number
        scope = called.enter(from: known.scope).scope
        outputs = [:]
    }

    /// Returns to the caller, which keeps the latest state of the cluster.
    mutating func leave(to caller: RunScope) {
        let called = scope
        others[call] = called
        call = caller.call
        scope = caller.scope
        outputs = caller.outputs
        scope.restore("cluster", from: called)
        scope.findMember = called.findMember
    }

    // MARK: Loops

    /// Starts an iteration, in which no step has outputs yet.
    mutating func enter(_ loop: StepLoop, _ iteration: LoopIteration, from outside: RunScope) {
        for id in loop.outer.keys { reset(id) }
        for (id, type) in loop.inner { scope.declare("steps", id, type) }
        guard let view = iteration.view else {
            return scope.setItem(iteration.value, at: iteration.index, of: loop, from: outside.scope)
        }
        scope = scope.seeing(view).withMember()
        scope.set("member", iteration.value)
    }

    /// Records that an output of a successful step is not available, and why.
    mutating func lose(_ output: String, of step: PlaybookStep, because reason: String) {
        guard let id = id(of: step) else { return }
        scope.setMissing("steps.\(id).outputs.\(output)", because: reason)
    }

    /// The outputs of a step in the latest iteration.
    func output(of id: String) -> Value { outputs[id] ?? .record([:]) }

    /// Ends a loop: restores `item` and `member`, and turns the outputs into lists.
    ///
    /// - Parameter results: the outputs of each iteration, by step id; nil if a plan cannot predict them.
    mutating func leave(_ loop: StepLoop, outside: RunScope, results: [String: [Value]]?) {
        scope.restoreItem(from: outside.scope)
        scope.restore("member", from: outside.scope)
        for (id, type) in loop.outer {
            reset(id)
            scope.declare("steps", id, type)
            guard let results else { continue }
            let list = Value.list(results[id] ?? [])
            outputs[id] = list
            scope.set("steps.\(id).outputs", list)
        }
    }

    /// Sets the status of a step that has run several times.
    mutating func setStatus(_ id: String, _ status: StepRecord.Status) {
        scope.set("steps.\(id).status", .string(status.word))
    }

    /// Forgets the outputs and the status of a step, which runs again.
    mutating func reset(_ id: String) {
        if case .record(let fields)? = outputs[id] {
            for name in fields.keys { scope.forget("steps.\(id).outputs.\(name)") }
        }
        outputs[id] = nil
        scope.forget("steps.\(id).outputs")
        scope.forget("steps.\(id).status")
    }
}

extension Scope {
    /// The scope with `cluster` and `member("…")` taken from this view.
    package func seeing(_ view: ClusterView) -> Scope {
        var scope = self
        scope.set("cluster", view.value)
        scope.findMember = { text in view.member(named: text).map { view.value(of: $0) } }
        return scope
    }

    /// The scope with this member as `member`.
    package func seeing(_ member: MemberView, in view: ClusterView) -> Scope {
        var scope = seeing(view).withMember()
        scope.set("member", view.value(of: member))
        return scope
    }
}

extension StepRecord.Status {
    /// The value of `steps.<id>.status`.
    fileprivate var word: String { rawValue }

    fileprivate var inWords: String {
        switch self {
        case .skipped: "was skipped"
        case .failed: "failed"
        case .rescued: "failed and was rescued"
        case .refused: "was refused"
        case .unknown: "has an unknown outcome"
        case .notReached: "was not reached"
        case .planned, .may, .undetermined, .succeeded, .running: "has no outputs yet"
        }
    }
}
