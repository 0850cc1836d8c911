import FoundationEssentials
import ProtobufFields

/// What a database contains, without the keys themselves.
public struct DatabaseSummary: Sendable, Hashable {
    /// The revision of the newest change.
    public var revision: Int64 = 0
    /// The revision up to which history was compacted; 0 if it never was.
    public var compactRevision: Int64 = 0
    /// How many keys exist.
    public var keys = 0
    /// Whether there are keys of Kubernetes, which begin with `/registry/`, or on OpenShift with `/kubernetes.io/`.
    public var hasKubernetesKeys = false
    /// How many items all buckets have together: each revision of a key, and leases, users and so on.
    public var items = 0
    /// The hash that `etcdutl snapshot status` shows.
    public var hash: UInt32 = 0
    /// The size of the database in bytes.
    public var size: Int64 = 0
    /// How much of it is free, in bytes.
    public var free: Int64 = 0
    /// Its approximate size in bytes after a defragmentation or a restore.
    public var sizeAfterRewrite: Int64 = 0
    /// The version of the cluster, such as `3.5.0`.
    public var clusterVersion: String?
    /// The version of the storage format, which etcd 3.6 and later save.
    public var storageVersion: String?
    /// The target of a downgrade in progress; nil if there is none.
    public var downgradeTarget: String?
    /// The index of the last entry of the raft log that is in the database.
    public var consistentIndex: UInt64 = 0
    /// The term of that entry, which etcd 3.5 and later save.
    public var term: UInt64?
    /// The members.
    public var members: [DatabaseMember] = []
    /// The active alarms.
    public var alarms: [DatabaseAlarm] = []
    /// Whether clients must log in.
    public var isAuthEnabled = false
    /// How many users there are.
    public var users = 0
    /// How many roles there are.
    public var roles = 0
    /// How many leases there are.
    public var leases = 0
}

/// Whether the SHA-256 digest at the end of a snapshot matches the file.
public enum SnapshotDigest: Sendable, Hashable {
    /// It matches. The digest is in hexadecimal.
    case good(String)
    /// It does not match: the file was changed or damaged after the server had sent it.
    case bad
    /// The file has no digest, as a copy of a member's database.
    case absent
}

/// An active alarm. A restored cluster has it too, until it is disarmed.
public struct DatabaseAlarm: Sendable, Hashable {
    /// What is wrong.
    public enum Kind: Sendable, Hashable {
        /// A member's database is full: the cluster rejects puts.
        case noSpace
        /// A member's data differs from that of the others.
        case corrupt
        /// An alarm that this library does not know, by its number.
        case other(UInt64)
    }

    /// The member that it is about.
    public var member: UInt64
    /// What is wrong.
    public var kind: Kind
}

extension DatabaseAlarm {
    init?(_ message: UnsafeRawBufferPointer) {
        var member: UInt64 = 0
        var kind: UInt64 = 0
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            guard case .integer(let integer) = value else { continue }
            if number == 1 { member = integer } else if number == 2 { kind = integer }
        }
        guard !fields.isDamaged else { return nil }
        self.init(member: member, kind: kind == 1 ? .noSpace : kind == 2 ? .corrupt : .other(kind))
    }
}

/// A member, as the database has it.
///
/// Up to etcd 3.5 the servers read their members from another store, which is not in the file. The database can then list
/// members that are no longer in the cluster.
public struct DatabaseMember: Sendable, Hashable {
    /// The member's id.
    public var id: UInt64
    /// The name; empty if the member has not started yet.
    public var name = ""
    /// The URLs for the other members.
    public var peerURLs: [String] = []
    /// The URLs for clients.
    public var clientURLs: [String] = []
    /// Whether it is a learner, which has no vote.
    public var isLearner = false

    package init(id: UInt64, name: String = "", peerURLs: [String] = []) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
    }
}

extension DatabaseMember: Codable {
    private enum CodingKeys: String, CodingKey {
        case id, peerURLs, isLearner, name, clientURLs
    }

    /// Reads the JSON that etcd writes.
    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        id = try fields.decode(UInt64.self, forKey: .id)
        name = try fields.decodeIfPresent(String.self, forKey: .name) ?? ""
        peerURLs = try fields.decodeIfPresent([String].self, forKey: .peerURLs) ?? []
        clientURLs = try fields.decodeIfPresent([String].self, forKey: .clientURLs) ?? []
        isLearner = try fields.decodeIfPresent(Bool.self, forKey: .isLearner) ?? false
    }
}

