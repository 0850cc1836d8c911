import EtcdClient
import EtcdSnapshot
import PlaybookRecord

/// The changes of one watch that are not stored yet, and what the cluster has answered meanwhile.
package struct ChangeRecorder: Sendable {
    private(set) var segment: ChangeSegment
    /// The digest of the last revision's changes; nil if they are not known.
    private(set) var digest: String?
    /// Whether the cluster is known to have the past of this history. Nothing is stored before that.
    private(set) var isConfirmed: Bool
    /// The revision at which the watch starts.
    package let start: Int64
    /// The members that have answered since the watch last changed its member, and that member.
    var senders: Set<UInt64>
    var watched: UInt64
    /// Leases whose durations are not known yet.
    private(set) var newLeases: Set<Int64> = []
    private var knownLeases: Set<Int64> = []
    /// Everything that the cluster had at this time has arrived.
    private(set) var complete: Timestamp?
    /// Answers whose revisions have not arrived yet.
    private var awaited: [(look: ClusterLook, asked: Timestamp)] = []
    private var arrived: Timestamp
    /// When the last file was stored; nil before the first.
    private var stored: Timestamp?
    /// When to count the keys again.
    private var nextCount: ClosedRange<Timestamp>?

    /// - Parameter repeatsLast: whether the last known revision comes again, and shows if this is still the same past.
    init(_ state: ContinuousBackupState, after look: ClusterLook, repeatsLast: Bool, now: Timestamp) {
        segment = ChangeSegment(cluster: look.cluster, first: state.revision + 1)
        senders = [look.member]
        watched = look.member
        (start, digest) = repeatsLast ? (state.revision, state.digest) : (state.revision + 1, nil)
        isConfirmed = digest == nil
        arrived = now
    }

    /// Adds the changes of a revision.
    ///
    /// - Throws: `otherCluster` if it is not the one that was known, and `compacted` if revisions are missing.
    mutating func take(_ update: WatchUpdate, at now: Timestamp) throws(EtcdError) {
        let changes = update.events.map { ChangeSegment.Change($0) }
        let digest = ChangeSegment.digest(update.revision, changes)
        guard isConfirmed || update.revision == segment.last && digest == self.digest else {
            throw EtcdError(
                .otherCluster, "the cluster's changes at revision \(segment.last) differ from the changes seen earlier",
                outcome: .refused)
        }
        // Every revision has a change. Old servers leave some out for a slow reader.
        guard update.revision <= segment.last + 1 else {
            throw EtcdError(.compacted, "the server skipped revision \(segment.last + 1)", outcome: .refused)
        }
        isConfirmed = true
        self.digest = digest
        guard update.revision > segment.last else { return }
        segment.add(update.revision, changes, at: now.milliseconds)
        arrived = now
        for lease in update.events.lazy.map(\.keyValue.lease) where lease != 0 && knownLeases.insert(lease).inserted {
            newLeases.insert(lease)
        }
        settle()
    }

    /// Adds an answer of the cluster.
    ///
    /// - Throws: `otherCluster` if it is not the one that is followed, and `watchCancelled` if the watch is silent.
    mutating func take(_ look: ClusterLook, asked: Timestamp, answered: Timestamp) throws(EtcdError) {
        guard look.cluster == segment.cluster else {
            throw EtcdError(.otherCluster, "the cluster ID has changed", outcome: .refused)
        }
        guard look.revision >= segment.last else {
            throw EtcdError(
                .otherCluster, "the revision of the cluster went back from \(segment.last) to \(look.revision)",
                outcome: .refused)
        }
        guard
            isConfirmed && awaited.isEmpty
                || answered.since(max(arrived, awaited.first?.asked ?? arrived)) <= .seconds(60)
        else {
            throw EtcdError(
                .watchCancelled, "the watch delivers no events, although the cluster has new changes", outcome: .refused
            )
        }
        segment.look(look.revision, at: asked.milliseconds)
        if look.revision == segment.last { segment.mark(answered.milliseconds) }
        awaited = awaited.suffix(100) + [(look, asked)]
        settle()
    }

    private mutating func settle() {
        guard isConfirmed else { return }
        while let (look, asked) = awaited.first, look.revision <= segment.last {
            awaited.removeFirst()
            complete = asked
            guard let keys = look.keys else { continue }
            segment.counts = [ChangeSegment.KeyCount(revision: look.revision, keys: keys)]
        }
    }

    /// Whether the next look also counts the keys.
    func isCountDue(at now: Timestamp) -> Bool { nextCount?.contains(now) != true }

    /// etcd walks through all keys to count them. That takes a thousandth of its time at most.
    mutating func noteCount(from asked: Timestamp, to answered: Timestamp) {
        nextCount = answered...answered.adding(min(max(answered.since(asked) * 1000, .zero), .seconds(600)))
    }

    mutating func learn(lease: Int64, seconds: Int64?) {
        newLeases.remove(lease)
        if let seconds { segment.add(lease: lease, seconds: seconds) }
    }

    /// Whether there is anything to store.
    var hasNews: Bool { isConfirmed && !segment.marks.isEmpty }

    /// Without changes, the store still learns every five minutes that there are none.
    func isWorthStoring(at now: Timestamp) -> Bool {
        hasNews && (segment.count > 0 || stored.map { now.since($0) >= .seconds(300) || now < $0 } ?? true)
    }

    /// The times in one file must not go back.
    func mustBeStored(before now: Timestamp) -> Bool {
        segment.size >= 8 << 20 || now.milliseconds < segment.marks.last?.time ?? .min
    }

    /// Begins the next file.
    mutating func next(at now: Timestamp) {
        let counts = segment.counts
        segment = ChangeSegment(cluster: segment.cluster, first: segment.last + 1)
        segment.counts = counts
        stored = now
        // Their durations can be stored twice, and memory is limited.
        if knownLeases.count > 100_000 { knownLeases = [] }
    }
}

extension ChangeSegment.Change {
    fileprivate init(_ event: WatchEvent) {
        let pair = event.keyValue
        self.init(
            key: pair.key,
            written: event.kind == .delete
                ? nil
                : Written(
                    value: pair.value, created: pair.createRevision, version: pair.version, lease: pair.lease))
    }
}
