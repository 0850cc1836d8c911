import Digests
import Glibc

/// What tells which of several backups is the newest: their content and their names. The date of a file does not, because
/// every copy changes it.
package struct BackupIdentity: Sendable, Hashable {
    /// The path of the file.
    package var path: String
    /// The ids of the cluster's members; empty if the backup has none.
    package var members: Set<UInt64>
    /// What tells its members from others with the same ids; empty if that is not known.
    package var marks: Set<UInt64> = []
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
            path: path, members: Set(members.map(\.id)), revision: try database.newestRevision(),
            name: name, modified: database.modified, now: Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec) / 1_000_000)
        marks = Set(members.compactMap { Self.mark(name: $0.name, peerURLs: $0.peerURLs, clientURLs: $0.clientURLs) })
    }

    /// Whether the name of a file says when it was taken.
    package static func hasTime(in path: String) -> Bool {
        TimeInName(String(path.split(separator: "/").last ?? "")) != nil
    }

    /// A member's id comes from its peer URL, so all single members with etcd's default URL have the same one. Their names
    /// or client URLs differ. Nil for other members, whose client URLs may change.
    package static func mark(name: String, peerURLs: [String], clientURLs: [String]) -> UInt64? {
        let isLocal = peerURLs.allSatisfy { url in
            ["//localhost:", "//127.0.0.1:", "//0.0.0.0:", "//[::1]:"].contains { url.contains($0) }
        }
        guard isLocal, !name.isEmpty, !clientURLs.isEmpty else { return nil }
        return SHA256Hasher.hash(Array(([name] + clientURLs.sorted()).joined(separator: " ").utf8)).prefix(8).reduce(0)
        { $0 << 8 | UInt64($1) }
    }

    package init(path: String, members: Set<UInt64>, revision: Int64, name: String, modified: Int64, now: Int64) {
        self.path = path
        self.members = members
        self.revision = revision
        // Without a time zone, a name can be some hours ahead.
        let time = TimeInName(name).flatMap { $0.milliseconds <= now + ($0.isUTC ? Self.minute : Self.day) ? $0 : nil }
        named = time?.milliseconds
        // Without a time zone, the date of the file is more exact, unless the file was copied later.
        let isExact = time.map { $0.isUTC || abs($0.milliseconds - modified) > Self.day } ?? false
        taken = min(isExact ? time?.milliseconds ?? modified : modified, now)
    }

    /// The backups of each cluster, from the newest to the oldest. Backups without members are in none.
    ///
    /// Two backups are of the same cluster if they have a member in common, or if each has one in common with a third.
    /// The times in the names decide if all of a cluster's backups have one, because revisions can go back after a restore.
    /// Otherwise, the revisions do.
    package static func series(_ backups: [BackupIdentity]) -> [[BackupIdentity]] {
        var clusters = ClusterGroups()
        for backup in backups where !backup.members.isEmpty { clusters.add(backup) }
        return clusters.groups.map(newestFirst)
    }

    private static func newestFirst(_ backups: [BackupIdentity]) -> [BackupIdentity] {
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

/// Groups backups by cluster. Only the smaller of two groups moves, so that the work grows with the number of backups.
struct ClusterGroups {
    private var all: [(last: Int, backups: [BackupIdentity])] = []
    /// The index of each member's group.
    private var positions: [UInt64: Int] = [:]
    private var count = 0
    /// How often a backup was moved to another group.
    private(set) var moves = 0

    /// The groups, in the order of their last backups.
    var groups: [[BackupIdentity]] {
        all.filter { !$0.backups.isEmpty }.sorted { $0.last < $1.last }.map(\.backups)
    }

    mutating func add(_ backup: BackupIdentity) {
        let known = Set(backup.members.compactMap { positions[$0] })
        let home = known.max { all[$0].backups.count < all[$1].backups.count } ?? all.count
        if home == all.count { all.append((0, [])) }
        for other in known where other != home {
            let moved = all[other].backups
            all[other].backups = []
            put(moved, in: home)
            moves += moved.count
        }
        count += 1
        all[home].last = count
        put([backup], in: home)
    }

    private mutating func put(_ backups: [BackupIdentity], in position: Int) {
        all[position].backups += backups
        for member in backups.lazy.flatMap(\.members) { positions[member] = position }
    }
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

/// The time that a file name has, such as `etcd-20261121T030405Z.db`, `etcd-2026-11-21_03-04.db` or `etcd-1795230245.db`.
struct TimeInName {
    var milliseconds: Int64
    /// Whether it is known to be a time in UTC.
    var isUTC: Bool

    /// Nil if there is none.
    init?(_ name: String) {
        var numbers: [Substring.UTF8View] = []
        var rest = name.utf8[...]
        while let start = rest.firstIndex(where: Self.isDigit) {
            let end = rest[start...].firstIndex { !Self.isDigit($0) } ?? rest.endIndex
            numbers.append(Substring(rest[start..<end]).utf8)
            rest = rest[end...]
        }
        for index in numbers.indices {
            if let time = Self.unixTime(numbers[index]) {
                self.init(milliseconds: time, isUTC: true)
                return
            }
            if let (time, end) = Self.date(numbers[index...]) {
                self.init(milliseconds: time, isUTC: end < name.utf8.endIndex && name.utf8[end] == UInt8(ascii: "Z"))
                return
            }
        }
        return nil
    }

    private init(milliseconds: Int64, isUTC: Bool) {
        self.milliseconds = milliseconds
        self.isUTC = isUTC
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    /// Seconds or milliseconds since 1970, after the year 2001.
    private static func unixTime(_ digits: Substring.UTF8View) -> Int64? {
        guard let number = Int64(String(digits) ?? ""), digits.first != 0x30 else { return nil }
        return digits.count == 10 ? number * 1000 : digits.count == 13 ? number : nil
    }

    /// A date with a time or without, whose parts can be separated, and where it ends.
    private static func date(_ numbers: ArraySlice<Substring.UTF8View>) -> (Int64, String.Index)? {
        var digits = ""
        var end: String.Index?
        for number in numbers {
            // A part that is separated has two digits, and only the year can have more.
            let isWhole = digits.isEmpty ? [4, 8, 12, 14].contains(number.count) : [2, 4, 6].contains(number.count)
            guard isWhole, digits.count + number.count <= 14 else { break }
            digits += String(number) ?? ""
            end = number.endIndex
        }
        guard let end, [8, 12, 14].contains(digits.count) else { return nil }
        let parts = [0, 4, 6, 8, 10, 12].map { start in
            let part = digits.dropFirst(start).prefix(start == 0 ? 4 : 2)
            return part.isEmpty ? 0 : Int32(part) ?? -1
        }
        guard (2001...2999).contains(parts[0]), (1...12).contains(parts[1]), (1...31).contains(parts[2]),
            (0...23).contains(parts[3]), (0...59).contains(parts[4]), (0...60).contains(parts[5])
        else { return nil }
        var fields = tm()
        fields.tm_year = parts[0] - 1900
        fields.tm_mon = parts[1] - 1
        fields.tm_mday = parts[2]
        fields.tm_hour = parts[3]
        fields.tm_min = parts[4]
        fields.tm_sec = parts[5]
        return (Int64(timegm(&fields)) * 1000, end)
    }
}
