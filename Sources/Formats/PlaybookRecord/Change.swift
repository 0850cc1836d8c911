import PlaybookLanguage

/// What one effect changes. Its kind and its guards follow from it, by the table in ``facts``.
package indirect enum Change: Sendable, Hashable {
    /// One key is written or deleted.
    case key(KeyText)
    /// The keys of a range are deleted.
    case keys(KeyText, end: KeyText)
    /// Keys of a range are written; used if there are too many to list.
    case keysWritten(KeyText, end: KeyText)
    /// The keys of the v2 API at and under a path are deleted; nil for its users and roles.
    case v2Data(path: String?)
    /// Revisions older than this one are discarded.
    case revision(Int64)
    /// A lease is granted or revoked; nil if the server will choose its id.
    case lease(String?)
    /// An alarm is disarmed at a member.
    case alarm(name: String, member: MemberReference)
    case memberAdd(peerURLs: [String], learner: Bool)
    case memberPromote(MemberReference)
    case memberRemove(MemberReference)
    case memberUpdate(MemberReference, peerURLs: [String])
    /// Leadership is transferred to this member.
    case leader(to: MemberReference)
    /// A defragmentation: the member is unavailable for about `estimate` seconds and frees about `reclaim` bytes; nil
    /// if unknown.
    case defragment(MemberReference, estimate: Double?, reclaim: Int64? = nil)
    /// The process of a member is replaced: by a command, or by the operator if that is empty. `since` is when the old
    /// process was started, by the member's clock; nil if unknown.
    case restart(MemberReference, command: [String], since: Timestamp? = nil)
    /// A command starts a new member for the first time.
    case memberStart(name: String, command: [String])
    /// A command changes a host, so that a new cluster replaces the old one.
    case rebuild(RebuildWork)
    case auth(AuthSubject)
    /// Members of this older minor version may join from now on; nil if none may any more.
    case downgrade(to: String?)
    /// A local file is created, replaced or deleted; `source` is the member that its content comes from.
    case file(path: String, source: MemberReference?)
}

extension Change {
    /// The member that is unavailable during the change; nil if there is none.
    package var occupied: MemberReference? {
        switch self {
        case .defragment(let member, _, _), .restart(let member, _, _): member
        default: nil
        }
    }

    /// The command that makes it; empty if there is none.
    package var command: [String] {
        switch self {
        case .restart(_, let words, _), .memberStart(_, let words): words
        case .rebuild(let work): work.command
        default: []
        }
    }

    package var isRestart: Bool { if case .restart = self { true } else { false } }
}

/// The subject of an authentication change.
package enum AuthSubject: Sendable, Hashable, Codable {
    case role(String)
    case user(String)
    /// Authentication as a whole: enabled or disabled.
    case enabled
}

/// A member of the cluster, with its name for people and its id for programs.
package struct MemberReference: Sendable, Hashable, Codable, CustomStringConvertible {
    /// The member id, lower-case hexadecimal without a prefix, as etcdctl prints it.
    @Exact package var id: String
    /// The member's name; empty until it has started for the first time.
    package var name: String

    package init(id: String, name: String) {
        self.id = id
        self.name = name
    }

    /// Whether an earlier step of a plan adds the member. etcd has not chosen its id yet, so that has only zeros.
    package var isPlanned: Bool { !id.isEmpty && id.utf8.allSatisfy { $0 == UInt8(ascii: "0") } }

    package var description: String {
        guard !isPlanned else { return name.isEmpty ? "the new member" : "\(name) (ID known after the run)" }
        return name.isEmpty ? "member \(id)" : "\(name) (\(id))"
    }
    /// The name, or the id of a member that has none.
    package var shortName: String { name.isEmpty ? id : name }
}

extension Change: Codable {
    private enum Key: String, CodingKey {
        case type, key, end, revision, lease, alarm, member, learner, estimateSeconds, reclaimBytes, name, path, target
        case command, runningSince, work
        case peerURLs = "peerUrls"
    }

    /// The value of `type`.
    private enum Name: String, Codable {
        case key, keys, revision, lease, alarm, leader, downgrade, file, restart, rebuild
        case memberStart = "member-start"
        case defragment = "occupy"
        case keysWritten = "keys-written"
        case v2Data = "v2-data"
        case memberAdd = "member-add"
        case memberPromote = "member-promote"
        case memberRemove = "member-remove"
        case memberUpdate = "member-update"
        case authRole = "auth-role"
        case authUser = "auth-user"
        case authEnabled = "auth-enabled"
    }

