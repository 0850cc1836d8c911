package import PlaybookLanguage

/// One member of a cluster, in the report of a plan, of a run, or of `health`.
package struct MemberRecord: Sendable, Hashable {
    /// Lower-case hexadecimal.
    package var id: String
    /// Empty until the member has started for the first time.
    package var name: String
    /// The URL at which it responded; nil if it did not.
    package var endpoint: String?
    /// The URLs that its problem may name.
    @Unpublished package var urls: [String]?
    package var role: Role
    package var isHealthy: Bool
    /// Whether it responds to this host; nil if that is not recorded.
    package var isReachable: Bool?
    /// Whether this host has no way to it, while the other members keep hearing from it.
    package var worksOutOfReach = false
    package var version: String?
    package var dbSize: Int64?
    package var dbSizeInUse: Int64?
    /// The quota of the database; negative if there is none.
    package var dbQuota: Int64?
    package var raftIndex: UInt64?
    /// How many entries its applied index is behind the leader's raft index.
    package var raftLag: UInt64?
    /// How long its response took, in seconds.
    package var latency: Double?
    /// The names of the alarms that are raised for it.
    package var alarms: [String] = []
    /// When its server certificate expires; nil without TLS, or if this was not requested.
    package var certificateExpires: Timestamp?
    /// Why it is not healthy, in words.
    package var problem: String?

    package init(
        id: String, name: String, endpoint: String? = nil, role: Role, isHealthy: Bool, version: String? = nil,
        dbSize: Int64? = nil, dbSizeInUse: Int64? = nil, problem: String? = nil
    ) {
        self.id = id
        self.name = name
        self.endpoint = endpoint
        self.role = role
        self.isHealthy = isHealthy
        self.version = version
        self.dbSize = dbSize
        self.dbSizeInUse = dbSizeInUse
        self.problem = problem
    }

    package enum Role: String, Sendable, Hashable, Codable {
        case leader, voter, learner
    }

    package var knownURLs: [String] { urls ?? endpoint.map { [$0] } ?? [] }

    package var isLearner: Bool { role == .learner }

    /// Its name, also if it has none yet.
    package var shownName: String { name.isEmpty ? "(not started)" : name }
}

extension [MemberRecord] {
    /// In the order of their names; those that have not started are last.
    package var byName: [MemberRecord] {
        sorted { ($0.name.isEmpty ? 1 : 0, $0.name, $0.id) < ($1.name.isEmpty ? 1 : 0, $1.name, $1.id) }
    }
}

extension MemberRecord: Codable {
    private enum Key: String, CodingKey {
        case id, name, endpoint, version, role, isLearner, healthy, isHealthy, reachable, dbSize, dbSizeInUse, dbQuota,
            raftIndex, raftLag, latency, alarms, certificateExpires, problem, worksOutOfReach, urls
    }

    /// Health and role have two names each, because the reports of runs and those of `health` once used different ones.
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Key.self)
        try object.encode(Exact(wrappedValue: id), forKey: .id)
        try object.encode(name, forKey: .name)
        try object.encodeIfPresent(endpoint, forKey: .endpoint)
        try object.encodeIfPresent(version, forKey: .version)
        try object.encode(role, forKey: .role)
        try object.encode(isLearner, forKey: .isLearner)
        try object.encode(isHealthy, forKey: .healthy)
        try object.encode(isHealthy, forKey: .isHealthy)
        try object.encodeIfPresent(isReachable, forKey: .reachable)
        if worksOutOfReach { try object.encode(true, forKey: .worksOutOfReach) }
        try object.encodeIfPresent(dbSize, forKey: .dbSize)
        try object.encodeIfPresent(dbSizeInUse, forKey: .dbSizeInUse)
        try object.encodeIfPresent(dbQuota, forKey: .dbQuota)
        try object.encodeIfPresent(raftIndex, forKey: .raftIndex)
        try object.encodeIfPresent(raftLag, forKey: .raftLag)
        try object.encodeIfPresent(latency, forKey: .latency)
        try object.encode(alarms, forKey: .alarms)
        try object.encodeIfPresent(certificateExpires, forKey: .certificateExpires)
        try object.encodeIfPresent(problem, forKey: .problem)
        try object.encode(_urls, forKey: .urls)
    }

    /// Also reads the older formats. Reports of runs did not say which member leads.
    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        let isLearner = try object.decodeIfPresent(Bool.self, forKey: .isLearner) ?? false
        let isHealthy = try object.decodeIfPresent(Bool.self, forKey: .isHealthy)
        self.init(
            id: try object.decode(String.self, forKey: .id), name: try object.decode(String.self, forKey: .name),
            endpoint: try object.decodeIfPresent(String.self, forKey: .endpoint),
            role: try object.decodeIfPresent(Role.self, forKey: .role) ?? (isLearner ? .learner : .voter),
            isHealthy: try isHealthy ?? object.decode(Bool.self, forKey: .healthy),
            version: try object.decodeIfPresent(String.self, forKey: .version),
            dbSize: try object.decodeIfPresent(Int64.self, forKey: .dbSize),
            dbSizeInUse: try object.decodeIfPresent(Int64.self, forKey: .dbSizeInUse),
            problem: try object.decodeIfPresent(String.self, forKey: .problem))
        _urls = try object.decode(Unpublished<[String]>.self, forKey: .urls)
        isReachable = try object.decodeIfPresent(Bool.self, forKey: .reachable)
        worksOutOfReach = try object.decodeIfPresent(Bool.self, forKey: .worksOutOfReach) ?? false
        dbQuota = try object.decodeIfPresent(Int64.self, forKey: .dbQuota)
        raftIndex = try object.decodeIfPresent(UInt64.self, forKey: .raftIndex)
        raftLag = try object.decodeIfPresent(UInt64.self, forKey: .raftLag)
        latency = try object.decodeIfPresent(Double.self, forKey: .latency)
        alarms = try object.decodeIfPresent([String].self, forKey: .alarms) ?? []
        certificateExpires = try object.decodeIfPresent(Timestamp.self, forKey: .certificateExpires)
    }
}
