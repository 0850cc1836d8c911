import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import SystemTools

extension ClusterReader {
    /// How many keys have no lease, which lets retention notice a mass deletion; nil if that cannot be counted now.
    ///
    /// No value is read: etcd counts all keys in its index, and lists the keys of each lease from memory.
    func permanentKeys(in view: ClusterView) async -> Int64? {
        guard !isRecorded, view.hasQuorum, !view.hasAlarm(.corrupt) else { return nil }
        // A backup matters more than its count.
        let limit = min(.seconds(10), timeLeft.map { $0 / 10 } ?? .seconds(10))
        let (count, _) = await within(limit) { try? await self.base.countPermanentKeys() }
        return count.flatMap(\.self)
    }

    private func countPermanentKeys() async throws(StepFailure) -> Int64? {
        var all = GetRequest(.prefix(""))
        all.countOnly = true
        for _ in 0..<3 {
            let before = try await get(all).count
            let leases = try await leases()
            // Each lease costs the leader a call.
            guard leases.count <= 10_000 else { return nil }
            let leased = try await concurrently(leases, atMost: 32) { id async throws(StepFailure) in
                Int64(try await self.lease(id).keys.count)
            }
            let after = try await get(all).count
            let permanent = max(after - leased.reduce(0, +), 0)
            // Leases have no revision, so keys that come or go in the meantime blur the result.
            if abs(after - before) <= permanent / 10 { return permanent }
        }
        return nil
    }
}
