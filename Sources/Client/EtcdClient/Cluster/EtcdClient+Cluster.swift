extension EtcdClient {
    /// The members of the cluster.
    ///
    /// - Parameters:
    ///   - linearizable: Whether the leader confirms the list; otherwise the member returns what it knows. Servers
    ///     before 3.5 always do the latter.
    ///   - options: The options of the call.
    public func memberList(
        linearizable: Bool = true, options: CallOptions = .default
    ) async throws(EtcdError) -> MemberListResponse {
        try await perform(.memberList, linearizable, options)
    }

    /// Adds a member, which must then be started with these URLs.
    ///
    /// - Parameters:
    ///   - peerURLs: The member's URLs for the other members.
    ///   - isLearner: Whether to add it as a learner, without a vote until it is promoted.
    ///   - options: The options of the call.
    @discardableResult
    public func memberAdd(
        peerURLs: [String], isLearner: Bool = false, options: CallOptions = .default
    ) async throws(EtcdError) -> MemberAddResponse {
        try MemberURL.checkPeers(peerURLs, for: "member add")
        return try await perform(.memberAdd, MemberAddition(peerURLs: peerURLs, isLearner: isLearner), options)
    }

    /// Removes a member; it can never join again with its data.
    @discardableResult
    public func memberRemove(
        _ id: UInt64, options: CallOptions = .default
    ) async throws(EtcdError) -> MemberListResponse {
        try await perform(.memberRemove, id, options)
    }

    /// Sets the peer URLs of a member.
    @discardableResult
    public func memberUpdate(
        _ id: UInt64, peerURLs: [String], options: CallOptions = .default
    ) async throws(EtcdError) -> MemberListResponse {
        try MemberURL.checkPeers(peerURLs, for: "member update")
        return try await perform(.memberUpdate, MemberChange(id: id, peerURLs: peerURLs), options)
    }

    /// Promotes a learner that has caught up with the leader to a voter.
    @discardableResult
    public func memberPromote(
        _ id: UInt64, options: CallOptions = .default
    ) async throws(EtcdError) -> MemberListResponse {
        try await perform(.memberPromote, id, options)
    }
}

struct MemberAddition: Sendable {
    var peerURLs: [String]
    var isLearner: Bool
}

struct MemberChange: Sendable {
    var id: UInt64
    var peerURLs: [String]
}
