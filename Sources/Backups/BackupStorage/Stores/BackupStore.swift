package import PlaybookRecord

/// Where files are kept: the folders of this host, or a bucket. Names have slashes between their parts.
package protocol BackupStore: Sendable {
    /// The files whose names begin with `prefix`, in no particular order.
    ///
    /// - Parameter withFolders: whether to list the files further down too, at least as deep as a `follow` process
    ///   writes them. A store that has no real folders then lists everything.
    func list(_ prefix: String, withFolders: Bool) async throws(BackupProblem) -> Listing
    /// Nil if there is no such file.
    func facts(of name: String) async throws(BackupProblem) -> StoredFacts?
    /// The same without the metadata, which can take a request of its own.
    func size(of name: String) async throws(BackupProblem) -> StoredFacts?
    /// The first bytes of a file.
    func start(of name: String, count: Int) async throws(BackupProblem) -> [UInt8]
    /// Calls `take` with each piece of a file, and with the facts that arrive with it.
    func read(
        _ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void
    ) async throws(BackupProblem)
    /// Throws if the file cannot be written. Changes nothing.
    func check(_ name: String, replacing: Bool) async throws(BackupProblem)
    /// Begins a file. Use `BackupStores.write`, which commits or discards it.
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

extension BackupStore {
    package var readsAtOnce: Int { 8 }

    package func size(of name: String) async throws(BackupProblem) -> StoredFacts? { try await facts(of: name) }
}

/// A store at which a request for many files takes little longer than one for a single file.
///
/// Names are below the folder, which ends in a slash.
package protocol BatchStore: BackupStore {
    /// Copies files of this host, in the order of their names. None is ever visible in part.
    func send(_ names: [String], from local: String, to folder: String) async throws(BackupProblem)
    /// Copies files to this host, and leaves out those that do not exist.
    func fetch(_ names: [String], from folder: String, to local: String) async throws(BackupProblem)
    func delete(_ names: [String], in folder: String) async throws(BackupProblem)
    /// The facts of listed files, with their metadata but without their dates; nil if each must be asked for alone.
    func facts(of files: [StoredFile], in folder: String) async throws(BackupProblem) -> [StoredFacts]?
}

extension BatchStore {
    package func facts(of files: [StoredFile], in folder: String) async throws(BackupProblem) -> [StoredFacts]? { nil }
}

/// The files that a store has shown.
package struct Listing: Sendable {
    package var files: [StoredFile]
    /// What could not be looked at, each with the reason and what to do.
    package var gaps: [String] = []
    /// The symlinks with the name of a snapshot that lead to no listed file.
    var skipped: [SkippedFile] = []

    package init(_ files: [StoredFile] = []) { self.files = files }

    /// Notes a folder that cannot be listed. Many disks have a closed `lost+found`, which has no backups.
    mutating func addClosed(_ folder: BackupAddress, _ reason: String) {
        guard !folder.name.hasSuffix("lost+found/") else { return }
        gaps.append("\(folder) cannot be listed (\(reason)), so backups in it are left out; check its permissions")
    }
}

/// A file in a list.
package struct StoredFile: Sendable, Hashable {
    package var name: String
    package var bytes: Int64

    package init(name: String, bytes: Int64) {
        self.name = name
        self.bytes = bytes
    }
}

/// What a store knows of one file.
package struct StoredFacts: Sendable {
    package var bytes: Int64
    package var modified: Timestamp?
    /// What was stored beside the content; a folder keeps nothing.
    package var metadata: [String: String] = [:]
    /// Whether the store does not let it be deleted yet.
    package var isLocked = false
    /// Whether the store keeps its data after a deletion, which then frees no space.
    package var isVersioned = false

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