extension Decodable {
    /// Reads JSON; nil if it does not describe such a value.
    init?(json: UnsafeRawBufferPointer) {
        guard let value = try? JSONDecoder().decode(Self.self, from: Data(json)) else { return nil }
        self = value
    }
}

/// A key with its value, as it was at some revision.
public struct DatabaseKey: Sendable, Hashable {
    /// The key.
    public var key: [UInt8]
    /// The value.
    public var value: [UInt8]
    /// The revision at which the key was created.
    public var createRevision: Int64
    /// The revision at which the key was last changed.
    public var modRevision: Int64
    /// How often the key was written since it was created; the first time is 1.
    public var version: Int64
    /// The lease that the key belongs to; 0 if there is none.
    public var lease: Int64
}

extension DatabaseKey {
    init(_ item: StoredItem) {
        self.init(
            key: Array(item.key), value: Array(item.value), createRevision: item.createRevision,
            modRevision: item.revision, version: item.version, lease: item.lease)
    }
}

/// A lease. After a restore it has its full time to live again.
public struct DatabaseLease: Sendable, Hashable {
    /// The lease's id.
    public var id: Int64
    /// The seconds for which it was granted.
    public var timeToLive: Int64
    /// The seconds that were left, if the servers saved them; 0 otherwise.
    public var remaining: Int64
}

extension DatabaseLease {
    init?(_ message: UnsafeRawBufferPointer) {
        self.init(id: 0, timeToLive: 0, remaining: 0)
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            guard case .integer(let integer) = value else { continue }
            switch number {
            case 1: id = Int64(bitPattern: integer)
            case 2: timeToLive = Int64(bitPattern: integer)
            case 3: remaining = Int64(bitPattern: integer)
            default: break
            }
        }
        if fields.isDamaged { return nil }
    }

    /// As etcd writes it.
    static func bytes(_ id: Int64, _ timeToLive: Int64) -> [UInt8] {
        var message = MessageWriter()
        message.add(1, UInt64(bitPattern: id))
        message.add(2, UInt64(bitPattern: timeToLive))
        return message.bytes
    }
}

/// A user, without the hash of the password.
public struct DatabaseUser: Sendable, Hashable {
    /// The name.
    public var name: String
    /// The names of the roles.
    public var roles: [String]
    /// Whether the user can log in with a password.
    public var hasPassword: Bool
}

extension DatabaseUser {
    init?(_ message: UnsafeRawBufferPointer) {
        self.init(name: "", roles: [], hasPassword: false)
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            guard case .bytes(let bytes) = value else { continue }
            switch number {
            case 1: name = String(decoding: bytes, as: UTF8.self)
            case 2: hasPassword = !bytes.isEmpty
            case 3: roles.append(String(decoding: bytes, as: UTF8.self))
            default: break
            }
        }
        if fields.isDamaged { return nil }
    }
}

/// A role with what it permits.
public struct DatabaseRole: Sendable, Hashable {
    /// What may be done with a range of keys.
    public struct Permission: Sendable, Hashable {
        /// Whether the keys may be read.
        public var mayRead: Bool
        /// Whether the keys may be written.
        public var mayWrite: Bool
        /// The first key.
        public var key: [UInt8]
        /// The first key after the range; a zero byte if the range has no end; empty for a single key.
        public var rangeEnd: [UInt8]
    }

    /// The name.
    public var name: String
    /// What it permits.
    public var permissions: [Permission]
}

extension DatabaseRole {
    init?(_ message: UnsafeRawBufferPointer) {
        self.init(name: "", permissions: [])
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            guard case .bytes(let bytes) = value else { continue }
            if number == 1 { name = String(decoding: bytes, as: UTF8.self) }
            if number == 2 {
                guard let permission = Permission(bytes) else { return nil }
                permissions.append(permission)
            }
        }
        if fields.isDamaged { return nil }
    }
}

extension DatabaseRole.Permission {
    fileprivate init?(_ message: UnsafeRawBufferPointer) {
        // A missing number is 0, the permission to read.
        self.init(mayRead: true, mayWrite: false, key: [], rangeEnd: [])
        var fields = MessageFields(message)
        while let (number, value) = fields.next() {
            switch (number, value) {
            case (1, .integer(let kind)):
                mayRead = kind != 1
                mayWrite = kind != 0
            case (2, .bytes(let bytes)): key = Array(bytes)
            case (3, .bytes(let bytes)): rangeEnd = Array(bytes)
            default: break
            }
        }
        if fields.isDamaged { return nil }
    }
}
