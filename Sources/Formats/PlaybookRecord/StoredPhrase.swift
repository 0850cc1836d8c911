/// The phrases that reports recognise in a record, shared with the code that writes them.
///
/// Journals and JSON reports keep notes, warnings and states as plain text, so a record that is read back has no field
/// for these facts. If a phrase is reworded, reports no longer recognise it in the files of earlier releases.
package enum StoredPhrase {
    /// Begins the moment of a quorum margin at which no change is under way.
    package static let beforeChange = "before "

    /// The states in effects on authentication.
    package static let user = "a user"
    package static let role = "a role"
    package static let newRole = "a role without permissions"
    package static let authenticationOff = "off"

    /// Precedes the peer URLs in the state of a member.
    package static func memberAt(isLearner: Bool) -> String { isLearner ? "learner at " : "voter at " }

    /// Precedes the newest revision in the state after a compaction.
    package static func historyStart(_ revision: Int64) -> String { "history starts at revision \(revision) of" }
}
