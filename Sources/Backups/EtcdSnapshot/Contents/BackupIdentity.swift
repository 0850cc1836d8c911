import Glibc

/// What tells which of several backups is the newest: their content and their names. The date of a file does not, because
/// every copy changes it.
package struct BackupIdentity: Sendable, Hashable {
    /// The path of the file.
    package var path: String
    package var owner: BackupOwner
    /// The names of the members; empty unless the database was read.
    package var memberNames: [String] = []
    /// The revision of the newest change.
    package var revision: Int64
    /// The time in the name of the file, in milliseconds since 1970; nil if there is none, or if it is in the future.
    package var named: Int64?
    /// When the backup was taken, as far as its name and the date of the file tell, in milliseconds since 1970.
    package var taken: Int64
    /// When its run asked for the snapshot, in milliseconds since 1970; nil if that was not recorded.
    package var requested: Int64?
    /// How many of its keys have no lease; nil if that was not recorded.
    package var permanentKeys: Int64?

    /// Reads a few pages of the file.
    package init(path: String) throws(SnapshotError) {
        let database = try EtcdDatabase(path: path)
        let name = path.split(separator: "/").last.map(String.init) ?? path
        let members = try database.members()
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        self.init(
            path: path, owner: BackupOwner(members), revision: try database.newestRevision(),
            name: name, modified: database.modified, now: Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec) / 1_000_000)
        memberNames = members.map(\.name).filter { !$0.isEmpty }.sorted()
    }

    /// Whether the name of a file says when it was taken.
    package static func hasTime(in path: String) -> Bool {
        TimeInName(String(path.split(separator: "/").last ?? "")) != nil
    }

    package init(path: String, owner: BackupOwner, revision: Int64, name: String, modified: Int64, now: Int64) {
        self.path = path
        self.owner = owner
        self.revision = revision
        // Without a time zone, a name can be some hours ahead.
        let time = TimeInName(name).flatMap { $0.milliseconds <= now + ($0.isUTC ? Self.minute : Self.day) ? $0 : nil }
        named = time?.milliseconds
        // Without a time zone, the date of the file is more exact, unless the file was copied later.
        let isExact = time.map { $0.isUTC || abs($0.milliseconds - modified) > Self.day } ?? false
        taken = min(isExact ? time?.milliseconds ?? modified : modified, now)
    }

    /// Sorts the backups of one cluster.
    ///
    /// The times in the names decide if all backups have one, because revisions can go back after a restore. Otherwise,
    /// the revisions do, but only between two restores: the times order the clusters that an adoption has joined.
    package static func newestFirst(_ backups: [BackupIdentity]) -> [BackupIdentity] {
        guard backups.contains(where: { $0.named == nil }) else { return sorted(backups) }
        // A context can be renamed without a restore.
        let owners = backups.map { BackupOwner(cluster: $0.owner.cluster, members: $0.owner.ids) }
        let groups = ClusterGroups(owners, adoptions: [])
        let lives = Dictionary(grouping: backups.indices) { groups.cluster(of: owners[$0]) }.values
            .map { sorted($0.map { backups[$0] }) }
        // A copy has a late date, so names count first.
        func end(_ life: [BackupIdentity]) -> (Int64, String) {
            (life.filter { $0.named != nil }.map(\.taken).max() ?? life[0].taken, life[0].path)
        }
        return lives.sorted { end($0) > end($1) }.flatMap(\.self)
    }

    private static func sorted(_ backups: [BackupIdentity]) -> [BackupIdentity] {
        let haveTimes = backups.allSatisfy { $0.named != nil }
        let sorted = backups.sorted { left, right in
            let leftTime = left.named ?? 0
            let rightTime = right.named ?? 0
            if haveTimes, leftTime != rightTime { return leftTime > rightTime }
            if left.revision != right.revision { return left.revision > right.revision }
            return leftTime != rightTime ? leftTime > rightTime : left.path > right.path
        }
        return untanglingOverlaps(sorted)
    }

    /// Corrects the order of backups whose runs have overlapped. A name has the time at which the run began, and the
    /// run that began first can take its snapshot last.
    ///
    /// - Parameter backups: the backups of one cluster, the newest name first.
    package static func untanglingOverlaps(_ backups: [BackupIdentity]) -> [BackupIdentity] {
        var backups = backups
        for var index in backups.indices.dropFirst() {
            while index > 0, backups[index].wasOvertaken(by: backups[index - 1]) {
                backups.swapAt(index, index - 1)
                index -= 1
            }
        }
        return backups
    }

    /// Whether this backup has newer data than one with a later name, only because its run took longer.
    private func wasOvertaken(by later: BackupIdentity) -> Bool {
        // The date of the file does not count: a copy has a late date too, and must not hide a loss of data.
        guard let requested, let laterRequest = later.requested, let laterStart = later.named, revision > later.revision
        else { return false }
        let hasStartedOver = later.revision < revision / 2
        // A name can be in local time. A run reads its revision some seconds before it asks for the snapshot.
        let wasStillRunning = requested >= laterStart && requested >= laterRequest - 15_000
        return wasStillRunning && !hasStartedOver
    }

    private static let minute: Int64 = 60_000
    private static let day: Int64 = 86_400_000
}

extension EtcdDatabase {
    /// How many keys exist and have no lease. The whole history is read.
    package func permanentKeys() throws(SnapshotError) -> Int64 {
        var keys = LiveKeys()
        try storedItems { item in
            if !item.key.isEmpty { keys.apply(item, item.lease == 0 ? 1 : 0) }
        }
        return keys.numbers.reduce(0) { $0 + Int64($1) }
    }

    /// The revision of the newest change. Only a few pages are read.
    package func newestRevision() throws(SnapshotError) -> Int64 {
        var revision = try compactRevision()
        let walk = BoltWalk(file)
        var copy = walk
        guard let bucket = try buckets(&copy).first(where: { $0.kind == .key }) else { return revision }
        if let last = changes.last(in: .key), let position = last.key.withUnsafeBytes({ RevisionBytes($0) }) {
            return max(revision, position.revision)
        }
        try walk.lastItem(ofBucket: bucket.value) { (item: BoltPage.Item) throws(SnapshotError) in
            guard let position = RevisionBytes(item.key) else { throw foreignItem(in: "key") }
            revision = max(revision, position.revision)
        }
        return revision
    }
}
