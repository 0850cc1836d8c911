package import ClusterObservation
package import EtcdClient
package import PlaybookLanguage
package import PlaybookRecord

/// The context in which a step runs.
package struct StepContext: Sendable {
    // MARK: What every step needs

    package var client: EtcdClient
    /// The run's own client, for reading the cluster's state. Nil if it is `client`.
    package var overview: EtcdClient?
    /// The id of the cluster that the plan was made for; nil until one was reached.
    package var clusterID: UInt64?
    /// The step's number, counted from 1.
    package let step: Int
    /// The names and values for the step's expressions.
    package let scope: Scope
    package let log: RunLog
    package let run: RunServices
    /// Whether values read from the cluster may be shown.
    package let showsValues: Bool
    /// Whether an expression or a report can use values read from the cluster.
    var usesValues = true
    /// Whether an expression or a report needs all keys that are read.
    var usesKeys = true
    /// Whether the step is an instant check that the plan has made a moment ago.
    var followsPlan = false
    /// What its observations wait for.
    var need = ClusterNeed.members
    /// Whether the step expects an error, so that it must try its change.
    var expectsError = false
    /// The report on the run so far; in a plan, it only identifies the run.
    package var report = ReportSoFar(
        playbook: PlaybookIdentity(name: "", path: "", digest: ""), run: "")

    // MARK: What a plan adds

    /// The state of the cluster at the start of the plan; nil in a run, which always reads the current state.
    package var planned: ClusterView?
    /// Answers with the changes of the earlier steps; nil in a run, where they are already made.
    var model: ModelReader?
    /// Answers instead of the cluster; nil if the cluster is asked.
    var recorded: RecordedCluster?
    /// How many revisions the run lock adds before the step; 0 in a run, where they exist already.
    var lockRevisions: Int64 = 0

    // MARK: What a run adds

    /// The step and the iterations around it.
    package var path = StepPath(0)
    /// The step's title, and the name of its action.
    var title = ""
    var action = ""
    var severity = Severity()
    /// The deadline for changes; nil if there is none.
    var end: RunEnd?
    /// Set when the step times out, so that even a change in progress is cancelled. A run that is told to stop lets
    /// such a change finish.
    var cut = StepFlag()
    /// Set if the responses of this attempt prove its result.
    var isProven = StepFlag()
    /// When the step times out; nil if it has no time limit.
    var deadline: ContinuousClock.Instant?
    /// Whether it is safe to repeat the step's changes.
    var isIdempotent = true
    /// The journal; nil if there is none.
    package var journal: (any Journal)?
    /// The run lock; nil if the run takes none.
    var lock: RunLock?
    /// The leases that the step needs.
    var leases: [LeaseKeeper] = []
    /// The changes that a saved plan allows; nil if there is no saved plan.
    package var approval: Approval?
    /// The members that the plan's effects were made for, by the effects' ids; empty if the plan was uncertain.
    package var pinned: [String: MemberReference] = [:]
    /// The outputs that are known before the step runs.
    var predictedOutputs = PredictedOutputs()

    // MARK: What an earlier attempt left

    /// What the step did before the run was interrupted; empty in a new run.
    var before = EarlierAttempt()
    /// The calls of all attempts; nil if there is no retry.
    var calls: StepCalls?
    /// Whether the step may come after a failure that no plan foresees: in a rescue, a cleanup, or another attempt.
    var followsFailure = false
    /// How many keys of an effect that stands for many are kept.
    var mostChangedKeys = 0
    /// Whether the earlier calls are those of this process.
    var isRetry = false
    /// The checks that the interrupted run made since its last change. They are made again before an instruction to the
    /// operator.
    var checks: [StepAttempts] = []
    /// How to treat calls whose outcome is unknown, as the operator said.
    package var assumption: Assumption?
    /// If the step must not run any more: how it fails unless its earlier calls have done everything.
    var unlessComplete: StepFailure?

    // MARK: Checks

    /// A name or URL may refer to another member than in the plan that the operator confirmed.
    func expectPinned(_ effects: [Effect]) throws(StepFailure) {
        for effect in effects {
            guard let target = effect.change.facts.pinned, let planned = pinned[effect.id], planned.id != target.id
            else { continue }
            throw StepFailure(
                .refused, "the plan was made for \(planned), but the step would now change \(target)",
                help: "make a new plan, and select the member by its id")
        }
    }

    /// Options for a call that reads or deletes these ranges. They can have millions of keys, so the time limit of the
    /// step replaces the one for requests.
    package func options(for ranges: [KeyRange]) -> CallOptions {
        DirectReader(client, until: deadline).options(for: ranges)
    }

    /// Removes known secrets from text that leaves this host.
    package func redact(_ text: String) -> String { report.redact(text) }

    package func expectSameCluster(_ view: ClusterView) throws(StepFailure) { try expectCluster(view.id) }

    func expectCluster(_ id: UInt64) throws(StepFailure) { try StepFailure.expect(clusterID, id) }
}

