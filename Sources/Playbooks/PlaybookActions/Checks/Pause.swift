import ClusterReading
import PlaybookEngine
import PlaybookLanguage

/// `pause`: waits for an operator.
struct Pause: Action, AcceptsPlaceholders {
    static let name = "pause"
    static let summary = "Ask the operator to do something, and wait until it is done."
    static let discussion = """
        With until:, the run continues when the condition is true. Without it, the operator confirms at the \
        terminal; if there is no terminal, the step fails.

        The run watches the cluster while it waits. The members that until: names with member("…") are the members \
        that the operator works on. The message appears only while all other voters are healthy, so that a restart \
        does not cost the quorum. If one of them fails, the run says so, and shows the message again after it is \
        healthy.

        Warnings of earlier checks appear with the message. If the run is resumed at this step, the checks since its \
        last change are made again first.
        """
    static let examples = [
        ActionExample(
            "Wait for the repair of a member.",
            """
            - action: pause
              with:
                message: repair m3 and start etcd on it
                until: member("name:m3").healthy
              timeout: 1h
            """)
    ]
    static let traits: Set<ActionTrait> = [.waitsForOthers]
    static let changesCluster = false
    static let placeholders = ["message": "a message \(Placeholder.words)"]

    @Argument("What the operator should do. Put a command on a line of its own, so that it can be pasted.")
    var message: String
    @Argument("The condition that becomes true when it is done.") var until: BareExpression?
    @Argument("The polling interval.") var interval = PlaybookDuration.seconds(1)

    struct Outputs: OutputSet {
        @Output("How long it took.") var waited: PlaybookDuration?
    }

    func validate() -> [FieldProblem] { FieldProblem.ofInterval(interval) }

    /// What the step waits for, in words.
    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> String? {
        guard let until else { return "the operator at the terminal" }
        return try await cluster.words(ofMissing: until)
    }

    func predict(_ seen: String?) throws(StepFailure) -> Prediction<Outputs> { Prediction(waitingFor: seen) }

    func act(
        _ seen: String?, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        let start = ContinuousClock.now
        if let until {
            try await executor.instruct(message, until: until, interval: interval.duration)
        } else {
            try await executor.ask(message)
        }
        var outputs = Outputs()
        outputs.waited = PlaybookDuration(start.duration(to: .now))
        return outputs
    }
}
