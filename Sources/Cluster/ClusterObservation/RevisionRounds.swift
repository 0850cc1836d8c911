/// The statuses of the members, read in rounds, and what they prove about lost writes.
///
/// Members with the same data have the same revision at the same raft index, and one entry adds at most one revision.
/// etcd reads the fields of a status one after the other, so a status gives only two bounds: its revision is at most
/// that of its committed index, and the revision in the member's next status is at least that of its applied index.
/// Neither bound depends on time, so lag, load and pauses prove nothing.
package struct RevisionRounds: Sendable {
    /// One member has a lower revision than another member's status allows.
    package struct Gap: Sendable, Hashable {
        package let behind: UInt64
        package let ahead: UInt64

        package init(behind: UInt64, ahead: UInt64) {
            self.behind = behind
            self.ahead = ahead
        }
    }

    /// The statuses of each round, by the member IDs in their headers.
    private var rounds: [[UInt64: MemberStatus]] = []
    /// The gaps that the rounds prove.
    package private(set) var proven: Set<Gap> = []

    package init() {}

    var count: Int { rounds.count }

    /// Adds a round that began after the previous round had ended.
    package mutating func add(_ statuses: [UInt64: MemberStatus]) {
        let round = statuses.filter { $0.value.isComparable }
        let previous = rounds.last ?? [:]
        rounds.append(round)
        for (id, status) in round {
            // The applied index falls only if the member has restarted.
            guard let applied = previous[id]?.raftAppliedIndex, applied <= status.raftAppliedIndex else { continue }
            for (other, witness) in rounds.suffix(Self.memory).joined() where other != id {
                guard witness.exceeds(revision: status.revision, at: applied) else { continue }
                proven.insert(Gap(behind: id, ahead: other))
            }
        }
    }

    /// Whether further rounds are unlikely to prove more.
    package var isSettled: Bool {
        guard let last = rounds.last else { return false }
        if last.count < 2 { return true }
        guard proven.isEmpty else {
            let placed = Set(proven.flatMap { [$0.behind, $0.ahead] })
            return placed.isSuperset(of: last.keys) && suspected.isSubset(of: proven)
        }
        return Self.agree(Array(last.values)) || count >= Self.memory && suspected.isEmpty
    }

    /// Whether these members have the same revision at the same applied index.
    static func agree(_ statuses: [MemberStatus]) -> Bool {
        Set(statuses.map(\.revision)).count <= 1 && Set(statuses.map(\.raftAppliedIndex)).count <= 1
    }

    /// The gaps that the latest rounds would prove if etcd read all fields of a status at once.
    private var suspected: Set<Gap> {
        let latest = Array(rounds.suffix(Self.memory).joined())
        var gaps: Set<Gap> = []
        for (id, status) in latest {
            for (other, witness) in latest where other != id {
                guard witness.exceeds(revision: status.revision, at: status.raftAppliedIndex) else { continue }
                gaps.insert(Gap(behind: id, ahead: other))
            }
        }
        return gaps
    }

    /// How many rounds are compared with each other.
    private static let memory = 3
}

extension MemberStatus {
    /// A member that has restarted knows its committed index only after it has heard from a leader.
    fileprivate var isComparable: Bool { leader != 0 && raftAppliedIndex > 0 && raftIndex > 0 }

    /// Whether its revision is out of reach for another member, even if each entry after that index is a write.
    fileprivate func exceeds(revision other: Int64, at index: UInt64) -> Bool {
        guard other >= 0, revision > other else { return false }
        let entries = raftIndex > index ? raftIndex - index : 0
        return UInt64(revision - other) > entries
    }
}
