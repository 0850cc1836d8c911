import CurlHTTP
public import EtcdClient

extension EtcdV2Client {
    /// Whether the v2 API requires a login. v3 has a setting of its own.
    public func isAuthEnabled() async throws(EtcdError) -> Bool {
        let status: V2AuthStatus = try await send(.json("v2 auth status", .get, "/v2/auth/enable")).decoded()
        return status.enabled
    }

    /// Requires a login from now on. There must be a user `root`. The role `guest` says what clients without a login may do;
    /// the server creates it with all permissions, so revoke them afterwards.
    public func enableAuth() async throws(EtcdError) {
        _ = try await send(.json("v2 auth enable", .put, "/v2/auth/enable"))
    }

    /// Requires no login any more.
    public func disableAuth() async throws(EtcdError) {
        _ = try await send(.json("v2 auth disable", .delete, "/v2/auth/enable"))
    }
}

private struct V2AuthStatus: Decodable {
    var enabled: Bool
}

extension EtcdV2Client {
    /// The users.
    public func users() async throws(EtcdError) -> [V2User] {
        let list: V2UserList = try await send(.json("v2 user list", .get, "/v2/auth/users")).decoded()
        return list.users ?? []
    }

    /// One user.
    public func user(_ name: String) async throws(EtcdError) -> V2User {
        try await send(.json("v2 user get", .get, try Self.path(ofUser: name))).decoded()
    }

    /// Adds a user. If the user exists, the password is changed.
    @discardableResult
    public func addUser(_ name: String, password: String, roles: [String] = []) async throws(EtcdError) -> V2User {
        try await change("v2 user add", V2UserChange(user: name, password: password, roles: roles))
    }

    /// Changes a user's password.
    @discardableResult
    public func changePassword(of name: String, to password: String) async throws(EtcdError) -> V2User {
        try await change("v2 user passwd", V2UserChange(user: name, password: password))
    }

    /// Gives roles to a user.
    @discardableResult
    public func grantRoles(_ roles: [String], to name: String) async throws(EtcdError) -> V2User {
        try await change("v2 user grant", V2UserChange(user: name, grant: roles))
    }

    /// Takes roles away from a user.
    @discardableResult
    public func revokeRoles(_ roles: [String], from name: String) async throws(EtcdError) -> V2User {
        try await change("v2 user revoke", V2UserChange(user: name, revoke: roles))
    }

    /// Removes a user.
    public func removeUser(_ name: String) async throws(EtcdError) {
        _ = try await send(.json("v2 user remove", .delete, try Self.path(ofUser: name)))
    }

    private func change(_ label: String, _ change: V2UserChange) async throws(EtcdError) -> V2User {
        var shown = change
        if shown.password != nil { shown.password = "***" }
        return try await send(.json(label, .put, try Self.path(ofUser: change.user), change, shown: shown)).decoded()
    }

    private static func path(ofUser name: String) throws(EtcdError) -> String {
        guard !name.isEmpty else { throw .configuration("the user name is empty") }
        return "/v2/auth/users/\(name.percentEncoded())"
    }
}

private struct V2UserChange: Encodable {
    var user: String
    var password: String?
    var roles: [String]?
    var grant: [String]?
    var revoke: [String]?
}

private struct V2UserList: Decodable {
    var users: [V2User]?
}

/// A user of the v2 API, who has nothing to do with the users of v3.
public struct V2User: Sendable, Hashable, Decodable {
    /// The name.
    public var name: String
    /// The names of the user's roles.
    public var roles: [String]

    private enum CodingKeys: String, CodingKey {
        case roles
        case name = "user"
    }

    /// Reads a user as servers send it: with roles as names after a change, and with whole roles otherwise.
    public init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        name = try object.decode(String.self, forKey: .name)
        if let names = try? object.decodeIfPresent([String].self, forKey: .roles) {
            roles = names
        } else {
            roles = try object.decodeIfPresent([V2Role].self, forKey: .roles)?.map(\.name) ?? []
        }
    }
}

extension EtcdV2Client {
    /// The roles.
    public func roles() async throws(EtcdError) -> [V2Role] {
        let list: V2RoleList = try await send(.json("v2 role list", .get, "/v2/auth/roles")).decoded()
        return list.roles ?? []
    }

    /// One role.
    public func role(_ name: String) async throws(EtcdError) -> V2Role {
        try await send(.json("v2 role get", .get, try Self.path(ofRole: name))).decoded()
    }

    /// Adds a role.
    @discardableResult
    public func addRole(
        _ name: String, _ permissions: V2Permissions = V2Permissions()
    ) async throws(EtcdError) -> V2Role {
        try await change("v2 role add", V2RoleChange(role: name, permissions: permissions))
    }

    /// Allows a role to use more keys.
    @discardableResult
    public func grant(_ permissions: V2Permissions, toRole name: String) async throws(EtcdError) -> V2Role {
        try await change("v2 role grant", V2RoleChange(role: name, grant: permissions))
    }

    /// Takes permissions away from a role.
    @discardableResult
    public func revoke(_ permissions: V2Permissions, fromRole name: String) async throws(EtcdError) -> V2Role {
        try await change("v2 role revoke", V2RoleChange(role: name, revoke: permissions))
    }

    /// Removes a role.
    public func removeRole(_ name: String) async throws(EtcdError) {
        _ = try await send(.json("v2 role remove", .delete, try Self.path(ofRole: name)))
    }

    private func change(_ label: String, _ change: V2RoleChange) async throws(EtcdError) -> V2Role {
        try await send(.json(label, .put, try Self.path(ofRole: change.role), change)).decoded()
    }

    private static func path(ofRole name: String) throws(EtcdError) -> String {
        guard !name.isEmpty else { throw .configuration("the role name is empty") }
        return "/v2/auth/roles/\(name.percentEncoded())"
    }
}

private struct V2RoleChange: Encodable {
    var role: String
    var permissions: V2Permissions?
    var grant: V2Permissions?
    var revoke: V2Permissions?
}

private struct V2RoleList: Decodable {
    var roles: [V2Role]?
}

/// A role of the v2 API, which has nothing to do with the roles of v3.
public struct V2Role: Sendable, Hashable, Decodable {
    /// The name.
    public var name: String
    /// What users with the role may do.
    public var permissions: V2Permissions

    private enum CodingKeys: String, CodingKey {
        case permissions
        case name = "role"
    }
}

/// The keys that a role may use. A path with `*` at its end means everything that starts with it.
public struct V2Permissions: Sendable, Hashable, Codable {
    /// The paths to read.
    public var read: [String]
    /// The paths to write.
    public var write: [String]

    /// Permissions for these paths.
    public init(read: [String] = [], write: [String] = []) {
        self.read = read
        self.write = write
    }

    private enum CodingKeys: String, CodingKey { case kv }
    private struct Paths: Codable {
        var read: [String]?
        var write: [String]?
    }

    /// Reads permissions as servers send them.
    public init(from decoder: any Decoder) throws {
        let paths = try decoder.container(keyedBy: CodingKeys.self).decode(Paths.self, forKey: .kv)
        self.init(read: paths.read ?? [], write: paths.write ?? [])
    }

    /// Writes permissions as servers read them.
    public func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(Paths(read: read, write: write), forKey: .kv)
    }
}
