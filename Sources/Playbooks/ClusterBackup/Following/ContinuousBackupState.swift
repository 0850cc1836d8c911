import BackupStorage
import PlaybookRecord

/// What a `follow` process must know after a restart, and what it decides from that. The store alone does not tell: what it has
/// can be encrypted.
struct ContinuousBackupState: Codable, Sendable {
    /// The snapshot from which the newest changes are restored.
    struct Base: Codable, Sendable, Equatable {
        /// Its name below the store.
        var name: String
        var bytes: Int64
        /// The keys that it is encrypted for.
        var recipients: [String]
    }

    /// Version 1 has neither `base`, nor `access`, nor `earlier`. Versions 1 and 2 have no `side`.
    static let currentVersion = 3

    var version = Self.currentVersion
    /// The name of the history that is being written.
    var history: String
    /// The histories that this `follow` process has written before.
    var earlier: [String]?
    /// The id of the cluster, in hexadecimal.
    var cluster: String
    /// Nil unless members are known to hold different data.
    var side: FollowedSide?
    /// Since this revision, no change is missing.
    var start: Int64
    /// The last revision that is stored, or that a new history begins after.
    var revision: Int64
    /// The digest of the changes of this revision; nil if none was seen yet.
    var digest: String?
    /// Nil if the newest changes cannot be restored before the next snapshot.
    var base: Base?
    /// When the last snapshot was begun, in milliseconds since 1970.
    var snapshot: Int64?
    /// The servers' release at that time, and the state of their users and roles.
    var release: String?
    var access: String?
    /// How many bytes of changes were stored since.
    var logged: Int64 = 0

    /// All histories of this `follow` process.
    var histories: [String] { (earlier ?? []) + [history] }

    /// A new history.
    init(beginningAfter look: ClusterLook, host: String, now: Timestamp, before: ContinuousBackupState?) {
        earlier = before.map { Array($0.histories.suffix(1000)) }
        var time = now
        while earlier?.contains(History.name(began: time, host: host)) == true { time = time.adding(.seconds(1)) }
        history = History.name(began: time, host: host)
        cluster = String(look.cluster, radix: 16)
        start = look.revision
        revision = look.revision
    }

    /// Why the cluster cannot be the one of this history; nil if it can.
    func contradiction(in look: ClusterLook) -> String? {
        guard cluster == String(look.cluster, radix: 16) else { return "the cluster ID has changed" }
        return look.revision < revision
            ? "the revision of the cluster went back from \(revision) to \(look.revision)" : nil
    }

    /// What is stored so far no longer leads to the newest changes.
    mutating func loseBase() {
        base = nil
        start = revision
    }

    /// A snapshot is taken if there is no base, each day, after an upgrade, after a change of users, and if there are
    /// many changes since the last one.
    func needs(_ offer: SnapshotOffer, now: Timestamp) -> Bool {
        guard base != nil, let last = snapshot.map(Timestamp.init) else { return true }
        // A small database is not worth a snapshot for each of its changes.
        return !(.seconds(-60) ..< .seconds(86_400)).contains(now.since(last)) || release != offer.release
            || offer.access != nil && offer.access != access || logged > max(2 * offer.size, 256 << 20)
    }
}
