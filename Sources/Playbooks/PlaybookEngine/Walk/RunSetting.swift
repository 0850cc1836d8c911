import ClusterObservation
package import EtcdClient
package import PlaybookLanguage
package import PlaybookRecord

/// The inputs of a plan or run.
package struct RunSetting: Sendable {
    package var playbook: Playbook
    package var identity: PlaybookIdentity
    package let catalog: Catalog
    /// The playbook's names with their types; inputs have values, and `readFile` reads the files of `{file: …}`.
    package var scope: Scope
    /// Nil for a plan that contacts no cluster.
    package var client: EtcdClient?
    /// What such a plan reads instead; nil for an offline plan.
    package var recorded: (path: String, state: RecordedState)?
    /// Which values of keys the plan shows.
    package var shownValues = ShownValues.none
    /// The context that the operator chose for the cluster; nil if there is none.
    package var context: String?
    package var secrets: any SecretResolving
    /// The references to secrets that expressions have put together. A plan lists them, as the playbook does not.
    package var composedSecrets: Set<SecretReference> = []
    /// Opens other clusters that steps name; nil if there are none.
    package var clusters: (any ClusterOpening)?
    /// Runs the commands for members; nil if none can run.
    package var control: (any MemberControl)?
    /// The earlier defragmentations of this host; nil if there is no folder for them.
    package var rewriteNotes: RewriteNotes?
    /// Nil if there is no terminal.
    package var operatorPrompt: (any OperatorPrompt)?
    package var runID: String
    package var started: Timestamp
    package var log: RunLog
    /// Whether a report or the events show outputs completely, however long they are.
    package var reportsAllOutputs = true
    /// Why --only or --skip excludes steps, by their numbers.
    package var leftOut: [Int: String] = [:]
    /// The excluded steps that count as done for the steps that need them.
    package var assumed: Set<Int> = []
    /// Whether the operator has confirmed all prompts in advance with `--confirm NAME`.
    package var isConfirmed = false
    /// Whether a command has written the playbook from its arguments, so that the operator cannot edit it.
    package var isFromCommandLine = false
    /// Whether the plan is only shown, so that a user without permission to run it can make it.
    package var isOnlyPlanned = false
    /// Whether somebody may read the plan, and whether it is saved.
    package var isShown = false
    package var isSaved = false
    /// The changes that a saved plan allows; nil if there is no saved plan.
    package var approval: Approval?
    /// Whether `resume` got `--confirm NAME`, which also confirms a file of keys that has changed.
    package var acceptsChangedFiles = false
    /// When the run must stop at a safe point; nil for no limit.
    package var end: RunEnd?
    /// The signal that told the run to stop; nil if there was none.
    package var signal: @Sendable () -> Int32? = { nil }
    /// Whether the run takes the run lock before it changes the cluster.
    package var isLocked = false
    /// The key of a run that changes nothing else. Its transaction compares that the lock is free, instead of taking it.
    package var onlyKey: [UInt8]?
    /// The options of the run lock; nil to take no lock.
    package var lock: RunLockOptions?
    /// The journal of the run; nil to keep none.
    package var journal: (any Journal)?
    /// Who started the run, on which host, and with which inputs.
    package var origin = RunOrigin()
    /// What an interrupted run has done; nil for a new run.
    package var history: RunHistory?
    /// How to treat a change whose outcome is unknown, as the operator said.
    package var assumption: Assumption?
    /// Whether the run must not start if a member runs a release that is too old for the client.
    package var rejectsOldServers = false
    /// How old the list of endpoints may be when a step starts, before it is read from the cluster again; nil to never
    /// read it.
    package var syncInterval: Duration?
    /// Removes known secrets from text that leaves this host.
    package var redact: @Sendable (String) -> String = { $0 }
    /// Further warnings for the record.
    package var warnings: [String] = []

    /// Whether a step replaces the cluster with a new one.
    let replacesCluster: Bool
    /// Whether no step can change the cluster or write a file.
    let onlyChecks: Bool
    /// What must be observed for each step, by its number.
    let needs: [Int: ClusterNeed]

    /// What acquiring the run lock changes; empty if no step can change the cluster.
    var touchedByLock: TouchedSubjects {
        var touched = TouchedSubjects()
        let changes = playbook.allSteps.contains { step in
            leftOut[step.number] == nil && step.group == nil
                && catalog.action(named: step.action)?.changesCluster ?? true
        }
        if isLocked, onlyKey == nil, changes { touched.add(.key(KeyText(Array(playbook.lock.key.utf8))), by: "lock") }
        return touched
    }

    package init(
        playbook: Playbook, identity: PlaybookIdentity, catalog: Catalog, scope: Scope, client: EtcdClient?,
        secrets: any SecretResolving, operatorPrompt: (any OperatorPrompt)? = nil, runID: String, started: Timestamp,
        log: RunLog = RunLog()
    ) {
        self.playbook = playbook
        self.identity = identity
        self.catalog = catalog
        self.scope = scope
        self.client = client
        self.secrets = secrets
        self.operatorPrompt = operatorPrompt
        self.runID = runID
        self.started = started
        self.log = log
        let steps = playbook.allSteps
        replacesCluster = steps.contains { catalog.action(named: $0.action)?.has(.replacesCluster) == true }
        onlyChecks = steps.compactMap { catalog.action(named: $0.action) }.allSatisfy {
            !$0.changesCluster && (!$0.has(.notRehearsed) || $0.sendsMessage)
        }
        needs = Dictionary(steps.map { ($0.number, Self.need(of: $0, catalog)) }, uniquingKeysWith: max)
    }
}

