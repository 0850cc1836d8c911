import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import SystemTools

/// How long the leases of a cluster can do without a renewal.
struct LeaseSurvey: Sendable {
    /// Why the leader must not be blocked, however short the block is expected to be.
    enum Danger: Equatable {
        /// With the granted time of the shortest lease in use.
        case shortLease(seconds: Int64)
        case unreadLeases
    }

    /// The shortest granted time among the leases that were read, in seconds.
    private(set) var shortest: Int64?
    /// The longest one.
    private(set) var longest: Int64?
    /// The shortest one among the leases that are in use: those with other keys than that of the run lock.
    private var shortestInUse: Int64?
    /// Whether every lease was read.
    private var isComplete = false
    /// Neither the run lock nor a lease that was read ends if the renewals pause for fewer seconds than this.
    private var tolerance: Double

    /// Each lease costs a call to the leader.
    private static let mostRead = 1_000
    private static let mostLists = 5
    private static let callsAtOnce = 32

    /// - Parameter readingTimes: false if it only matters whether there are leases.
    init(_ cluster: ClusterReader, readingTimes: Bool = true) async {
        let lock = cluster.lockLease
        tolerance = lock.ttl / .seconds(3)
        var read: Set<Int64> = []
        // A holder can move its key to a new lease meanwhile, as Kubernetes does, so the list is read again.
        for _ in 0..<Self.mostLists {
            guard let listed = await cluster.leasesIfKnown() else { return }
            let ids = listed.filter { $0 != lock.id && !read.contains($0) }
            isComplete = ids.isEmpty
            guard !isComplete, readingTimes, !cluster.isRecorded else { return }
            let chosen = Array(ids.prefix(Self.mostRead - read.count))
            let times = try? await independently(chosen) { id async throws(StepFailure) in
                try await cluster.live.times(ofLease: id)
            }
            guard let times else { return }
            await add(times.filter { $0.ttl >= 0 }, cluster)
            guard chosen.count == ids.count else { return }
            read.formUnion(ids)
        }
    }

    /// Nil if it is known that no lease in use is shorter than the longest block that the step allows.
    func danger(within limit: PlaybookDuration) -> Danger? {
        if let seconds = shortestInUse, Duration.seconds(seconds) < limit.duration {
            return .shortLease(seconds: seconds)
        }
        return isComplete ? nil : .unreadLeases
    }

    /// Whether no lease can end while the leader is blocked, even if that takes twice as long as expected.
    ///
    /// - Parameters:
    ///   - measured: the seconds that the other members suggest; nil if none was defragmented.
    ///   - estimated: the seconds that its size suggests, which are trusted only for the run's own lease.
    func outlastBlock(measured: Double?, estimated: Double) -> Bool {
        guard isComplete, measured != nil || shortest == nil else { return false }
        return 2 * (measured ?? estimated) < tolerance
    }

    /// A lease can have thousands of keys, so they are read only for the leases that could change the result.
    private mutating func add(_ leases: [LeaseTimeToLiveResponse], _ cluster: ClusterReader) async {
        for lease in leases {
            shortest = min(shortest ?? .max, lease.grantedTTL)
            longest = max(longest ?? 0, lease.grantedTTL)
            tolerance = min(tolerance, lease.margin)
        }
        let shorter = leases.filter { $0.grantedTTL < shortestInUse ?? .max }.sorted { $0.grantedTTL < $1.grantedTTL }
        if let lease = await Self.firstInUse(shorter, cluster) { shortestInUse = lease.grantedTTL }
    }

    /// A lease whose keys cannot be read counts as in use.
    private static func firstInUse(
        _ leases: [LeaseTimeToLiveResponse], _ cluster: ClusterReader
    ) async -> LeaseTimeToLiveResponse? {
        for start in stride(from: 0, to: leases.count, by: callsAtOnce) {
            let batch = Array(leases.dropFirst(start).prefix(callsAtOnce))
            let areInUse = await concurrently(batch) { lease -> Bool in
                guard let keys = try? await cluster.live.keys(ofLease: lease.id) else { return true }
                return keys.contains { $0 != cluster.lockKey }
            }
            if let index = areInUse.firstIndex(of: true) { return batch[index] }
        }
        return nil
    }
}

extension LeaseTimeToLiveResponse {
    /// The seconds that it can do without a renewal. A holder may wait until only a third of the granted time is left.
    fileprivate var margin: Double { min(Double(ttl), Double(grantedTTL) / 3) }
}
