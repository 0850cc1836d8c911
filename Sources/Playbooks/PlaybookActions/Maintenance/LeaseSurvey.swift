import ClusterReading
import EtcdClient
import PlaybookEngine
import SystemTools

/// How long the leases of a cluster can do without a renewal.
struct LeaseSurvey: Sendable {
    /// False only if the cluster is known to have no lease other than that of the run lock.
    private(set) var mayHaveLeases = true
    /// The shortest granted time among the leases that were read, in seconds.
    private(set) var shortest: Int64?
    /// No lease ends if the renewals pause for fewer seconds than this. It is 0 unless all leases were read.
    private(set) var tolerance = 0.0

    /// Each lease costs a call to the leader.
    private static let mostRead = 1_000

    /// - Parameter readingTimes: false if it only matters whether there are leases.
    init(_ cluster: ClusterReader, readingTimes: Bool = true) async {
        let lock = cluster.lockLease
        guard let ids = await cluster.leasesIfKnown()?.filter({ $0 != lock.id }) else { return }
        mayHaveLeases = !ids.isEmpty
        guard ids.isEmpty || readingTimes && !cluster.isRecorded else { return }
        let read = try? await concurrently(Array(ids.prefix(Self.mostRead)), atMost: 16) {
            id async throws(StepFailure) in
            try await cluster.live.times(ofLease: id)
        }
        guard let living = read?.filter({ $0.ttl >= 0 }) else { return }
        shortest = living.map(\.grantedTTL).min()
        guard ids.count <= Self.mostRead else { return }
        // A holder may wait with its renewal until only a third of the granted time is left.
        let margins = living.map { min(Double($0.ttl), Double($0.grantedTTL) / 3) }
        tolerance = margins.reduce(lock.ttl / .seconds(3), min)
    }

    /// Whether no lease can end while the leader is blocked, even if that takes twice as long as expected.
    ///
    /// - Parameters:
    ///   - measured: the seconds that the other members suggest; nil if none was defragmented.
    ///   - estimated: the seconds that its size suggests, which are trusted only for the run's own lease.
    func outlastBlock(measured: Double?, estimated: Double) -> Bool {
        guard measured != nil || !mayHaveLeases else { return false }
        return 2 * (measured ?? estimated) < tolerance
    }
}
