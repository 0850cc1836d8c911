/// Why the leader hands over before it is defragmented. A blocked leader still replicates writes, but renews no leases. A
/// transfer drops the writes that are in flight, so it is made only if it protects something.
enum LeaderHandover: Equatable {
    /// The playbook asks for it, or a link is in doubt: if the rewrite crashed the leader, followers with a missing link
    /// might not elect a good successor.
    case always
    /// The block can last for all of `member-timeout`, and a lease may not.
    case forLease(LeaseSurvey.Danger)
    /// The expected time of the block endangers a longer lease, one without keys, or the run lock.
    case forLongBlock

    /// The rule of plans and runs. Nil if the leader stays.
    init?(
        order: Defragment.Order, hasSuccessor: Bool, areLinksSound: Bool, danger: LeaseSurvey.Danger?,
        leasesOutlastBlock: Bool
    ) {
        guard hasSuccessor, order != .keepLeader else { return nil }
        if order == .moveLeader || !areLinksSound {
            self = .always
        } else if let danger {
            self = .forLease(danger)
        } else if leasesOutlastBlock {
            return nil
        } else {
            self = .forLongBlock
        }
    }
}
