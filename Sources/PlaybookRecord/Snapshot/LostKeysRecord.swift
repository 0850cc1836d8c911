import PlaybookLanguage

/// The keys that `undelete` can bring back.
package struct LostKeysRecord: Sendable, Codable {
    /// Raised when a field changes its meaning or is removed.
    package private(set) var schemaVersion = 1
    package private(set) var kind = "lost-keys"
    package private(set) var verdict = Verdict.done
    package private(set) var exitCode: Int32 = 0
    /// The revision from which on the changes are known; missing if only a backup was compared.
    package var firstRevision: Int64?
    /// The backup that the cluster was compared with.
    package var backup: String?
    package var keys: [Key]
    /// How many more there are.
    package var omitted: Int

    package init(firstRevision: Int64?, backup: String?, keys: [Key], omitted: Int) {
        (self.firstRevision, self.backup, self.keys, self.omitted) = (firstRevision, backup, keys, omitted)
    }

    package struct Key: Sendable, Codable {
        package enum Change: String, Sendable, Codable {
            case deleted, overwritten
        }

        package var key: KeyText
        /// The name of a Kubernetes object.
        package var object: String?
        package var change: Change
        /// Whether the key exists again, or still.
        package var exists: Bool
        /// The revision of the change, if it is known.
        package var revision: Int64?
        /// When the change arrived at a follower.
        package var time: Timestamp?
        /// Why it comes back only if it is named; nil if it is proposed.
        package var leftOut: String?

        package init(
            key: KeyText, object: String?, change: Change, exists: Bool, revision: Int64?, time: Timestamp?,
            leftOut: String? = nil
        ) {
            self.leftOut = leftOut
            (self.key, self.object, self.change) = (key, object, change)
            (self.exists, self.revision, self.time) = (exists, revision, time)
        }
    }
}
