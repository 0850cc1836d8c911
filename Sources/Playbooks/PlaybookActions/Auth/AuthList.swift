import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `auth-list`: reads all users and roles.
struct AuthList: Action {
    static let name = "auth-list"
    static let presentation = ActionPresentation(answer: .outputs)
    static let needs = ClusterNeed.quorum
    static let otherNames = ["user-list", "role-list", "auth-status"]
    static let summary = "List all users with their roles, and all roles with their permissions."
    static let discussion = "If authentication is enabled, this needs the role root."
    static let examples = [
        ActionExample(
            "Fail if there are more users than expected.",
            """
            - id: found
              action: auth-list
            - action: assert
              with: {that: [len(steps.found.outputs.users) <= 20]}
            """)
    ]
    static let changesCluster = false

    struct Outputs: OutputSet {
        @Output("Whether authentication is enabled.") var enabled: Bool?
        @Output("Each user.") var users: [UserSummary]?
        @Output("Each role.") var roles: [RoleSummary]?
    }

    var reads: [Subject] { [.auth] }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> AccessRules {
        try await cluster.accessRules().rules
    }

    func predict(_ seen: AccessRules) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.enabled = seen.isOn
        outputs.users = seen.users.sorted { $0.key < $1.key }.map { name, roles in
            var user = UserSummary()
            user.name = name
            user.roles = roles
            return user
        }
        outputs.roles = seen.roles.sorted { $0.key < $1.key }.map { name, permissions in
            var role = RoleSummary()
            role.name = name
            role.permissions =
                name == rootName
                ? ["everything"] : permissions.map { "\("\($0.kind)".lowercased()) on \(KeyWords.range($0.range))" }
            return role
        }
        return Prediction(outputs: outputs)
    }
}

/// One user.
struct UserSummary: OutputRecord {
    @Output("Its name.") var name: String?
    @Output("Its roles.") var roles: [String]?
}

/// One role.
struct RoleSummary: OutputRecord {
    @Output("Its name.") var name: String?
    @Output("What it allows, such as read on prefix /config/.") var permissions: [String]?
}
