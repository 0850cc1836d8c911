import EtcdClient
import PlaybookEngine
import PlaybookLanguage

/// `role-delete`.
struct RoleDelete: AuthEdit {
    static let name = "role-delete"
    static let summary = "Delete a role and revoke it from all users."
    static let discussion = """
        If the role does not exist, the step succeeds. The role root is not deleted while authentication is on.
        """
    static let examples = [
        ActionExample(
            "Delete a role.",
            """
            - action: role-delete
              with: {role: orders}
            """)
    ]
    static let canDropAccessRules = true

    @Argument("The role's name.") var role: String

    func validate() -> [FieldProblem] { FieldProblem.ofRole(role) }

    func notes(on changes: [AuthChange], _ seen: AuthSeen) -> [String] {
        let holders = seen.users.filter { $0.value.contains(role) }.keys.sorted()
        return changes.isEmpty || holders.isEmpty ? [] : ["\(holders.joined(separator: ", ")) will lose the role"]
    }

    var furthest: AuthSeen { AuthSeen(roles: [role]) }

    func changes(_ seen: AuthSeen) throws(StepFailure) -> [AuthChange] {
        guard seen.roles.contains(role) else { return [] }
        guard role != rootName || !seen.isOn else { throw .rootIsNeeded }
        return [.deleteRole(role)]
    }
}

extension StepFailure {
    fileprivate static let rootIsNeeded = StepFailure(
        .refused, "authentication is on, and without the role root no user could change users or roles",
        help: "disable authentication first, with auth-disable")
}
