import EtcdClient
import PlaybookEngine
import PlaybookLanguage

/// `user-delete`.
struct UserDelete: AuthEdit {
    static let name = "user-delete"
    static let summary = "Delete a user and end its sessions."
    static let discussion = """
        If the user does not exist, the step succeeds. The user that the run logs in as is not deleted. While \
        authentication is on, root is not deleted either, because users and roles could no longer be changed.
        """
    static let examples = [
        ActionExample(
            "Delete a user.",
            """
            - action: user-delete
              with: {user: shop}
            """)
    ]
    static let canDropAccessRules = true

    @Argument("The user's name.") var user: String

    func validate() -> [FieldProblem] { FieldProblem.ofUser(user) }

    var furthest: AuthSeen { AuthSeen(users: [user: []]) }

    func changes(_ seen: AuthSeen) throws(StepFailure) -> [AuthChange] {
        guard seen.users[user] != nil else { return [] }
        guard user != seen.ownUser else { throw .ownUser(user) }
        guard user != rootName || !seen.isOn else { throw .rootIsNeeded }
        return [.deleteUser(user)]
    }
}

extension StepFailure {
    fileprivate static func ownUser(_ user: String) -> StepFailure {
        StepFailure(
            .refused, "the run is logged in as \(user) and would delete that user", help: "log in as another user")
    }

    fileprivate static let rootIsNeeded = StepFailure(
        .refused, "authentication is on, and without root no user could change users or roles",
        help: "disable authentication first, with auth-disable")
}
