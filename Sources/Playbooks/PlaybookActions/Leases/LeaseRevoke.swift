import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `lease-revoke`: revokes a lease, which deletes its keys.
struct LeaseRevoke: Action {
    static let name = "lease-revoke"
    static let needs = ClusterNeed.keys
    static let summary = "Revoke a lease and delete its keys."
    static let discussion = """
        If the lease does not exist, the step succeeds. A plan lists every key that is deleted. If the lease has \
        other keys when the step runs, they are read again; with max-keys, the step fails if there are more. If a \
        client still keeps the lease alive, its session ends.
        """
    static let examples = [
        ActionExample(
            "Revoke a lease that a client left behind.",
            """
            - action: lease-revoke
              with: {id: 694d71ddacfda227, max-keys: 2}
            """)
    ]

    @Argument("The lease's ID.") var id: LeaseID
    @Argument("Fail if more keys than this would be deleted.", in: 0 ... .max) var maxKeys: Int64?

    struct Outputs: OutputSet {
        @Output("Whether this step revoked a lease.") var changed: Bool?
        @Output("The number of deleted keys.") var deleted: Int64?
    }

    // Its keys are unknown until the lease is read.
    var reads: [Subject] { [.leases, .keys([], end: [0])] }

    func validate() -> [FieldProblem] {
        id.id == 0 ? [FieldProblem("id", "0 is not a valid lease ID")] : []
    }

    /// The keys of the lease; nil if it does not exist.
    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> [[UInt8]]? {
        let lease = try await cluster.lease(id.id)
        let exists = lease.ttl > 0 || cluster.hasCopiedLease(id.id)
        return exists ? lease.keys.sorted { $0.lexicographicallyPrecedes($1) } : nil
    }

    func predict(_ keys: [[UInt8]]?) throws(StepFailure) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.changed = keys != nil
        outputs.deleted = Int64(keys?.count ?? 0)
        guard let keys else { return Prediction(outputs: outputs, notes: ["the lease does not exist"]) }
        if let maxKeys, keys.count > maxKeys { throw .tooManyKeys(id, keys.count, maxKeys) }
        // The revisions of the keys are not read, so a saved plan always compares them with the history.
        let contents = Effect.Contents(oldRevision: Placeholder.revision)
        let deletions = keys.map {
            Effect("key:\(KeyText($0))", .key(KeyText($0)), before: "a key of the lease", contents: contents)
        }
        return Prediction(
            effects: [Effect("revoke", .lease(id.text), before: KeyWords.count(Int64(keys.count)))] + deletions,
            outputs: outputs, edits: ModelEdits([.revoke(lease: id.id)] + keys.map { .delete(.key($0)) }))
    }

    func act(
        _ keys: [[UInt8]]?, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        guard !prediction.effects.isEmpty else { return prediction.outputs }
        // Revoking a lease cannot compare its keys, so they are read as late as possible.
        guard try await observe(executor.reader) == keys else { throw .changedMeanwhile("lease \(id.text)") }
        let effects = prediction.effects
        _ = try await executor.perform(effects, made: { (_: ResponseHeader) in effects }) { client in
            try await client.revoke(id)
        }
        return prediction.outputs
    }

    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty else { return [] }
        return try await cluster.hasLease(id.id) ? ["lease \(id.text) was granted again"] : []
    }
}

extension StepFailure {
    fileprivate static func tooManyKeys(_ id: LeaseID, _ count: Int, _ limit: Int64) -> StepFailure {
        StepFailure(
            .failed, "lease \(id.text) has \(KeyWords.count(Int64(count))), but max-keys allows \(limit)",
            help: "check the lease's keys with lease-time-to-live first")
    }
}

extension ChangingClient {
    /// Revokes a lease; throws `conflict` if it has ended in the meantime.
    fileprivate func revoke(_ id: LeaseID) async throws -> ResponseHeader {
        do throws(EtcdError) { return try await leaseRevoke(id.id) } catch {
            guard error.code == .leaseNotFound else { throw error }
            throw StepFailure.changedMeanwhile("lease \(id.text)")
        }
    }
}
