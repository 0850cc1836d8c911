import EtcdClient
import PlaybookEngine
import PlaybookLanguage

/// The changes that make users and roles match the declaration, in a safe order: roles before users, grants before
/// revocations, and authentication last.
struct AuthDifference {
    let declared: AuthBootstrap
    let seen: AuthSeen
    /// For each declared role.
    let permissions: [PermissionChanges]

    init(declared: AuthBootstrap, seen: AuthSeen) {
        self.declared = declared
        self.seen = seen
        let roles = declared.roles.map {
            (name: $0.name, held: seen.permissions[$0.name] ?? [], wanted: $0.permissions.compactMap(\.permission))
        }
        let swaps = roles.flatMap { PermissionChanges.swaps(from: $0.held, to: $0.wanted) }
        permissions = roles.map {
            PermissionChanges(role: $0.name, held: $0.held, wanted: $0.wanted, keepsOthers: false, swaps: swaps)
        }
    }

    var changes: [AuthChange] {
        grantsToRoles + additions + revocations + (declared.prune ? prunings : [])
            + (declared.enable && !seen.isOn ? [.enable] : [])
    }

    // MARK: Additions

    private var grantsToRoles: [AuthChange] {
        let existing = Set(seen.roles)
        let root = declared.enable && !declared.roles.contains { $0.name == rootName } && !existing.contains(rootName)
        let grants = zip(declared.roles, permissions).flatMap { role, calls -> [AuthChange] in
            (existing.contains(role.name) ? [] : [.addRole(role.name)]) + calls.additions
        }
        return (root ? [.addRole(rootName)] : []) + grants
    }

    private var additions: [AuthChange] {
        declared.users.flatMap { user -> [AuthChange] in
            let held = seen.users[user.name]
            let grants = user.finalRoles.filter { held?.contains($0) != true }
            return login(of: user, exists: held != nil) + grants.map { .grantRole($0, user: user.name) }
        }
    }

    // Existing passwords cannot be read, and cannot be tried while authentication is disabled.
    private func login(of user: UserFields, exists: Bool) -> [AuthChange] {
        guard exists else { return [.addUser(user.name, password: user.password)] }
        guard let password = user.password, declared.setsLogin(of: user, seen), !seen.accepted.contains(user.name)
        else { return [] }
        return [.setPassword(user: user.name, password)]
    }

    // MARK: Removals

    private var revocations: [AuthChange] {
        let fromUsers = declared.users.flatMap { user -> [AuthChange] in
            let held = seen.users[user.name] ?? []
            return held.filter { !user.finalRoles.contains($0) }.map { .revokeRole($0, user: user.name) }
        }
        let narrowings = permissions.flatMap(\.turns) + permissions.flatMap(\.narrowings)
        return narrowings + fromUsers + permissions.flatMap(\.removals)
    }

    private var prunings: [AuthChange] {
        let users = Set(declared.users.map(\.name)).union([rootName, seen.ownUser].compactMap { $0 })
        let needed = [rootName, seen.ownUser].compactMap { $0 }.flatMap { seen.users[$0] ?? [] }
        let roles = Set(declared.roles.map(\.name)).union(declared.users.flatMap(\.finalRoles)).union(needed)
            .union([rootName])
        return seen.users.keys.sorted().filter { !users.contains($0) }.map { .deleteUser($0) }
            + seen.roles.filter { !roles.contains($0) }.map { .deleteRole($0) }
    }
}
