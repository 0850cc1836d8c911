import SystemTools

/// How a snapshot is restored.
public struct RestoreOptions: Sendable, Hashable {
    /// By how much the revision is raised; 0 for no change.
    ///
    /// Without this, revisions go back, and watchers of the old cluster wait for revisions that they already know. With it,
    /// all older revisions count as compacted, so that these watchers are told to read again. This is what `etcdutl snapshot
    /// restore` does with `--bump-revision` and `--mark-compacted`.
    public var bumpRevision: Int64 = 0
    /// Whether a digest that is missing or does not match is accepted.
    public var skipsHashCheck = false
    /// Whether authentication is off in the new cluster. The users and roles stay.
    public var disablesAuthentication = false

    /// The revision stays, and the digest must match.
    public init() {}
}

/// Where the data of a restored member is written.
public struct RestoredFolder: Sendable, Hashable {
    /// The name of the member.
    public var member: String
    /// The data folder of the member, as in `--data-dir`. It must be empty or not exist.
    public var data: String
    /// The folder of its write-ahead log, as in `--wal-dir`; nil for the usual one in the data folder.
    public var wal: String?

    /// The folders of a member.
    public init(member: String, data: String, wal: String? = nil) {
        self.member = member
        self.data = data
        self.wal = wal
    }

    /// Checks that the folders are empty and can be written, without changing anything.
    package func check() throws(SnapshotError) { try DataFolder.check(self, size: 0) }
}

extension EtcdDatabase {
    /// Writes data folders for members of a new cluster.
    ///
    /// The data appears only after the whole snapshot was checked, and nothing remains of a restore that fails. Members of
    /// the same cluster can be restored one by one, as long as the cluster, the snapshot and the options are the same.
    ///
    /// - Parameters:
    ///   - cluster: the new cluster.
    ///   - folders: the members to restore, which can be some of the cluster's.
    ///   - options: what to change.
    ///   - isCancelled: is called often; if it returns true, the restore ends with ``SnapshotError/Kind/cancelled``.
    /// - Returns: what the snapshot contains. Alarms, users and leases are in the new cluster too.
    @discardableResult
    public func restore(
        _ cluster: RestoredCluster, to folders: [RestoredFolder], options: RestoreOptions = RestoreOptions(),
        isCancelled: () -> Bool = { false }
    ) throws(SnapshotError) -> Verification {
        for folder in folders { _ = try cluster.chosen(folder.member) }
        return try write(folders, isCancelled) { _ in (cluster, options) }.found
    }

    /// The new cluster, and what to change in its data.
    typealias RestoreTarget = (cluster: RestoredCluster, options: RestoreOptions)

    /// Writes the folders under temporary names while the digest is computed, and renames them if it matches.
    ///
    /// - Parameter decide: chooses the target for a snapshot with this content.
    func write(
        _ folders: [RestoredFolder], _ isCancelled: () -> Bool,
        decide: (DatabaseSummary) throws(SnapshotError) -> RestoreTarget
    ) throws(SnapshotError) -> (found: Verification, target: RestoreTarget) {
        var staged: [DataFolder] = []
        // The first folder may have created the parent of all, and can remove it only when the others are gone.
        defer { for folder in staged.reversed() { folder.discard() } }
        var failure: SnapshotError?
        let (found, target) = try verify { (summary) throws(SnapshotError) -> RestoreTarget in
            let target = try decide(summary)
            if let knownDigest { try checkDigest(knownDigest, target.options) }
            do throws(SnapshotError) { try stage(folders, summary, target, in: &staged, isCancelled) } catch {
                failure = error
            }
            return target
        }
        // Making room on the disk would not help with a corrupt snapshot, so that error comes first.
        try checkDigest(found.digest, target.options)
        if let failure { throw failure }
        if isCancelled() { throw .cancelled }
        for folder in staged { try folder.finish() }
        return (found, target)
    }

    private func stage(
        _ folders: [RestoredFolder], _ summary: DatabaseSummary, _ target: RestoreTarget,
        in written: inout [DataFolder], _ isCancelled: () -> Bool
    ) throws(SnapshotError) {
        let (cluster, options) = target
        guard options.bumpRevision >= 0, options.bumpRevision <= Int64.max / 2 - summary.revision else {
            throw .invalid(
                "the revision cannot be bumped by \(options.bumpRevision)", "use a number such as 1000000000")
        }
        for folder in folders { try DataFolder.check(folder, size: summary.sizeAfterRewrite) }

        let log = RestoredLog(cluster: cluster)
        let snapshot = RestoredRaftSnapshot(log: log)
        for folder in folders {
            // The new member runs as the same user as the old one.
            let data = try DataFolder(folder, ownedLike: self.log?.isFound == true ? file.path : nil)
            if let first = written.first {
                let copy = try NewFile(data.database)
                try copy.append(contentsOf: first.database)
                try copy.sync()
            } else {
                let items = RestoredItems(log: log, options: options, revision: summary.revision)
                try rewrite(to: data.database, items, isCancelled)
            }
            try data.write(snapshot.file, toSnapFolder: snapshot.name)
            if let member = cluster.id(of: folder.member) { try data.writeLog(log.file(of: member)) }
            written.append(data)
        }
    }

