import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Makes sure that the leases of a source exist where its keys are copied to.
struct MirrorLeases {
    /// The source; nil for the playbook's own cluster.
    let from: ClusterSettings?

    /// Stands for all leases that are granted.
    static let effect = Effect("leases", .lease(nil), after: "the leases of the copied keys")

    /// Grants the leases that are missing.
    ///
    /// - Returns: the writes, without those whose lease has expired in the source: these keys are gone there.
    func provide(for writes: [MirrorWrite], _ performer: Performer) async throws(StepFailure) -> [MirrorWrite] {
        var missing: Set<Int64> = []
        for id in Set(writes.map(\.lease)) where id != 0 {
            if try await !performer.reader.hasLease(id) { missing.insert(id) }
        }
        if from != nil, !missing.isEmpty {
            try await performer.reader.reading(in: from) { source throws(StepFailure) in
                for id in missing.sorted() {
                    let lease = try await source.lease(id)
                    guard lease.ttl > 0 else { continue }
                    _ = try await performer.perform(Self.effect) { client in
                        try await client.grant(LeaseID(id), seconds: lease.grantedTTL)
                    }
                    missing.remove(id)
                }
            }
        }
        return writes.filter { !missing.contains($0.lease) }
    }
}
