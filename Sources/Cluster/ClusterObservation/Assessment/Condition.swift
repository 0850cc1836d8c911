package import PlaybookLanguage
import PlaybookRecord

/// What an observation shows of one member.
package enum MemberState: Sendable, Equatable {
    case serving
    /// It does not respond to this host, but its peers hear it.
    case heard
    case neverStarted
    /// A certificate keeps its clients or its peers out, even if it still votes.
    case failedCertificate
    /// It responds, but has no leader or returns errors.
    case erroring
    case down
    /// Its silence says nothing about it: this host has no way to it, or its peers were not asked.
    case unknown
}

/// Something about a cluster that an operator may have to act on.
package enum Condition: Sendable {
    case noQuorum
    /// Voters return errors, or proxies in front of them do, so the quorum is unknown.
    case quorumUnknown
    case corruptAlarm
    /// A member in a state other than `serving` and `heard`.
    case member(MemberView, MemberState)
    /// A majority serves, but does not agree on a leader.
    case noLeader
    case diverged(RevisionDifference)
    case noSpaceAlarm
    /// An alarm that this version does not know.
    case otherAlarm(AlarmView.Name)
    /// A member that is listed as a voter, and has no vote.
    case mislisted(MemberView)
    case missingLink(MemberView, MemberView)
    case quotaNearlyFull(MemberView)
    /// A certificate in the last quarter of its lifetime.
    case certificateExpiring(Expiry)
    /// A learner that works, and has not been promoted.
    case learner(MemberView)
    case onlyMember

    /// The code of its entry in `attention`; nil if it raises none.
    package var code: AttentionCode? {
        switch self {
        case .noQuorum: .noQuorum
        case .quorumUnknown: .healthUnknown
        case .corruptAlarm: .corruptAlarm
        // What could not be read is no trouble, and an election ends by itself.
        case .member(_, .unknown), .noLeader, .otherAlarm, .learner, .onlyMember: nil
        case .member, .mislisted: .memberDown
        case .diverged: .membersDiffer
        case .noSpaceAlarm: .noSpaceAlarm
        case .missingLink: .peerLinkMissing
        case .quotaNearlyFull: .quotaNearlyFull
        case .certificateExpiring: .certificateExpiring
        }
    }

    /// Whether it fails `health`. The others are warnings, because the cluster still does its work.
    package var isUnhealthy: Bool {
        switch self {
        case .noQuorum, .quorumUnknown, .corruptAlarm, .member, .noLeader, .diverged, .noSpaceAlarm, .otherAlarm: true
        case .mislisted, .missingLink, .quotaNearlyFull, .certificateExpiring, .learner, .onlyMember: false
        }
    }

    /// The member that is out of order; nil for other conditions.
    package var faultyMember: MemberView? { if case .member(let member, _) = self { member } else { nil } }
}

/// A certificate that expires soon.
package struct Expiry: Sendable {
    /// Such as "the certificate of m1 (8e9…) expires on 2026-12-13, in 12 days".
    let words: String
    let help: String
    /// Whether it should have been renewed by now. A certificate that lives for a week always expires soon.
    let isOverdue: Bool

    /// Nil unless it expires within these days.
    init?(_ subject: String, _ expires: Timestamp?, at now: Timestamp, days: Int64, isOverdue: Bool, help: String) {
        guard let expires, expires.milliseconds < now.milliseconds + days * 86_400_000 else { return nil }
        let left = expires.milliseconds - now.milliseconds
        let hours = Int(left / 3_600_000)
        let span =
            hours >= 48 ? "\(hours / 24) days" : hours > 0 ? HumanValue.count(hours, "hour") : "less than an hour"
        let day = "\(expires)".prefix(10)
        words = left < 0 ? "\(subject) expired on \(day)" : "\(subject) expires on \(day), in \(span)"
        self.help = help
        self.isOverdue = isOverdue
    }
}