    /// Encodes an object with a type, such as `{"type": "key", "key": "/a"}`.
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Key.self)
        try object.encode(name, forKey: .type)
        switch self {
        case .key(let key): try object.encode(key, forKey: .key)
        case .keys(let key, let end), .keysWritten(let key, let end):
            try object.encode(key, forKey: .key)
            try object.encode(encoder.userInfo.textChange.map { end.changed(asEndOf: key, $0) } ?? end, forKey: .end)
        case .v2Data(let path): try object.encodeIfPresent(path, forKey: .path)
        case .revision(let revision): try object.encode(revision, forKey: .revision)
        case .lease(let id): try object.encodeIfPresent(id, forKey: .lease)
        case .alarm(let name, let member):
            try object.encode(name, forKey: .alarm)
            try object.encode(member, forKey: .member)
        case .memberAdd(let urls, let learner):
            try object.encode(urls, forKey: .peerURLs)
            try object.encode(learner, forKey: .learner)
        case .memberPromote(let member), .memberRemove(let member), .leader(let member):
            try object.encode(member, forKey: .member)
        case .memberUpdate(let member, let urls):
            try object.encode(member, forKey: .member)
            try object.encode(urls, forKey: .peerURLs)
        case .defragment(let member, let estimate, let reclaim):
            try object.encode(member, forKey: .member)
            try object.encodeIfPresent(estimate, forKey: .estimateSeconds)
            try object.encodeIfPresent(reclaim, forKey: .reclaimBytes)
        case .restart(let member, let command, let since):
            try object.encode(member, forKey: .member)
            try object.encode(command, forKey: .command)
            try object.encodeIfPresent(since, forKey: .runningSince)
        case .memberStart(let name, let command):
            try object.encode(name, forKey: .name)
            try object.encode(command, forKey: .command)
        case .rebuild(let work): try object.encode(work, forKey: .work)
        case .auth(.role(let name)), .auth(.user(let name)): try object.encode(name, forKey: .name)
        case .auth(.enabled): break
        case .downgrade(let target): try object.encodeIfPresent(target, forKey: .target)
        case .file(let path, let source):
            try object.encode(path, forKey: .path)
            try object.encodeIfPresent(source, forKey: .member)
        }
    }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        func member() throws -> MemberReference { try object.decode(MemberReference.self, forKey: .member) }
        switch try object.decode(Name.self, forKey: .type) {
        case .key: self = .key(try object.decode(KeyText.self, forKey: .key))
        case .keys:
            self = .keys(
                try object.decode(KeyText.self, forKey: .key), end: try object.decode(KeyText.self, forKey: .end))
        case .keysWritten:
            self = .keysWritten(
                try object.decode(KeyText.self, forKey: .key), end: try object.decode(KeyText.self, forKey: .end))
        case .v2Data: self = .v2Data(path: try object.decodeIfPresent(String.self, forKey: .path))
        case .revision: self = .revision(try object.decode(Int64.self, forKey: .revision))
        case .lease: self = .lease(try object.decodeIfPresent(String.self, forKey: .lease))
        case .alarm: self = .alarm(name: try object.decode(String.self, forKey: .alarm), member: try member())
        case .memberAdd:
            self = .memberAdd(
                peerURLs: try object.decode([String].self, forKey: .peerURLs),
                learner: try object.decode(Bool.self, forKey: .learner))
        case .memberPromote: self = .memberPromote(try member())
        case .memberRemove: self = .memberRemove(try member())
        case .memberUpdate:
            self = .memberUpdate(try member(), peerURLs: try object.decode([String].self, forKey: .peerURLs))
        case .leader: self = .leader(to: try member())
        case .defragment:
            self = .defragment(
                try member(), estimate: try object.decodeIfPresent(Double.self, forKey: .estimateSeconds),
                reclaim: try object.decodeIfPresent(Int64.self, forKey: .reclaimBytes))
        case .restart:
            self = .restart(
                try member(), command: try object.decode([String].self, forKey: .command),
                since: try object.decodeIfPresent(Timestamp.self, forKey: .runningSince))
        case .memberStart:
            self = .memberStart(
                name: try object.decode(String.self, forKey: .name),
                command: try object.decode([String].self, forKey: .command))
        case .rebuild: self = .rebuild(try object.decode(RebuildWork.self, forKey: .work))
        case .authRole: self = .auth(.role(try object.decode(String.self, forKey: .name)))
        case .authUser: self = .auth(.user(try object.decode(String.self, forKey: .name)))
        case .authEnabled: self = .auth(.enabled)
        case .downgrade: self = .downgrade(to: try object.decodeIfPresent(String.self, forKey: .target))
        case .file:
            self = .file(
                path: try object.decode(String.self, forKey: .path),
                source: try object.decodeIfPresent(MemberReference.self, forKey: .member))
        }
    }

    private var name: Name {
        switch self {
        case .key: .key
        case .keys: .keys
        case .keysWritten: .keysWritten
        case .v2Data: .v2Data
        case .revision: .revision
        case .lease: .lease
        case .alarm: .alarm
        case .memberAdd: .memberAdd
        case .memberPromote: .memberPromote
        case .memberRemove: .memberRemove
        case .memberUpdate: .memberUpdate
        case .leader: .leader
        case .defragment: .defragment
        case .restart: .restart
        case .memberStart: .memberStart
        case .rebuild: .rebuild
        case .auth(.role): .authRole
        case .auth(.user): .authUser
        case .auth(.enabled): .authEnabled
        case .downgrade: .downgrade
        case .file: .file
        }
    }
}
