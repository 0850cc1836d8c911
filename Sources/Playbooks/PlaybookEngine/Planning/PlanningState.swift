import PlaybookLanguage
import PlaybookRecord

// What the planner remembers from one step to the next, beside its model.

/// What the steps so far change, which decides how certain the later steps are.
struct PlannedChanges {
    /// Everything that the steps so far change or may change.
    var touched = TouchedSubjects()
    /// The part of it that the model does not have for certain.
    var uncertain = TouchedSubjects()
    /// What acquiring the run lock changes; empty if the run takes no lock.
    let ofLock: TouchedSubjects
    /// Whether the plan does not know if, or how, an earlier step changes the cluster.
    var areOpen = false
    /// The step that may add a voter, if any: the cluster may have more voters than the simulation.
    var mayHaveAddedVoter: String?
    /// The files that steps may write, if the plan cannot predict these steps.
    var unpredictedFiles: Set<Subject> = []
}

/// What other clients and the operator may have done during the steps so far.
struct ExternalActivity {
    /// The step that waits for others, if any: the current health says nothing about later steps.
    var waitedFor: String?
    /// The latest step during which others may act, and what the run has changed until then.
    var latest: (step: String, touched: TouchedSubjects)?
    /// Whether a step has awaited others, and has not only sent them a message.
    var wasAwaited = false
    /// The ids of the steps that have read something which others may have changed by then.
    var answers: Set<String> = []
}

/// The loops around a step whose items can be different in the run.
struct UncertainLoops {
    /// The loop whose items have estimated sizes, and the earlier step that changes these sizes.
    var estimated: (loop: StepLoop, step: String)?
    /// The loops that may select further members in the run, the innermost last.
    var open: [(step: PlaybookStep, placement: Placement, outcome: StepOutcome)] = []
}
