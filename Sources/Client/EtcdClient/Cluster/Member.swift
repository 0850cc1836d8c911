/// One member of a cluster.
public struct Member: Sendable, Hashable, Identifiable {
    /// The member's id; people use the hexadecimal form, see ``MemberID``.
    public var id: UInt64
    /// The member's name; empty until its first start.
    public var name: String
    /// The URLs for the other members.
    public var peerURLs: [String]
    /// The URLs for clients; empty until the member's first start.
    public var clientURLs: [String]
    /// Whether it is a learner, which has no vote.
    public var isLearner: Bool

    /// A member with these values.
    public init(id: UInt64, name: String, peerURLs: [String], clientURLs: [String], isLearner: Bool = false) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }

    /// Whether the member has ever been started.
    public var isStarted: Bool { !name.isEmpty }
}

/// Member ids as text: lower-case hexadecimal, as etcdctl prints them.
public enum MemberID {
    /// The id as text.
    public static func format(_ id: UInt64) -> String { String(id, radix: 16) }

    /// Parses an id, with or without `0x`; nil if it is invalid.
    public static func parse(_ text: String) -> UInt64? {
        let digits = text.hasPrefix("0x") ? text.dropFirst(2) : text[...]
        guard digits.first?.isHexDigit == true else { return nil }
        return UInt64(digits, radix: 16)
    }
}

/// The members of a cluster.
public struct MemberListResponse: Sendable, Hashable {
    /// The response header, without a revision.
    public var header: ResponseHeader
    /// All members, after the change if there was one.
    public var members: [Member]

    /// A response with these values.
    public init(header: ResponseHeader, members: [Member]) {
        self.header = header
        self.members = members
    }
}

/// The response to adding a member.
public struct MemberAddResponse: Sendable, Hashable {
    /// The response header, without a revision.
    public var header: ResponseHeader
    /// The new member.
    public var member: Member
    /// All members, including the new one.
    public var members: [Member]

    /// A response with these values.
    public init(header: ResponseHeader, member: Member, members: [Member]) {
        self.header = header
        self.member = member
        self.members = members
    }
}
