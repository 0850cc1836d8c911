import ClusterReading
import EtcdClient
import EtcdV2Client
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// The v2 side of a cluster, for reading.
struct V2Source {
    let scope: V2Scope
    let client: V2Reader

    /// Connects to the same servers as the playbook, for as long as `body` runs.
    static func reading<Answer>(
        _ scope: V2Scope, _ cluster: ClusterReader, _ body: (V2Source) async throws(StepFailure) -> Answer
    ) async throws(StepFailure) -> Answer {
        try cluster.expectLive(for: "the data of the v2 API")
        let client = cluster.v2Reader(credentials: try await login(scope, cluster))
        defer { client.close() }
        return try await body(V2Source(scope: scope, client: client))
    }

    /// The login of the v2 API; nil for the playbook's own.
    static func login(
        _ scope: V2Scope, _ cluster: ClusterReader
    ) async throws(StepFailure) -> EtcdConfiguration.CredentialsProvider? {
        guard let login = scope.v2Login else { return nil }
        guard let password = try await cluster.secret(login.password).revealText() else {
            throw StepFailure(.configuration, "the password of v2-login is not text")
        }
        return { .user(name: login.username, password: password) }
    }

    /// Reads everything in the scope through raft, so that no write is missing.
    func contents() async throws(StepFailure) -> V2Contents {
        var contents = V2Contents()
        for root in scope.roots {
            let limit = try await end(above: root)
            do throws(EtcdError) {
                let response = try await client.get(root.description, recursive: true, quorum: true)
                contents.indexes[root] = response.index
                if let node = response.node { contents.add(node, limit: limit) }
            } catch {
                guard error.code == .keyNotFound else { throw StepFailure(v2: error) }
                contents.indexes[root] = error.v2ServerError?.index ?? 0
                contents.absent.append(root)
            }
        }
        contents.keys.sort { $0.path < $1.path }
        return contents
    }

    /// The key as it is now; nil if it does not exist.
    func key(_ path: String, limit: ContinuousClock.Instant?) async throws(StepFailure) -> V2Key? {
        do throws(EtcdError) {
            let node = try await client.get(path, quorum: true).node
            return node.flatMap { $0.isDirectory ? nil : V2Key($0, limit: limit) }
        } catch {
            guard error.code == .keyNotFound else { throw StepFailure(v2: error) }
            return nil
        }
    }

    /// The users and roles; nil if the login may not read them.
    func access() async throws(StepFailure) -> V2Access? {
        do throws(EtcdError) { return try await V2Access(client) } catch { throw StepFailure(v2: error) }
    }

    /// When a directory above a root expires: everything below goes with it.
    private func end(above root: V2Path) async throws(StepFailure) -> ContinuousClock.Instant? {
        var ends: [ContinuousClock.Instant] = []
        for count in 1..<max(root.names.count, 1) {
            let path = "/" + root.names.prefix(count).joined(separator: "/")
            do throws(EtcdError) {
                if let ttl = try await client.get(path).node?.ttl { ends.append(.now + .seconds(ttl)) }
            } catch {
                guard error.code == .keyNotFound else { throw StepFailure(v2: error) }
                return nil
            }
        }
        return ends.min()
    }
}

extension StepFailure {
    /// A read of the v2 API that failed.
    init(v2 error: EtcdError) {
        self.init(reading: error)
        if error.code == .userEmpty || error.code == .permissionDenied {
            help = "set v2-login to a user of the v2 API that may read these keys: v2 and v3 have separate users"
        }
    }
}

/// Which v2 keys a step is about, and the login to read them with: the arguments that all actions on v2 share.
struct V2Scope: ArgumentSet {
    @Argument("The v2 directory or key; everything by default.") var path = KeyArgument("/")
    @Argument("Hidden keys and directories to include. etcd lists no name that starts with _, so name each.")
    var hidden: [String] = []
    @Argument("The user of the v2 API, if it has authentication; the playbook's own user by default.")
    var v2Login: LoginFields?

    func validate() -> [FieldProblem] {
        var problems: [FieldProblem] = []
        if (try? V2Path(path.value)) == nil { problems.append(Self.noPath("path", path.value)) }
        for text in hidden {
            if let path = try? V2Path(text), path.names.contains(where: { $0.hasPrefix("_") }) { continue }
            problems.append(
                FieldProblem(
                    "hidden", "\"\(text)\" is not a hidden path", help: "a hidden path has a name that starts with _",
                    code: .invalidText))
        }
        return problems
    }

    /// The problem for a step that writes, if an expression without text makes the path select more keys.
    var widened: FieldProblem? { path.emptied("path", everything: "path: /") ?? path.shortened("path") }

    /// The same for a step that deletes keys.
    var widenedDeletion: FieldProblem? { widened ?? path.reducedToSlash("path", isPath: true) }

    private static func noPath(_ field: String, _ text: String) -> FieldProblem {
        FieldProblem(
            field, "\"\(text)\" is not a v2 path", help: "write a path without . and .., such as /config",
            code: .invalidText)
    }