    private func checkDigest(_ digest: SnapshotDigest, _ options: RestoreOptions) throws(SnapshotError) {
        guard !options.skipsHashCheck, lost == nil else { return }
        switch digest {
        case .good: return
        case .bad:
            throw file.damage("it does not match the checksum at its end")
        case .absent where log?.isFound == true: return
        case .absent:
            throw .invalid(
                "\(path) has no checksum at its end, which is normal for a copy of a member's database",
                """
                if the file is such a copy and was made while the member was stopped, use --skip-hash-check (in a \
                playbook: skip-hash-check: true)
                """)
        }
    }

    /// Writes all items to a new database, without free space, and with changes for a new cluster.
    private func rewrite(
        to path: String, _ restored: RestoredItems, _ isCancelled: () -> Bool
    ) throws(SnapshotError) {
        let output = try PageFile(path: path, pageSize: file.meta.pageSize)
        var root = TreeWriter(output)
        var walk = BoltWalk(file)
        var count = 0
        let changes = restored.changes(after: changes)
        for bucket in try buckets(&walk, with: RestoredItems.requiredBuckets) {
            var tree = TreeWriter(output)
            try changes.items(of: bucket, &walk, dropsStored: restored.drops(bucket.kind)) {
                (item: BoltPage.Item) throws(SnapshotError) in
                try tree.add(item.bytes, keySize: item.keySize)
                count += 1
                if count % 4096 == 0, isCancelled() { throw .cancelled }
            }
            try root.add(bucket.name, try tree.finish(), isBucket: true)
        }
        try output.finish(root: try root.finishRoot())
    }

    /// The top-level buckets, and empty ones for those that are missing; in order.
    func buckets(
        _ walk: inout BoltWalk, with required: [DatabaseBucket.Kind]
    ) throws(SnapshotError) -> [DatabaseBucket] {
        var buckets = try buckets(&walk)
        for kind in required where !buckets.contains(where: { $0.kind == kind }) {
            buckets.append(DatabaseBucket(name: Array(kind.rawValue.utf8), value: []))
        }
        return buckets.sorted { $0.name.lexicographicallyPrecedes($1.name) }
    }
}

extension SnapshotError {
    fileprivate static var cancelled: SnapshotError {
        SnapshotError(.cancelled, "the restore was cancelled, and nothing was written", advice: "start it again")
    }
}

/// What a restore changes in the buckets of a snapshot.
struct RestoredItems {
    let log: RestoredLog
    let options: RestoreOptions
    /// The revision of the newest change in the snapshot.
    let revision: Int64

    /// Buckets that a server needs, even if the snapshot does not have them.
    static let requiredBuckets: [DatabaseBucket.Kind] = [.key, .members, .membersRemoved, .meta]

    /// The changes of a restore, after those of a log.
    func changes(after log: DatabaseChanges) -> DatabaseChanges {
        var changes = log
        for kind in [DatabaseBucket.Kind.key, .members, .membersRemoved, .auth, .meta] {
            if drops(kind) { changes[kind] = [:] }
            for (key, value) in self.changes(in: kind) { changes.set(key, value, in: kind) }
        }
        changes.sort()
        return changes
    }

    /// Items that replace those of the snapshot with the same keys, or are added to them.
    private func changes(in bucket: DatabaseBucket.Kind?) -> [[UInt8]: [UInt8]] {
        switch bucket {
        case .key where options.bumpRevision > 0:
            // An item without a key raises the revision and changes nothing.
            return [RevisionBytes.bytes(newRevision): []]
        case .members:
            let members = log.cluster.identified.map { ($0.id, MemberText.json($0)) }
            return Dictionary(
                uniqueKeysWithValues: members.map { (Array(String($0.0, radix: 16).utf8), Array($0.1.utf8)) })
        case .auth where options.disablesAuthentication: return [Array("authEnabled".utf8): [0]]
        case .meta: return meta
        default: return [:]
        }
    }

    /// Whether the items of the snapshot are left out.
    func drops(_ bucket: DatabaseBucket.Kind?) -> Bool { bucket == .members || bucket == .membersRemoved }

    private var newRevision: Int64 { revision + options.bumpRevision }

    private var meta: [[UInt8]: [UInt8]] {
        let voters = log.cluster.identified.map { "\($0.id)" }.joined(separator: ",")
        var items = [
            // Servers skip log entries up to this index: an old one would make them lose writes.
            "consistent_index": log.index.bigEndianBytes, "term": RestoredLog.term.bigEndianBytes,
            "confState": Array(#"{"voters":[\#(voters)],"auto_leave":false}"#.utf8),
        ]
        if options.bumpRevision > 0 { items[CompactRevision.scheduled] = RevisionBytes.bytes(newRevision) }
        return Dictionary(uniqueKeysWithValues: items.map { (Array($0.key.utf8), $0.value) })
    }
}
