import Digests

/// The cluster that a snapshot is restored for. All of its members must be restored from the same snapshot.
public struct RestoredCluster: Sendable, Hashable {
    /// A member of the new cluster.
    public struct Member: Sendable, Hashable {
        /// The name, as in the member's flag `--name`.
        public var name: String
        /// The URLs for the other members, as in `--initial-advertise-peer-urls`.
        public var peerURLs: [String]

        /// A member with these values.
        public init(name: String, peerURLs: [String]) {
            self.name = name
            self.peerURLs = peerURLs
        }
    }

    /// The members.
    public let members: [Member]
    /// What keeps clusters with equal URLs apart, as in `--initial-cluster-token`.
    public let token: String
    /// The members with their ids, in the order of the ids.
    private(set) var identified: [DatabaseMember]

    /// Checks that names and URLs are valid and unique.
    public init(_ members: [Member], token: String = "etcd-cluster") throws(SnapshotError) {
        guard !members.isEmpty else {
            throw .invalid("a cluster needs a member", "specify a member, as in m1=http://10.0.0.1:2380")
        }
        var members = members
        for index in members.indices {
            guard !members[index].name.isEmpty else {
                throw .invalid("a member has no name", "give it a name, as in m1=http://10.0.0.1:2380")
            }
            members[index].peerURLs = try members[index].peerURLs.map(Self.checked).sorted()
        }
        for (index, member) in members.enumerated() {
            guard !member.peerURLs.isEmpty else {
                throw .invalid("the member \(member.name) has no peer URL", "add it, as in m1=http://10.0.0.1:2380")
            }
            for other in members[..<index] {
                guard other.name != member.name else {
                    throw .invalid("two members are called \(member.name)", "give each member a different name")
                }
            }
        }
        let urls = members.flatMap(\.peerURLs)
        if let double = Dictionary(grouping: urls, by: \.self).first(where: { $0.value.count > 1 })?.key {
            throw .invalid("the peer URL \(double) is used twice", "give each member its own peer URL")
        }
        self.members = members
        self.token = token
        identified = Self.identify(members, token)
    }

    /// Reads a list such as `m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380`, as in `--initial-cluster`. A member with
    /// several URLs is in it several times.
    public init(initialCluster: String, token: String = "etcd-cluster") throws(SnapshotError) {
        var members: [Member] = []
        for part in initialCluster.split(separator: ",") {
            let words = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard words.count == 2 else {
                throw .invalid("\"\(part)\" is not a member", "write NAME=URL, as in m1=http://10.0.0.1:2380")
            }
            if let index = members.firstIndex(where: { $0.name == words[0] }) {
                members[index].peerURLs.append(words[1])
            } else {
                members.append(Member(name: words[0], peerURLs: [words[1]]))
            }
        }
        try self.init(members, token: token)
    }

    /// The same cluster with other IDs, which also follow from a bump of the revision. Members that were restored with
    /// the same token, but without this rise, cannot join it.
    func marked(withBump bump: Int64) -> RestoredCluster {
        var cluster = self
        cluster.identified = Self.identify(members, "\(token) +\(bump)")
        return cluster
    }

    private static func identify(_ members: [Member], _ token: String) -> [DatabaseMember] {
        members.map { DatabaseMember(id: id($0, token), name: $0.name, peerURLs: $0.peerURLs) }.sorted { $0.id < $1.id }
    }

    /// The member to restore: the one with this name, or the only one if no name is given.
    package func chosen(_ name: String?) throws(SnapshotError) -> Member {
        if name == nil, members.count == 1 { return members[0] }
        let names = members.map(\.name).joined(separator: ", ")
        guard let name else { throw .invalid("the cluster has \(members.count) members", "choose one of \(names)") }
        guard let member = members.first(where: { $0.name == name }) else {
            throw .invalid("\(name) is not a member of the new cluster", "choose one of \(names)")
        }
        return member
    }

    /// The id of the new cluster.
    public var id: UInt64 {
        var ids = ByteWriter()
        for member in identified { ids.addBig64(member.id) }
        return Self.firstBytes(SHA1.hash(ids.bytes))
    }

    /// The id that a member gets; nil if there is none with this name.
    public func id(of name: String) -> UInt64? { identified.first { $0.name == name }?.id }

    private static func id(_ member: Member, _ token: String) -> UInt64 {
        firstBytes(SHA1.hash(Array((member.peerURLs.joined() + token).utf8)))
    }

    private static func firstBytes(_ digest: [UInt8]) -> UInt64 { digest.withUnsafeBytes { $0.bigInteger64(at: 0) } }

    /// What etcd accepts as a peer URL: a scheme, a host and a port, without a path.
    private static func checked(_ text: String) throws(SnapshotError) -> String {
        let url = String(text.trimmingWhitespace)
        let parts = url.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        let isValid = parts.count == 2 && ["http", "https", "unix", "unixs"].contains(parts[0]) && hasPort(parts[1])
        guard isValid else {
            throw .invalid(
                "\"\(text)\" is not a valid peer URL", "write a scheme, a host and a port, as in http://10.0.0.1:2380")
        }
        return url
    }

    private static func hasPort(_ address: Substring) -> Bool {
        guard let colon = address.lastIndex(of: ":"), !address.contains("/"), !address.contains("@") else {
            return false
        }
        let host = address[..<colon]
        let port = address[address.index(after: colon)...]
        return !port.isEmpty && port.allSatisfy(\.isASCIIDigit) && (!host.contains(":") || host.hasSuffix("]"))
    }
}

extension Character {
    fileprivate var isASCIIDigit: Bool { ("0"..."9").contains(self) }
}

extension String {
    fileprivate var trimmingWhitespace: Substring {
        var text = self[...]
        while text.first?.isWhitespace == true { text.removeFirst() }
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}

extension SnapshotError {
    static func invalid(_ message: String, _ advice: String) -> SnapshotError {
        SnapshotError(.refused, message, advice: advice)
    }
}