    var secretReferences: [SecretReference] { [v2Login?.password].compactMap(\.self) }

    /// The paths to read, the visible one first.
    var roots: [V2Path] { ([path.value] + hidden).compactMap { try? V2Path($0) } }

    /// The path that all roots are at or under.
    var commonPath: String {
        guard let first = roots.first, roots.allSatisfy({ $0.names.starts(with: first.names) }) else { return "/" }
        return first.description
    }

    /// Whether a read of the roots shows this key.
    func shows(_ key: String) -> Bool {
        guard let names = (try? V2Path(key))?.names else { return false }
        return roots.contains { root in
            names.starts(with: root.names) && !names.dropFirst(root.names.count).contains { $0.hasPrefix("_") }
        }
    }

    /// The keys in words.
    var words: String { path.value == "/" ? "v2 keys" : "v2 keys under \(path.value)" }
}

/// What a read of the v2 API shows.
struct V2Contents: Sendable {
    /// The keys, sorted by path.
    var keys: [V2Key] = []
    /// The directories without a visible key, in the form in which they can be kept: as empty keys.
    var emptyDirectories: [V2Key] = []
    /// The paths of all directories, each after the one that holds it.
    var directories: [String] = []
    /// When directories expire, by path.
    var directoryEnds: [String: ContinuousClock.Instant] = [:]
    /// For each path that was read, the index after which changes are still to come.
    var indexes: [V2Path: UInt64] = [:]
    /// The paths that were to be read and do not exist.
    var absent: [V2Path] = []

    /// Adds a node with everything below it.
    ///
    /// - Parameter limit: When a directory above expires; nil for never.
    mutating func add(_ node: V2Node, limit: ContinuousClock.Instant? = nil) {
        let key = V2Key(node, limit: limit)
        guard node.isDirectory else { return keys.append(key) }
        if node.key != "/" { directories.append(node.key) }
        if let end = key.end { directoryEnds[node.key] = end }
        if node.nodes.isEmpty, node.key != "/" { emptyDirectories.append(key) }
        for child in node.nodes { add(child, limit: key.end) }
    }

    /// When the first of the directories above a key expires; nil for never.
    func end(above path: String) -> ContinuousClock.Instant? {
        guard !directoryEnds.isEmpty else { return nil }
        return directoryEnds.lazy.filter { path.hasPrefix($0.key + "/") }.map(\.value).min()
    }
}

/// A v2 key, with everything about it that v3 can hold.
struct V2Key: Sendable, Hashable {
    var path: String
    var value: [UInt8]
    /// The index of its last change.
    var index: UInt64
    /// When it expires, or a directory above it; nil for never.
    var end: ContinuousClock.Instant?

    init(path: String, value: [UInt8], index: UInt64, end: ContinuousClock.Instant? = nil) {
        self.path = path
        self.value = value
        self.index = index
        self.end = end
    }

    /// The key of a node that was just read.
    ///
    /// - Parameter limit: When a directory above expires; nil for never.
    init(_ node: V2Node, limit: ContinuousClock.Instant?) {
        let own = node.ttl.map { ContinuousClock.now + .seconds($0) }
        self.init(
            path: node.key, value: Array((node.value ?? "").utf8), index: node.modifiedIndex,
            end: [own, limit].compactMap(\.self).min())
    }
}

/// The users and roles of the v2 API, which v3 does not take over.
struct V2Access: Sendable, Hashable {
    var isEnabled: Bool
    var users: [String]
    /// All roles but `root`, which is built in.
    var roles: [String]

    /// Reads them; nil if the login may not.
    init?(_ client: V2Reader) async throws(EtcdError) {
        do throws(EtcdError) {
            isEnabled = try await client.isAuthEnabled()
            users = try await client.users().map(\.name)
            roles = try await client.roles().map(\.name).filter { $0 != "root" }
        } catch {
            guard [.permissionDenied, .userEmpty].contains(error.code) else { throw error }
            return nil
        }
    }

    /// Whether etcd 3.6 would find something of it in the data of a member.
    var isLeft: Bool { isEnabled || !users.isEmpty || !roles.isEmpty }

    /// The number of users and roles, in words.
    var words: String {
        let users = users.count == 1 ? "1 user" : "\(users.count) users"
        return "\(users) and \(roles.count == 1 ? "1 role" : "\(roles.count) roles") of v2"
    }

    /// Disables authentication and deletes them.
    func delete(_ client: borrowing ChangingV2Client) async throws(EtcdError) {
        if isEnabled { try await client.disableAuth() }
        for role in roles {
            try await Self.unlessGone { () async throws(EtcdError) in try await client.removeRole(role) }
        }
        for user in users {
            try await Self.unlessGone { () async throws(EtcdError) in try await client.removeUser(user) }
        }
    }

    private static func unlessGone(_ call: () async throws(EtcdError) -> Void) async throws(EtcdError) {
        do { try await call() } catch {
            guard error.code == .userNotFound || error.code == .roleNotFound else { throw error }
        }
    }
}
