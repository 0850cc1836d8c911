import ClusterObservation
import EtcdClient
package import PlaybookLanguage
import PlaybookRecord

/// The file of a recorded state; `schemas/state.schema.json` describes it.
extension RecordedState {
    /// The first key of the file. Its value is the version of the format.
    package static let mark = "etcd-state"
    static let version: Int64 = 1

    /// The file, as YAML.
    package var text: String {
        "# A cluster for: etcd-playbook plan --against FILE. It has no values and no passwords.\n"
            + fields.lines.joined(separator: "\n") + "\n"
    }

    /// The content of the file.
    package var fields: JSONValue {
        let leader = view?.leader
        return .of([
            Self.mark: .of(Self.version), "recorded": .string("\(recorded)"), "context": context.map { .string($0) },
            "cluster": view.map { .hex($0.id) }, "revision": .of(revision),
            "oldest-revision": oldestRevision.map(JSONValue.of),
            "raft-term": view?.members.compactMap(\.status?.raftTerm).max().map(JSONValue.of),
            "raft-index": view?.members.compactMap(\.status?.raftIndex).max().map(JSONValue.of),
            "key-count": keyCount.map(JSONValue.of), "key-bytes": keyBytes.map(JSONValue.of),
            "kubernetes": servesKubernetes.map { .bool($0) }, "leader": leader.map { name(of: $0.id) },
            "alarms": view.map {
                .array($0.alarms.map { .of(["alarm": .string("\($0.name)"), "member": name(of: $0.member)]) })
            },
            "members": view.map { view in .array(view.members.map { fields(of: $0, in: view) }) },
            "auth": access.map(Self.fields),
            "leases": leases.map { .array($0.sorted().map { .hex(UInt64(bitPattern: $0)) }) },
            "prefixes": .array(prefixes.map(JSONValue.key)), "keys": .array(keys.map(Self.fields)),
        ])
    }

    /// The name of a member if that is enough to find it, otherwise its id.
    private func name(of id: UInt64) -> JSONValue {
        guard let name = view?.member(id)?.name, !name.isEmpty,
            view?.members.count(where: { $0.name == name || $0.hexID == name }) == 1
        else { return .hex(id) }
        return .string(name)
    }

    private func fields(of member: MemberView, in view: ClusterView) -> JSONValue {
        let status = member.status
        return .of([
            "name": .string(member.name), "id": .hex(member.id), "state": .string(MemberState(member).rawValue),
            "problem": member.problem.map { .string($0) }, "learner": member.isLearner ? .bool(true) : nil,
            "listed-as-voter": member.isMislisted ? .bool(true) : nil,
            "peer-urls": .array(member.peerURLs.map { .string($0) }),
            "client-urls": .array(member.clientURLs.map { .string($0) }),
            "endpoint": member.endpoint.map { .string("\($0)") }, "release": status.map { .string($0.version) },
            "storage-version": status?.storageVersion.map { .string($0) },
            "downgrade-target": status?.downgradeTarget.map { .string($0) },
            "db-size": status.map { .of($0.dbSize) }, "db-size-in-use": status.map { .of($0.dbSizeInUse) },
            "quota": status?.dbQuota.map(JSONValue.of), "lag": status.map { _ in .of(view.lag(of: member)) },
            "latency": status.map { .time($0.latency) }, "sync-time": member.disk.map { .time($0.mean) },
            "slow-disk": member.disk?.isSlow == true ? .bool(true) : nil,
            "cannot-reach": member.missingLinks.isEmpty ? nil : .array(member.missingLinks.sorted().map(name)),
            "running-since": member.runningSince.map { .string("\($0)") },
            "certificate-expires": member.certificateExpires.map { .string("\($0)") },
            "hash": hashes[member.id].map { .hex(UInt64($0)) },
        ])
    }

