package import PlaybookLanguage

/// A safety rule that must hold immediately before an effect.
///
/// The guards of an effect follow only from its change, in ``Change/facts``; no flag disables one. The playbook's
/// overrides (`allow-downtime`, `even-if-healthy`, …) are part of the effect, and guards take them into account.
package enum Guard: Sendable, Hashable {
    /// The member that a file is read from returns its status. A missing leader, missing quorum or an alarm only causes
    /// a warning.
    case sourceAnswers(MemberReference?)
    /// There is a leader, and a majority of the voters responds.
    case leaderAndQuorum
    /// No CORRUPT alarm is raised, except for the member `except`.
    case noCorruption(except: MemberReference?)
    /// Every voter works. Only warns if downtime is accepted, or if the cluster is out of space.
    case votersHealthy
    /// Every voter is healthy, or the release accepts a new member while one is not.
    case mayAddMember
    /// Every voter works, or enough of them do for a majority with one more voter.
    case mayPromote
    /// No voter lags far behind the leader. Only warns in the same cases.
    case votersCaughtUp
    /// The learner does not lag far behind the leader. Only warns, because the action waits for it or fails.
    case learnerCaughtUp(MemberReference)
    /// The other voters have quorum without this one.
    case othersHaveQuorum(MemberReference)
    /// The member's release has no known bug that corrupts data in a defragmentation.
    case safeToDefragment(MemberReference)
    /// After the removal a majority is healthy; a healthy member is removed only with an override.
    case removable(MemberReference)
    /// There is no other learner: releases before 3.6 accept one at a time, later ones as many as `--max-learners`
    /// allows.
    case onlyLearner
    /// Does not add a second voter to a cluster of one member.
    case notSecondVoter
    /// The target is a healthy voter, reaches every working voter, and has no much slower disk than the leader.
    case canLead(MemberReference)

    /// The name of the guard that judges users and roles. Their actions check it, once for all changes of a step.
    package static let noLockout = "no-lockout"

    package var name: String {
        switch self {
        case .sourceAnswers: "source-answers"
        case .leaderAndQuorum: "leader-and-quorum"
        case .noCorruption: "no-corruption"
        case .votersHealthy, .mayAddMember, .mayPromote: "voters-healthy"
        case .votersCaughtUp: "voters-in-step"
        case .learnerCaughtUp: "learner-in-step"
        case .othersHaveQuorum: "others-have-quorum"
        case .safeToDefragment: "release-safe-to-defragment"
        case .removable: "removable"
        case .onlyLearner: "only-learner"
        case .notSecondVoter: "not-second-voter"
        case .canLead: "can-lead"
        }
    }
}

/// The verdict of a guard on an effect, with the reason.
package struct GuardVerdict: Sendable, Hashable, Codable {
    /// The guard's name, for example `voters-healthy`.
    @Exact package var name: String
    package var ruling: Ruling
    /// The observed state, in words.
    package var detail: String
    /// What to do about a refusal; it is not stored.
    @Unpublished package var remedy: Remedy?

    package init(_ name: String, _ ruling: Ruling, _ detail: String) {
        self.name = name
        self.ruling = ruling
        self.detail = detail
    }

    package enum Ruling: String, Sendable, Hashable, Codable {
        case holds
        /// The rule is not met, but that does not prevent the effect.
        case warns
        case refuses
    }
}

/// How many voters are available at one point of a plan, and how many are required.
package struct QuorumMargin: Sendable, Hashable, Codable {
    package var voters: Int
    package var available: Int
    /// When this is, in words that complete "while …".
    package var what: String

    package init(voters: Int, available: Int, what: String) {
        self.voters = voters
        self.available = available
        self.what = what
    }

    /// The majority of the voters.
    package var quorum: Int { voters / 2 + 1 }
    /// How many more voters could fail; negative if quorum is lost.
    package var margin: Int { available &- quorum }
}
