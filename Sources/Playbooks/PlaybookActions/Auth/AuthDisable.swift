import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `auth-disable`: disables authentication.
struct AuthDisable: Action {
    static let name = "auth-disable"
    static let needs = ClusterNeed.quorum
    static let summary =
        "Disable authentication: everyone who can reach the cluster can then read and change everything."
    static let discussion = """
        If authentication is already off, nothing changes. Users, roles and permissions are kept. This requires \
        the role root.
        """
    static let examples = [
        ActionExample(
            "Disable authentication.",
            """
            - action: auth-disable
            """)
    ]
    static let traits: Set<ActionTrait> = [.canDropAccessRules]

    struct Outputs: OutputSet {
        @Output("Whether this step disabled authentication.") var changed: Bool?
    }

    var reads: [Subject] { [.auth] }

    /// Whether authentication is enabled.
    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Bool { try await cluster.authIsOn() }

    func predict(_ isOn: Bool) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.changed = isOn
        guard isOn else { return Prediction(outputs: outputs, notes: ["authentication is already off"]) }
        return Prediction([.disable], AuthSeen(isOn: true), outputs: outputs)
    }

    func act(
        _ isOn: Bool, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        if isOn { try await executor.make(.disable, ownUser: nil) }
        return prediction.outputs
    }

    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty else { return [] }
        return Self.differences(isOn: try await cluster.authIsOn())
    }

    /// Returns a problem if authentication is still enabled.
    static func differences(isOn: Bool) -> [String] { isOn ? ["authentication is on again"] : [] }
}
