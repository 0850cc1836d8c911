import Digests
import KubernetesObjects

/// Computes a ``DatabaseSummary`` from all items of a database.
struct SummaryBuilder {
    private(set) var summary = DatabaseSummary()
    private var hash = CRC32C()
    private(set) var live = LiveKeys()
    private var newSize: TreeSize
    private var newPages = 0
    private let pageSize: Int
    private(set) var history: HistoryCheck
    /// Whether the caller needs each change of a key. If not, changes are applied in groups, which is much faster.
    var reportsChanges = false
    private var waiting: [HashedItem] = []

    /// - Parameter compacted: the revision up to which history was compacted.
    init(pageSize: Int, compacted: Int64 = .max) {
        self.pageSize = pageSize
        history = HistoryCheck(compacted: compacted)
        newSize = TreeSize(pageSize: pageSize)
    }

    mutating func begin(_ bucket: DatabaseBucket) {
        hash.update(bucket.name)
        newPages += newSize.pages
        newSize = TreeSize(pageSize: pageSize)
    }

    /// Returns false if etcd does not write such an item into this bucket.
    ///
    /// - Parameter body: is called with a change of a key, and with the size of the change before.
    mutating func add(
        _ item: BoltPage.Item, to bucket: DatabaseBucket, _ body: (StoredItem, UInt32?) -> Void
    ) -> Bool {
        hash.update(item.bytes)
        newSize.add(keySize: item.keySize, valueSize: item.bytes.count - item.keySize)
        summary.items += 1
        switch bucket.kind {
        case .key: return add(StoredItem(item), body)
        case .meta:
            summary.compactRevision = max(summary.compactRevision, CompactRevision.read(item) ?? 0)
            addFact(item.key, item.value)
        case .cluster: addClusterFact(item.key, item.value)
        case .members: return append(DatabaseMember(json: item.value), to: \.members)
        case .alarm: return append(DatabaseAlarm(item.key), to: \.alarms)
        case .auth:
            if item.key.elementsEqual("authEnabled".utf8) { summary.isAuthEnabled = item.value.first == 1 }
        case .authUsers: summary.users += 1
        case .authRoles: summary.roles += 1
        case .lease: summary.leases += 1
        case .membersRemoved, nil: break
        }
        return true
    }

    /// - Parameter pages: how many pages are in use.
    func finish(_ meta: BoltMeta, pages: Int) -> DatabaseSummary {
        var summary = summary
        summary.hash = hash.value
        summary.keys = live.count
        // A compaction can remove the newest change, if that was a deletion.
        summary.revision = max(summary.revision, summary.compactRevision)
        let size = Int64(pageSize)
        summary.size = Int64(meta.pageCount) * size
        summary.free = (Int64(meta.pageCount) - Int64(pages) - Int64(BoltMeta.copies)) * size
        // One more page has the buckets.
        summary.sizeAfterRewrite = Int64(newPages + newSize.pages + BoltMeta.copies + 1) * size
        return summary
    }

    private mutating func append<Fact>(_ fact: Fact?, to list: WritableKeyPath<DatabaseSummary, [Fact]>) -> Bool {
        guard let fact else { return false }
        summary[keyPath: list].append(fact)
        return true
    }

    private mutating func add(_ item: StoredItem?, _ body: (StoredItem, UInt32?) -> Void) -> Bool {
        guard let item else { return false }
        summary.revision = item.revision
        if !summary.hasKubernetesKeys { summary.hasKubernetesKeys = KubernetesRoot(ofBytes: item.key) != nil }
        let hashed = HashedItem(item)
        if reportsChanges {
            let previous = apply(hashed)
            if hashed.hasKey { body(item, previous) }
        } else {
            waiting.append(hashed)
            if waiting.count == 256 { applyWaiting() }
        }
        return true
    }

    /// Applies the changes of keys that were added. Call it after the last item.
    mutating func applyWaiting() {
        live.prepare(waiting)
        for index in waiting.indices { _ = apply(waiting[index]) }
        waiting.removeAll(keepingCapacity: true)
    }

    /// Returns the size of the key's previous change; nil if the key did not exist.
    private mutating func apply(_ item: HashedItem) -> UInt32? {
        history.take(item)
        guard item.hasKey else { return nil }
        let previous = live.apply(item, item.size)
        if !item.isDeletion { history.check(item, after: previous?.version) }
        return previous?.number
    }

    private mutating func addFact(_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        switch String(decoding: name, as: UTF8.self) {
        case "consistent_index" where value.count == 8: summary.consistentIndex = value.bigInteger64(at: 0)
        case "term" where value.count == 8: summary.term = value.bigInteger64(at: 0)
        case "storageVersion": summary.storageVersion = String(decoding: value, as: UTF8.self)
        default: break
        }
    }

    private struct Downgrade: Decodable {
        var enabled: Bool?
        var target: String?

        enum CodingKeys: String, CodingKey {
            case enabled
            case target = "target-version"
        }
    }

    private mutating func addClusterFact(_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        switch String(decoding: name, as: UTF8.self) {
        case "clusterVersion": summary.clusterVersion = String(decoding: value, as: UTF8.self)
        case "downgrade":
            if let downgrade = Downgrade(json: value), downgrade.enabled == true {
                summary.downgradeTarget = downgrade.target
            }
        default: break
        }
    }
}

/// Finds changes that are missing. If a database is copied while etcd writes to it, the copy can consist of pages from
/// different moments: each page is good, but changes between them are gone.
struct HistoryCheck {
    /// After this revision, a database has every change.
    private let compacted: Int64
    private var revision: Int64
    private var subRevision: Int64 = 0
    private var missing: Int64 = 0
    private var firstMissing: Int64 = 0

    init(compacted: Int64) {
        self.compacted = compacted
        // The first change of a cluster has the revision 2.
        revision = max(compacted, 1)
    }

    /// Takes the next item, in the order of the revisions.
    mutating func take(_ item: HashedItem) {
        guard item.revision > compacted else { return }
        if item.revision == revision {
            // The changes of a transaction are counted from 0.
            if item.subRevision != subRevision &+ 1 { note(revision, 1) }
        } else {
            let skipped = item.revision - revision - 1
            if skipped > 0 { note(revision + 1, skipped) }
            if item.subRevision != 0 { note(item.revision, 1) }
        }
        revision = item.revision
        subRevision = item.subRevision
    }

    /// Checks the version of a key, which is counted from 1 since the key was created.
    ///
    /// - Parameter previous: the version before this change; nil if the key did not exist.
    mutating func check(_ item: HashedItem, after previous: UInt32?) {
        guard item.revision > compacted, missing == 0 else { return }
        if item.version != (previous ?? 0) &+ 1 { note(item.revision - 1, 1) }
    }

    private mutating func note(_ revision: Int64, _ count: Int64) {
        if missing == 0 { firstMissing = revision }
        missing = missing.addingReportingOverflow(count).overflow ? .max : missing + count
    }

    /// What is missing; completes "the file is damaged: …".
    var gap: String? {
        guard missing > 0 else { return nil }
        let what = missing == 1 ? "a change is missing, at" : "\(missing) changes are missing, beginning at"
        return "\(what) revision \(firstMissing). Perhaps the file was copied while etcd wrote to it"
    }
}
