import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `lease-list`: reads all leases and their keys.
struct LeaseList: Action, HasMomentaryOutputs {
    static let name = "lease-list"
    static let presentation = ActionPresentation(answer: .outputs)
    static let needs = ClusterNeed.keys
    static let otherNames = ["leases"]
    static let summary = "List all leases and the keys attached to them."
    static let discussion = "Leases that end while the step reads them are left out."
    static let examples = [
        ActionExample(
            "Fail if clients have left more than ten thousand leases.",
            """
            - id: found
              action: lease-list
            - action: assert
              with: {that: [len(steps.found.outputs.leases) <= 10000]}
            """)
    ]
    static let changesCluster = false
    static let traits: Set<ActionTrait> = [.instantCheck]

    struct Outputs: OutputSet {
        @Output("Each lease.") var leases: [LeaseSummary]?
    }

    var outputsOfTheMoment: [String] { ["leases"] }
    var reads: [Subject] { [.leases, .keys([], end: [0])] }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> [LeaseTimeToLiveResponse] {
        let leases = try await independently(try await cluster.leases()) { id async throws(StepFailure) in
            try await cluster.lease(id)
        }
        // The lease of the run lock belongs to this run.
        return leases.filter { $0.ttl > 0 && $0.keys != cluster.lockKey.map { [$0] } }
    }

    func predict(_ seen: [LeaseTimeToLiveResponse]) throws(StepFailure) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.leases = seen.map { LeaseSummary($0) }
        return Prediction(outputs: outputs)
    }
}

/// One lease.
struct LeaseSummary: OutputRecord {
    @Output("Its id, in hexadecimal.") var id: String?
    @Output("Its granted TTL.") var timeToLive: PlaybookDuration?
    @Output("Its remaining TTL.") var remaining: PlaybookDuration?
    @Output("Its keys.") var keys: [String]?

    init() {}

    init(_ lease: LeaseTimeToLiveResponse) {
        id = String(lease.id, radix: 16)
        timeToLive = .seconds(Int32(clamping: lease.grantedTTL))
        remaining = .seconds(Int32(clamping: lease.ttl))
        keys = lease.keys.sorted { $0.lexicographicallyPrecedes($1) }.map { "\(KeyText($0))" }
    }
}
