import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `wait-for`: waits until a condition holds.
struct WaitFor: Action {
    static let name = "wait-for"
    static let otherNames = ["wait", "wait-until", "sleep"]
    static let summary = "Wait until a condition is true, at most for the step's timeout."
    static let discussion = """
        The state of the cluster is read again before each evaluation. As the first step of a run, it also waits for a \
        cluster that does not listen yet. Without a timeout or --max-duration, it gives up if no member responds \
        within 25 seconds.
        """
    static let examples = [
        ActionExample(
            "Wait until every member is back.",
            """
            - action: wait-for
              with: {until: cluster.healthy, interval: 2s}
              timeout: 5m
            """)
    ]
    static let traits: Set<ActionTrait> = [.awaitsCluster, .letsOthersAct, .waitsForOthers]
    static let changesCluster = false

    @Argument("The condition.") var until: BareExpression
    @Argument("The polling interval.") var interval = PlaybookDuration.seconds(1)

    struct Outputs: OutputSet {
        @Output("How long it took.") var waited: PlaybookDuration?
    }

    func validate() -> [FieldProblem] { FieldProblem.ofInterval(interval) }

    /// What the step waits for, in words.
    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> String? {
        try await cluster.words(ofMissing: until)
    }

    func predict(_ seen: String?) throws(StepFailure) -> Prediction<Outputs> { Prediction(waitingFor: seen) }

    func act(
        _ seen: String?, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        var outputs = Outputs()
        outputs.waited = try await executor.reader.wait(until: until, interval: interval.duration)
        return outputs
    }
}

extension Prediction {
    /// - Parameter what: nil if the condition is true already.
    init(waitingFor what: String?) { self.init(notes: [what.map { "waits for \($0)" } ?? "does not need to wait"]) }
}

extension FieldProblem {
    /// Problems with the polling interval: without one, the cluster would be polled continuously.
    static func ofInterval(_ interval: PlaybookDuration) -> [FieldProblem] {
        guard interval.nanoseconds == 0 else { return [] }
        return [
            FieldProblem(
                "interval", "interval must be greater than zero", help: "remove it to use the default of one second")
        ]
    }
}
