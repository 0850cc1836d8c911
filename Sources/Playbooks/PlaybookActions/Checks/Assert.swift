import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `assert`: fails unless conditions hold.
struct Assert: Action, AcceptsPlaceholders {
    static let name = "assert"
    static let presentation = ActionPresentation(traits: [.check])
    static let summary = "Fail unless all conditions are true."
    static let discussion = """
        All conditions are evaluated, and the step reports every false condition, with the values it compared. A \
        plan evaluates the conditions that it can; conditions that depend on outputs of earlier steps are evaluated at \
        run time.
        """
    static let examples = [
        ActionExample(
            "Check that the cluster is healthy and has no alarms.",
            """
            - action: assert
              with:
                that: [len(cluster.alarms) == 0, cluster.healthy]
                message: check the members first
            """)
    ]
    static let changesCluster = false
    static let traits: Set<ActionTrait> = [.check]
    static let placeholders = Pause.placeholders

    @Argument("The conditions that must be true.") var that: [BareExpression]
    @Argument("The message if one of them is false.") var message: String?

    var reads: [Subject] {
        that.contains { $0.mentionsCluster || $0.mentionsMember }
            ? [.members, .leader, .alarms, .storage, .revision] : []
    }

    /// The results of the conditions, and the values of their operands.
    struct Observation: Sendable {
        var results: [Evaluation]
        var operands: [String: Evaluation]
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        let operands = that.flatMap(\.operands)
        // All conditions are evaluated with the same observation.
        let values = try await cluster.evaluate(that + operands)
        let named = zip(operands.map(\.source), values.dropFirst(that.count))
        return Observation(
            results: Array(values.prefix(that.count)),
            operands: Dictionary(named, uniquingKeysWith: { first, _ in first }))
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<NoOutputs> {
        let failed = zip(that, seen.results).compactMap { condition, result in
            result.problem(about: condition, seen.operands)
        }
        guard failed.isEmpty else {
            var failure = StepFailure(.failed, (message.map { "\($0): " } ?? "") + failed.joined(separator: "; "))
            failure.isOpen = seen.results.allSatisfy { $0.isUnknown || $0 == .value(.bool(true)) }
            throw failure
        }
        return Prediction()
    }
}

extension Evaluation {
    fileprivate var isUnknown: Bool { if case .unknown = self { true } else { false } }

    /// Why a condition is not met; nil if it is.
    fileprivate func problem(about condition: BareExpression, _ operands: [String: Evaluation]) -> String? {
        switch self {
        case .value(.bool(true)): return nil
        case .value:
            let values = condition.operands.compactMap { operand in
                operands[operand.source]?.value.map { "\(operand.source) is \($0.inMessage)" }
            }
            return "\(condition.source) is false" + (values.isEmpty ? "" : " (\(values.joined(separator: ", ")))")
        case .unknown(let names): return "\(names.joined(separator: ", ")) has no value yet"
        case .missing(let reason): return "\(condition.source) has no value: \(reason)"
        case .failed(let finding): return "\(condition.source): \(finding.message)"
        }
    }
}
