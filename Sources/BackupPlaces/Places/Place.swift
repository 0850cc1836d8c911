package import PlaybookRecord

/// Where files are kept: the folders of this host, or a bucket. Names have slashes between their parts.
package protocol Place: Sendable {
    /// The files whose names begin with `prefix`, in no particular order.
    ///
    /// - Parameter enters: whether to look into a folder, by its name behind the prefix. A place that has no real folders
    ///   lists everything.
    func list(_ prefix: String, entering enters: @escaping @Sendable (String) -> Bool) async throws(BackupProblem)
        -> [StoredFile]
    /// Nil if there is no such file.
    func facts(of name: String) async throws(BackupProblem) -> StoredFacts?
    /// The first bytes of a file.
    func start(of name: String, count: Int) async throws(BackupProblem) -> [UInt8]
    /// Calls `take` with each piece of a file, and with the facts that arrive with it.
    func read(
        _ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void
    ) async throws(BackupProblem)
    /// Throws if the file cannot be written. Changes nothing.
    func check(_ name: String, replacing: Bool) async throws(BackupProblem)
    /// Begins a file. Use `Places.write`, which commits or discards it.
    func create(
        _ name: String, replacing: Bool, metadata: [String: String]
    ) async throws(BackupProblem) -> any UnfinishedFile
    /// Deletes a file; one that does not exist is no error.
    func delete(_ name: String) async throws(BackupProblem)
    /// The path with which this host opens the file; nil if it must be fetched.
    func path(of name: String) -> String?
    /// How many small files it is worth reading at a time.
    var readsAtOnce: Int { get }
}

extension Place {
    package var readsAtOnce: Int { 8 }
}

/// A file in a list.
package struct StoredFile: Sendable, Hashable {
    package var name: String
    package var bytes: Int64

    package init(name: String, bytes: Int64) { (self.name, self.bytes) = (name, bytes) }
}

/// What a place knows of one file.
package struct StoredFacts: Sendable {
    package var bytes: Int64
    package var modified: Timestamp?
    /// What was stored beside the content; a folder keeps nothing.
    package var metadata: [String: String] = [:]
    /// Whether the place does not let it be deleted yet.
    package var isLocked = false

    /// - Parameter modified: in seconds since 1970.
    package init(bytes: Int64, modified: Int?) {
        self.bytes = bytes
        self.modified = modified.map { Timestamp(milliseconds: Int64(min(max($0, 0), Int(UInt32.max))) * 1000) }
    }
}

/// A file that exists when it is committed, and not before.
package protocol UnfinishedFile: AnyObject {
    func write(_ bytes: [UInt8]) async throws(BackupProblem)
    func commit() async throws(BackupProblem)
    /// Leaves nothing behind, unless the file is committed.
    func discard() async
}
