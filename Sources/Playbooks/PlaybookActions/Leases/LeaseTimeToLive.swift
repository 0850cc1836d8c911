import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `lease-time-to-live`: reads a lease.
struct LeaseTimeToLive: Action {
    static let name = "lease-time-to-live"
    static let presentation = ActionPresentation(answer: .outputs)
    static let needs = ClusterNeed.keys
    static let otherNames = ["lease-timetolive"]
    static let summary = "Read the remaining time of a lease and its keys."
    static let discussion = "If the lease does not exist, the step succeeds and exists is false."
    static let examples = [
        ActionExample(
            "Read a lease.",
            """
            - id: session
              action: lease-time-to-live
              with: {id: 694d71ddacfda228}
            """)
    ]
    static let changesCluster = false

    @Argument("The lease's ID.") var id: LeaseID

    struct Outputs: OutputSet {
        @Output("Whether the lease exists and has not expired.") var exists: Bool?
        @Output("The remaining time.") var ttl: PlaybookDuration?
        @Output("The granted time to live, which each keepalive restores.") var granted: PlaybookDuration?
        @Output("The keys of the lease.") var keys: [String]?
    }

    var reads: [Subject] { [.leases, .keys([], end: [0])] }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> LeaseTimeToLiveResponse {
        try await cluster.lease(id.id)
    }

    func predict(_ lease: LeaseTimeToLiveResponse) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.exists = lease.ttl > 0
        outputs.ttl = LeaseGrant.duration(max(lease.ttl, 0))
        outputs.granted = LeaseGrant.duration(max(lease.grantedTTL, 0))
        outputs.keys = lease.keys.map { KeyText($0).description }
        return Prediction(outputs: outputs)
    }
}