    private static func fields(of access: AccessRules) -> JSONValue {
        let users = access.users.sorted { $0.key < $1.key }.map { name, roles -> JSONValue in
            .of(["name": .string(name), "roles": .array(roles.map { .string($0) })])
        }
        let roles = access.roles.sorted { $0.key < $1.key }.map { name, permissions -> JSONValue in
            let list = permissions.map { permission -> JSONValue in
                let range = permission.range
                let isPrefix = permission.range == .prefix(permission.range.key)
                return .of([
                    "permission": .string("\(permission.kind)".lowercased()),
                    isPrefix ? "prefix" : "key": .key(range.key),
                    "range-end": isPrefix || range.isSingleKey ? nil : .key(range.rangeEnd),
                ])
            }
            return .of(["name": .string(name), "permissions": .array(list)])
        }
        return .of(["enabled": .bool(access.isOn), "users": .array(users), "roles": .array(roles)])
    }

    private static func fields(of key: Key) -> JSONValue {
        let pair = key.pair
        return .of([
            "key": .key(pair.key), "size": .of(key.size), "sha256": .string(key.digest),
            "created": .of(pair.createRevision),
            "modified": .of(pair.modRevision), "version": .of(pair.version),
            "lease": pair.lease == 0 ? nil : .hex(UInt64(bitPattern: pair.lease)),
        ])
    }
}

/// How a member is, in the words of the file.
enum MemberState: String, CaseIterable {
    case up
    /// It responds, and serves no reads.
    case unhealthy
    /// It does not respond to this host, and the other members: are not connected to it, receive nothing from it, hear
    /// from it, or cannot tell.
    case down, frozen, hidden, unreachable

    init(_ member: MemberView) {
        let silent = [Self.down, .frozen, .hidden].first { $0.peerReport == member.peerReport }
        self = member.isServing ? .up : member.isReachable ? .unhealthy : silent ?? .unreachable
    }

    var peerReport: PeerReport? { [.down: .disconnected, .frozen: .silent, .hidden: .heard][self] }
}

extension JSONValue {
    fileprivate static func of(_ number: some BinaryInteger) -> JSONValue { .number("\(number)") }
    fileprivate static func hex(_ number: UInt64) -> JSONValue { .string(String(number, radix: 16)) }
    fileprivate static func key(_ bytes: [UInt8]) -> JSONValue { .string("\(KeyText(bytes))") }
    fileprivate static func time(_ time: Duration) -> JSONValue {
        .string("\(Int((time / .milliseconds(1)).rounded(.up)))ms")
    }

    fileprivate static func of(_ fields: KeyValuePairs<String, JSONValue?>) -> JSONValue {
        .object(fields.compactMap { name, value in value.map { (name, $0) } })
    }

    /// As YAML. A mapping in a list is one line if it has no list, so that a changed key is one line of a diff.
    fileprivate var lines: [String] {
        switch self {
        case .object(let fields):
            fields.flatMap { name, value in
                value.isNested ? ["\(name):"] + value.lines.map { "  " + $0 } : ["\(name): \(value.inline)"]
            }
        case .array(let items):
            items.flatMap { item in
                (item.hasList ? item.lines : [item.inline]).enumerated().map { ($0 == 0 ? "- " : "  ") + $1 }
            }
        default: [inline]
        }
    }

    private var isNested: Bool {
        switch self {
        case .object: true
        case .array(let items): items.count > 5 || items.contains(where: \.isNested)
        default: false
        }
    }

    private var hasList: Bool {
        guard case .object(let fields) = self else { return false }
        return fields.contains { if case .array = $0.value { true } else { false } }
    }

    /// Strings have the quotes of JSON, unless no reader of YAML can take them for something else.
    private var inline: String {
        switch self {
        case .object(let fields): "{" + fields.map { "\($0): \($1.inline)" }.joined(separator: ", ") + "}"
        case .array(let items): "[" + items.map(\.inline).joined(separator: ", ") + "]"
        case .string(let text) where Self.isPlain(text): text
        default: line
        }
    }

    private static func isPlain(_ text: String) -> Bool {
        guard let first = text.first, first.isLetter || first == "/" else { return false }
        return text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-".contains($0)) }
            && !["y", "n", "yes", "no", "on", "off", "true", "false", "null"].contains(text.lowercased())
    }
}
