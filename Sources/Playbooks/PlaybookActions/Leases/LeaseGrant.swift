import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `lease-grant`: grants a lease.
struct LeaseGrant: Action {
    static let name = "lease-grant"
    static let presentation = ActionPresentation(answer: .lease)
    static let needs = ClusterNeed.keys
    static let summary = "Grant a lease. Keys that are written with it are deleted when it expires."
    static let discussion = """
        The lease is not kept alive: it expires after its time to live, and its keys are deleted. Without id, the \
        server chooses an ID, and every run grants a new lease. With id, an existing lease stays unchanged, \
        whatever time it has left. The server may grant a longer time than requested, because a lease must last \
        longer than a leader election.
        """
    static let examples = [
        ActionExample(
            "Grant a lease of one hour with a fixed id.",
            """
            - id: mark
              action: lease-grant
              with: {ttl: 1h, id: 70cc7ae1}
            """)
    ]
    static let isIdempotent = false

    @Argument("The time to live, in whole seconds.") var ttl: PlaybookDuration
    @Argument("The ID of the lease; chosen by the server by default.") var id: LeaseID?

    struct Outputs: OutputSet {
        @Output("Whether a lease was granted.") var changed: Bool?
        @Output("The ID of the lease, for use in put.") var id: String?
        @Output("The remaining time.") var ttl: PlaybookDuration?
    }

    var reads: [Subject] { id == nil ? [] : [.leases] }

    func validate() -> [FieldProblem] {
        if id?.id == 0 { return [FieldProblem("id", "0 is not a valid lease ID")] }
        guard ttl.nanoseconds >= 1_000_000_000, ttl.nanoseconds % 1_000_000_000 == 0 else {
            return [FieldProblem("ttl", "the time to live must be in whole seconds", code: .outOfRange)]
        }
        guard seconds <= Self.longest else {
            return [FieldProblem("ttl", "the time to live must be at most \(Self.longest) seconds", code: .outOfRange)]
        }
        return []
    }

    /// The remaining seconds of a lease with this id; nil if it does not exist.
    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Int64? {
        guard let id else { return nil }
        let left = try await cluster.lease(id.id).ttl
        return left > 0 ? left : nil
    }

    func predict(_ left: Int64?) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.id = id?.text
        outputs.changed = left == nil
        if let left {
            outputs.ttl = Self.duration(left)
            return Prediction(outputs: outputs, notes: ["the lease exists, with \(left) s left"])
        }
        return Prediction(
            effects: [
                Effect(
                    "grant", .lease(id?.text), after: "\(ttl) to live",
                    contents: .init(terms: ["ttl=\(seconds)"], facts: ["\(seconds)"]))
            ],
            outputs: outputs,
            notes: id == nil ? ["every run grants a new lease; set id to grant only one"] : [],
            edits: ModelEdits([.grant(lease: id?.id, seconds: seconds)]))
    }

    func act(
        _ left: Int64?, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        guard let effect = prediction.effects.first else { return prediction.outputs }
        // With an id chosen here, the lease can be looked up if the response is lost.
        let own = id ?? LeaseID(Int64.random(in: 1 ... .max))
        let known = Effect(effect.id, .lease(own.text), before: effect.before, after: effect.after)
        let granted = try await executor.perform(known) { client in
            do { return try await client.grant(own, seconds: seconds) } catch let error as EtcdError {
                throw await error.settled { try await !executor.reader.hasLease(own.id) }
            }
        }
        var outputs = prediction.outputs
        outputs.id = LeaseID(granted.id).text
        outputs.ttl = Self.duration(granted.ttl)
        return outputs
    }

    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty, let id = outputs.id.flatMap({ LeaseID(text: $0) }) else { return [] }
        return try await cluster.hasLease(id.id) ? [] : ["lease \(id.text) no longer exists"]
    }

    func settle(_ earlier: [EarlierIntent], _ cluster: ClusterReader) async throws(StepFailure) -> Settlement {
        guard let last = earlier.last, last.isOpen || last.isMade,
            case .lease(let text?)? = last.intent.effects.first?.change, let granted = LeaseID(text: text)
        else { return .lookAgain }
        let left = try await cluster.lease(granted.id).ttl
        if left > 0 { return .made(["id": .string(text), "ttl": .duration(Self.duration(left))]) }
        return last.isMade ? .open("lease \(text) was granted and has expired") : .lookAgain
    }

    private var seconds: Int64 { ttl.nanoseconds / 1_000_000_000 }
    // The server's own limit.
    private static let longest: Int64 = 9_000_000_000

    static func duration(_ seconds: Int64) -> PlaybookDuration { PlaybookDuration(.seconds(seconds)) }
}

extension ChangingClient {
    /// Grants a lease; throws `conflict` if another client has granted one with this id in the meantime.
    func grant(_ id: LeaseID, seconds: Int64) async throws -> LeaseGrantResponse {
        do throws(EtcdError) { return try await leaseGrant(ttl: seconds, id: id.id) } catch {
            guard error.code == .leaseExists else { throw error }
            throw StepFailure.changedMeanwhile("lease \(id.text)")
        }
    }
}

extension ClusterReader {
    /// Fails if one of the leases does not exist; 0 stands for no lease.
    func expectLeases(_ ids: some Sequence<Int64>) async throws(StepFailure) {
        guard let id = try await missingLeases(among: ids).min() else { return }
        throw StepFailure(
            .failed, "lease \(LeaseID(id).text) does not exist or has expired",
            help: "lease IDs are hexadecimal, as etcdctl lease list prints them"
        )
        .explained(by: Remedy(help: "lease IDs are hexadecimal", command: ["lease", "list"]))
    }
}
