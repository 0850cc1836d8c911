import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage

/// `user-passwd`.
struct UserPasswd: AuthEdit, SetsPasswords {
    static let name = "user-passwd"
    static let needs = ClusterNeed.quorum
    static let otherNames = ["user-password", "passwd"]
    static let summary = "Set a user's password."
    static let discussion = """
        If authentication is on, the step first tries to log in with this password, and changes nothing if that \
        succeeds. If authentication is off, no login is possible, so the password is set on every run. Setting a \
        password ends the user's sessions. If the run is logged in as this user, later steps log in with the new \
        password. A user without a password, identified by a certificate, cannot be given a password: delete the user \
        and add it again.

        During an upgrade from 3.4 to 3.5, all actions that set a password use a member that is not upgraded yet. \
        Otherwise members with the old version would store an empty password. The step is refused if a member that \
        may run the old version does not respond.
        """
    static let examples = [
        ActionExample(
            "Set a user's password.",
            """
            - action: user-passwd
              with: {user: shop, password: {env: ETCD_SHOP_PASSWORD}}
            """)
    ]

    @Argument("The user's name.") var user: String
    @Argument("The new password.") var password: SecretReference

    func validate() -> [FieldProblem] { FieldProblem.ofUser(user) }

    var secretReferences: [SecretReference] { [password] }

    func newPassword(of name: String) -> SecretReference? { name == user ? password : nil }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> AuthSeen {
        var seen = try await usersAndRoles(cluster)
        try await seen.tryLogins([(user, try await cluster.password(password, of: "user \(user)"))], cluster)
        if !seen.accepted.contains(user) { try await cluster.expectCleanEdges(of: password) }
        return seen
    }

    func act(
        _ seen: AuthSeen, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        for change in try changes(seen) {
            try await executor.make(change, ownUser: seen.ownUser)
            let now = try await observe(executor.reader)
            guard !now.isOn || now.accepted.contains(user) else { throw .cannotLogIn(user) }
        }
        executor.skipReadingBack()
        return prediction.outputs
    }

    var usersInQuestion: [String]? { [user] }

    func changes(_ seen: AuthSeen) throws(StepFailure) -> [AuthChange] {
        _ = try seen.held(by: user)
        return seen.accepted.contains(user) ? [] : [.setPassword(user: user, password)]
    }
}
