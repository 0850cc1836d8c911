import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `auth-enable`: enables authentication.
struct AuthEnable: Action, SetsPasswords {
    static let name = "auth-enable"
    static let needs = ClusterNeed.quorum
    static let summary = "Enable authentication."
    static let discussion = """
        If authentication is already on, nothing changes. With root-password, the step creates root if it does not \
        exist, sets its password, grants it the role root, and later steps run as root. An existing password of \
        root cannot be checked while authentication is off, and a lost password cannot be recovered. To keep it, set \
        i-know-the-root-password: true; root must then exist and hold the role root. If Kubernetes stores its \
        objects in the cluster, the guard no-lockout refuses the step until a user other than root may write them.
        """
    static let examples = [
        ActionExample(
            "Set root's password and enable authentication.",
            """
            - action: auth-enable
              with:
                root-password: {env: ETCD_ROOT_PASSWORD}
            """)
    ]

    @Argument("The password to set for root.") var rootPassword: SecretReference?
    @Argument("Keep root's current password.") var iKnowTheRootPassword = false
    @ArgumentGroup var override: LockoutOverride

    static let constraints: [FieldConstraint] = [.exactlyOne(["root-password", "i-know-the-root-password"])]

    struct Outputs: OutputSet {
        @Output("Whether this step enabled authentication.") var changed: Bool?
    }

    var reads: [Subject] { [.auth, .keys(Array("/registry/".utf8), end: Array("/registry0".utf8))] }
    var secretReferences: [SecretReference] { [rootPassword].compactMap { $0 } }

    var loginAfterwards: (user: String, password: SecretReference)? {
        rootPassword.map { (rootName, $0) }
    }

    func validate() -> [FieldProblem] {
        guard rootPassword == nil, !iKnowTheRootPassword else { return [] }
        return [
            FieldProblem(
                "i-know-the-root-password", with: ["root-password"],
                "set this argument to true, or set root-password instead")
        ]
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> AuthSeen {
        if let rootPassword { _ = try await cluster.password(rootPassword, of: "user \(rootName)") }
        guard try await !cluster.authIsOn() else { return AuthSeen(isOn: true) }
        var seen = try await AuthSeen.read(cluster, permissionsOf: [])
        try await seen.addKubernetes(cluster)
        try await cluster.expectCleanPasswords(in: changes(seen))
        return seen
    }

    func predict(_ seen: AuthSeen) throws(StepFailure) -> Prediction<Outputs> {
        var outputs = Outputs()
        outputs.changed = !seen.isOn
        guard !seen.isOn else { return Prediction(outputs: outputs, notes: ["authentication is already on"]) }
        let notes = try LockoutGuard(seen: seen, override: override, continuesAsRoot: true).judge(changes(seen))
        if iKnowTheRootPassword, seen.users[rootName]?.contains(rootName) != true { throw .noRootThere }
        return Prediction(changes(seen), seen, outputs: outputs, notes: notes)
    }

    func act(
        _ seen: AuthSeen, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        guard !seen.isOn else { return prediction.outputs }
        for change in changes(seen) where change != .enable {
            try await executor.make(change, ownUser: seen.ownUser)
        }
        try await executor.enableAuth(rootPassword: rootPassword, staysInCharge: rootPassword != nil)
        return prediction.outputs
    }

    // If this step has set root's password, root has logged in with it by now.
    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty else { return [] }
        return Self.differences(isOn: try await cluster.authIsOn())
    }

    /// Returns a problem if authentication is still disabled.
    static func differences(isOn: Bool) -> [String] { isOn ? [] : ["authentication is off again"] }

    private func changes(_ seen: AuthSeen) -> [AuthChange] {
        guard let rootPassword else { return [.enable] }
        let held = seen.users[rootName]
        let role: [AuthChange] = seen.roles.contains(rootName) ? [] : [.addRole(rootName)]
        let login: AuthChange =
            held == nil ? .addUser(rootName, password: rootPassword) : .setPassword(user: rootName, rootPassword)
        let grant: [AuthChange] = held?.contains(rootName) == true ? [] : [.grantRole(rootName, user: rootName)]
        return role + [login] + grant + [.enable]
    }
}

extension StepFailure {
    fileprivate static let noRootThere = StepFailure(
        .failed, "there is no user root with the role root",
        help: "set root-password so that the step creates the user root"
    ).explained(
        by: Remedy(
            help:
                "set root-password so that the step creates the user root. The command below reads it from a variable",
            command: ["do", "auth-enable", "root-password={env: ROOT_PASSWORD}", "--dry-run"]))
}
