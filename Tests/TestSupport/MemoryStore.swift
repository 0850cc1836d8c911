package import BackupStorage
import ObjectStorage
import Synchronization

/// A store whose files are in memory.
package final class MemoryStore: BackupStore {
    private struct State {
        var files: [String: (bytes: [UInt8], metadata: [String: String])] = [:]
        var isAway = false
        var deniesReading = false
        var areFilesClosed = false
        var capacity = Int.max
        var afterWrite: @Sendable () -> Void = {}

        var size: Int { files.values.reduce(0) { $0 + $1.bytes.count } }
    }

    private let state = Mutex(State())

    private let hasPaths: Bool

    /// - Parameter hasPaths: whether it stands for a folder of this host.
    package init(hasPaths: Bool = false) { self.hasPaths = hasPaths }

    /// All files, without their metadata.
    package var content: [String: [UInt8]] {
        get { state.withLock { $0.files.mapValues(\.bytes) } }
        set { state.withLock { $0.files = newValue.mapValues { ($0, [:]) } } }
    }

    /// Calls `body` whenever a file was written or deleted.
    package func afterEachWrite(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.afterWrite = body } }

    /// From now on, it is full with so many more bytes.
    package func leaveRoom(_ bytes: Int) { state.withLock { $0.capacity = $0.size + bytes } }

    /// The names of all files, in their order.
    package var names: [String] { state.withLock { $0.files.keys.sorted() } }

    /// Whether each request fails, as with a store that cannot be reached.
    package var isAway: Bool {
        get { state.withLock { $0.isAway } }
        set { state.withLock { $0.isAway = newValue } }
    }

    /// Lets listings and looks at files fail, as with keys that may only write.
    package func denyReading() { state.withLock { $0.deniesReading = true } }

    /// Lets reads of the files fail, and not the listings.
    package func closeFiles() { state.withLock { $0.areFilesClosed = true } }

    private func expectReadable() throws(BackupProblem) {
        if state.withLock(\.deniesReading) { throw BackupProblem(.denied, "the place denies reading") }
    }

    /// The content of a file, also while the store is away.
    package subscript(name: String) -> [UInt8]? {
        get { state.withLock { $0.files[name]?.bytes } }
        set {
            state.withLock { state in state.files[name] = newValue.map { ($0, state.files[name]?.metadata ?? [:]) } }
        }
    }

    private func asking<Value: Sendable>(_ work: (inout State) -> Value) throws(BackupProblem) -> Value {
        guard !isAway else { throw BackupProblem(.unreachable, "the place is away") }
        return state.withLock { work(&$0) }
    }

    package func list(_ prefix: String, withFolders: Bool) throws(BackupProblem)
        -> Listing
    {
        try expectReadable()
        let files = try asking {
            $0.files.filter { $0.key.hasPrefix(prefix) }.map {
                StoredFile(name: $0.key, bytes: Int64($0.value.bytes.count))
            }
        }
        return Listing(files)
    }

    package func facts(of name: String) throws(BackupProblem) -> StoredFacts? {
        try expectReadable()
        guard let file = try asking({ $0.files[name] }) else { return nil }
        var facts = StoredFacts(bytes: Int64(file.bytes.count), modified: nil)
        facts.metadata = file.metadata
        return facts
    }

    package func start(of name: String, count: Int) throws(BackupProblem) -> [UInt8] {
        if state.withLock(\.areFilesClosed) { throw BackupProblem(.store, "\(name) cannot be opened") }
        guard let file = try asking({ $0.files[name] }) else { throw BackupProblem(.store, "\(name) does not exist") }
        return Array(file.bytes.prefix(count))
    }

    package func read(_ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void)
        async throws(BackupProblem)
    {
        let bytes = try start(of: name, count: .max)
        try await take(bytes, try facts(of: name) ?? StoredFacts(bytes: 0, modified: nil))
    }

    package func check(_ name: String, replacing: Bool) throws(BackupProblem) {
        guard try asking({ $0.files[name] }) == nil || replacing else { throw BackupProblem(.store, "\(name) exists") }
    }

    package func create(_ name: String, replacing: Bool, metadata: [String: String]) -> any UnfinishedFile {
        File { bytes throws(BackupProblem) in
            try self.check(name, replacing: replacing)
            guard try self.asking({ $0.capacity == .max || $0.size + bytes.count <= $0.capacity }) else {
                throw BackupProblem(StoreError(.full, "the place is full"))
            }
            try self.asking { $0.files[name] = (bytes, metadata) }
            self.state.withLock { $0.afterWrite }()
        }
    }

    package func delete(_ name: String) throws(BackupProblem) {
        try asking { $0.files[name] = nil }
        state.withLock { $0.afterWrite }()
    }

    package func path(of name: String) -> String? { hasPaths ? name : nil }

    private final class File: UnfinishedFile {
        private var bytes: [UInt8] = []
        private let keep: ([UInt8]) throws(BackupProblem) -> Void

        init(_ keep: @escaping ([UInt8]) throws(BackupProblem) -> Void) { self.keep = keep }

        func write(_ more: [UInt8]) { bytes += more }
        func commit() throws(BackupProblem) { try keep(bytes) }
        func discard() {}
    }
}