extension RunSetting {
    /// `run.context`: empty without a context, and unknown in an offline plan.
    var contextOfRun: String? { Self.contextOfRun(context, history, seesCluster: client != nil || recorded != nil) }

    /// The same before there is a setting.
    package static func contextOfRun(_ chosen: String?, _ history: RunHistory?, seesCluster: Bool) -> String? {
        if let history { return history.header.cluster?.context ?? "" }
        return chosen ?? (seesCluster ? "" : nil)
    }

    /// Whether an expression or a report needs all keys that a step reads, and whether it needs their values.
    ///
    /// - Parameter isReported: whether reports show this read. Those of a run do not show what its plan has read.
    func uses(of step: PlaybookStep, isReported: Bool = true) -> (keys: Bool, values: Bool) {
        let values = step.showsValues || playbook.mentions(list: "values", of: step)
        return (values || isReported && reportsAllOutputs || playbook.mentions(list: "keys", of: step), values)
    }
}

extension RunSetting {
    /// What must be observed for a step. Expressions and loops can ask about any member.
    private static func need(of step: PlaybookStep, _ catalog: Catalog) -> ClusterNeed {
        if step.mentionsCluster || step.loop.map({ $0.item == nil || $0.node.mentionsCluster }) == true {
            return .members
        }
        guard step.group == nil else { return .keys }
        guard let action = catalog.action(named: step.action), !action.has(.countsVotes) else { return .members }
        return action.needs
    }

    /// The instant checks at the start of a playbook that can change nothing, and the costly checks before the first wait.
    var checksThatFollowPlan: Set<Int> {
        let steps = playbook.allSteps.map { (step: $0, action: catalog.action(named: $0.action)) }
        let prompt = steps.prefix { $0.step.question == nil && $0.action?.has(.waitsForOthers) != true }
        let leading = prompt.prefix {
            $0.action?.has(.instantCheck) == true && $0.step.retry == nil && $0.step.login == nil
        }
        let costly = prompt.filter { $0.action?.has(.costlyCheck) == true && $0.step.retry == nil }
        return Set(
            (costly + (steps.allSatisfy { $0.action?.changesCluster == false } ? leading : [])).map(\.step.number))
    }

    /// What must be observed for all steps.
    var need: ClusterNeed {
        playbook.mentionsQuota || rejectsOldServers ? .members : needs.values.max() ?? .keys
    }
}
