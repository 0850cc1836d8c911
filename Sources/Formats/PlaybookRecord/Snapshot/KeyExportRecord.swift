/// The result of `snapshot export`.
package struct KeyExportRecord: Sendable, Codable {
    /// Raised when a field changes its meaning or is removed.
    package private(set) var schemaVersion = 1
    package private(set) var kind = "key-export"
    package private(set) var verdict = Verdict.done
    package private(set) var exitCode: Int32 = 0
    /// The file that was written.
    package var path: String
    /// The snapshot.
    package var source: String
    package var keys: Int
    /// The revision of the snapshot.
    package var revision: Int64

    package init(path: String, source: String, keys: Int, revision: Int64) {
        self.path = path
        self.source = source
        self.keys = keys
        self.revision = revision
    }
}
