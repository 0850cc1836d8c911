/// The result of `snapshot restore`.
package struct RestoreRecord: Sendable, Codable {
    /// Raised when a field changes its meaning or is removed.
    package private(set) var schemaVersion = 1
    package private(set) var kind = "restore"
    package private(set) var verdict = Verdict.done
    package private(set) var exitCode: Int32 = 0
    /// The snapshot file.
    package var path: String
    /// The id of the new cluster, in lower-case hexadecimal.
    package var cluster: String
    package var token: String
    /// The revision of the restored data.
    package var revision: Int64
    package var keys: Int
    package var members: [Member]
    /// What the new cluster has from the old one, and what to do about it.
    package var notes: [String]
    /// What was restored, if the address has several backups.
    package var chosen: ChoiceRecord?
    /// The command that makes the new cluster the owner of the old one's backups; nil if none is needed.
    package var adoption: [String]?

    package init(
        path: String, cluster: String, token: String, revision: Int64, keys: Int, members: [Member], notes: [String]
    ) {
        self.path = path
        self.cluster = cluster
        self.token = token
        self.revision = revision
        self.keys = keys
        self.members = members
        self.notes = notes
    }

    /// A member whose data was written.
    package struct Member: Sendable, Codable {
        package var name: String
        /// Lower-case hexadecimal.
        package var id: String
        package var dataDir: String
        package var walDir: String?
        /// How to start it.
        package var command: [String]

        package init(name: String, id: String, dataDir: String, walDir: String?, command: [String]) {
            self.name = name
            self.id = id
            self.dataDir = dataDir
            self.walDir = walDir
            self.command = command
        }
    }
}