/// What all steps of a run share; ``RunSetting`` describes each.
package final class RunServices: Sendable {
    package let secrets: any SecretResolving
    package let operatorPrompt: (any OperatorPrompt)?
    let clusters: (any ClusterOpening)?
    let control: (any MemberControl)?
    let rewriteNotes: RewriteNotes?
    let lockKey: String?
    /// Whether the run is a command that changes a single key.
    let changesOneKey: Bool
    let isResumed: Bool
    let onlyChecks: Bool

    init(_ setting: RunSetting) {
        changesOneKey = setting.onlyKey != nil
        onlyChecks = setting.onlyChecks
        isResumed = setting.history != nil
        (secrets, operatorPrompt, clusters) = (setting.secrets, setting.operatorPrompt, setting.clusters)
        (control, rewriteNotes, lockKey) = (setting.control, setting.rewriteNotes, setting.playbook.lock.key)
    }
}

extension StepFailure {
    /// Throws `refused` if a response is from another cluster.
    ///
    /// - Parameters:
    ///   - planned: the id of the cluster that the plan was made for; nil for any.
    ///   - id: the id of the cluster that responded; 0 if the response has none.
    static func expect(_ planned: UInt64?, _ id: UInt64) throws(StepFailure) {
        guard let planned, id != planned, id != 0 else { return }
        throw StepFailure(
            .refused,
            "the endpoints now belong to cluster \(String(id, radix: 16)), but the plan was made for "
                + String(planned, radix: 16))
    }
}

/// Resolves references to secrets.
package protocol SecretResolving: Sendable {
    /// - Throws: `configuration` if the secret does not exist; the message has the reference and never the value.
    func resolve(_ reference: SecretReference) async throws(StepFailure) -> Secret
}

extension SecretResolving {
    /// One failure that names all of these secrets that cannot be read; nil if all can.
    func missing(of references: [SecretReference]) async -> StepFailure? {
        var failures: [StepFailure] = []
        for reference in references {
            do throws(StepFailure) { _ = try await resolve(reference) } catch {
                guard error.kind == .configuration || error.kind == .file else { return failures.first ?? error }
                if !failures.contains(error) { failures.append(error) }
            }
        }
        guard var all = failures.first, failures.count > 1 else { return failures.first }
        all.message = failures.map(\.message).joined(separator: "; ")
        all.help = failures.compactMap(\.help).joined(separator: "; ")
        return all
    }
}

extension [Effect] {
    /// The members that these effects are made for, by the effects' ids.
    package var pinnedMembers: [String: MemberReference] {
        reduce(into: [:]) { pinned, effect in pinned[effect.id] = effect.change.facts.pinned }
    }
}

/// The state of a run that is still in progress.
package struct ReportSoFar: Sendable {
    package var playbook: PlaybookIdentity
    package var run: String
    /// Lower-case hexadecimal; nil if no cluster was reached.
    package var cluster: String?
    /// The steps so far, in order. Groups that are in progress have the status "not reached".
    package var steps: [StepRecord]
    /// Removes known secrets from text that leaves this host.
    package var redact: @Sendable (String) -> String

    package init(
        playbook: PlaybookIdentity, run: String, cluster: String? = nil, steps: [StepRecord] = [],
        redact: @escaping @Sendable (String) -> String = { $0 }
    ) {
        self.playbook = playbook
        self.run = run
        self.cluster = cluster
        self.steps = steps
        self.redact = redact
    }

    /// Whether a step has failed so far.
    package var hasFailed: Bool { steps.contains { [.failed, .refused, .unknown].contains($0.status) } }
}
