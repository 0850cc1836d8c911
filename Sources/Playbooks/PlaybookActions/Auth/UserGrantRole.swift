import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage

/// `user-grant-role`.
struct UserGrantRole: AuthEdit {
    static let name = "user-grant-role"
    static let needs = ClusterNeed.quorum
    static let summary = "Grant a role to a user."
    static let discussion = """
        If the user already holds the role, nothing changes. If the user or the role does not exist, the step \
        fails.
        """
    static let examples = [
        ActionExample(
            "Grant a role to a user.",
            """
            - action: user-grant-role
              with: {user: shop, role: orders}
            """)
    ]

    @ArgumentGroup var holding: RoleHolding

    var usersInQuestion: [String]? { [holding.user] }

    func changes(_ seen: AuthSeen) throws(StepFailure) -> [AuthChange] {
        let user = holding.user
        let role = holding.role
        let held = try seen.held(by: user)
        try seen.expectRole(role)
        return held.contains(role) ? [] : [.grantRole(role, user: user)]
    }
}
