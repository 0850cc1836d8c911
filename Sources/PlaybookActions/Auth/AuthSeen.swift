import EtcdClient
import PlaybookEngine
import PlaybookRecord

/// The name of the superuser, and of its role.
let rootName = "root"

/// The users, roles and permissions in the cluster.
struct AuthSeen: Sendable {
    /// Whether authentication is enabled.
    var isOn: Bool
    /// The user that the run is logged in as; nil if there is none or if it is unknown.
    var ownUser: String?
    /// The common name of the run's client certificate; nil if it has none, or has logged in.
    var ownCertificate: String?
    /// The permissions of the roles that were asked for, and of all roles on a cluster of Kubernetes.
    var permissions: [String: [Permission]] = [:]
    /// All roles.
    var roles: [String] = []
    /// All users with their roles.
    var users: [String: [String]] = [:]
    /// Declared users who can log in with the declared password.
    var accepted: Set<String> = []
    /// Whether an API server of Kubernetes uses the cluster; false if that was not asked.
    var servesKubernetes = false
    /// The keys that it must be able to write.
    var kubernetesKeys = KeyRange.prefix("/registry/")

    init(isOn: Bool, ownUser: String? = nil) {
        self.isOn = isOn
        self.ownUser = ownUser
    }

    /// Reads the users, and the permissions of the given roles; nil for all.
    static func read(_ cluster: ClusterReader, permissionsOf wanted: [String]?) async throws(StepFailure) -> AuthSeen {
        var seen = AuthSeen(isOn: try await cluster.authIsOn(), ownUser: await cluster.ownUser())
        seen.roles = try await cluster.roles().sorted()
        seen.ownCertificate = cluster.ownCertificateName
        for name in try await cluster.users() { seen.users[name] = try await cluster.roles(ofUser: name) }
        try await seen.readPermissions(of: wanted ?? seen.roles, cluster)
        return seen
    }

    /// Adds what ``LockoutGuard`` needs to know about Kubernetes.
    mutating func addKubernetes(_ cluster: ClusterReader) async throws(StepFailure) {
        servesKubernetes = try await cluster.servesKubernetes()
        guard servesKubernetes else { return }
        try await readPermissions(of: roles, cluster)
        guard !cluster.isRecorded, try await !cluster.hasKeys(below: "/registry/") else { return }
        // OpenShift has its own prefix. Of any other, only the key for compactions is known.
        let isOpenShift = try await cluster.hasKeys(below: "/kubernetes.io/")
        kubernetesKeys = isOpenShift ? .prefix("/kubernetes.io/") : .key("compact_rev_key")
    }

    private mutating func readPermissions(of wanted: [String], _ cluster: ClusterReader) async throws(StepFailure) {
        for name in Set(wanted).intersection(roles).sorted() where permissions[name] == nil {
            permissions[name] = try await cluster.permissions(ofRole: name)
        }
    }

    /// Tries whether a user that exists can log in with this password.
    mutating func tryLogin(of user: String, _ password: String, _ cluster: ClusterReader) async throws(StepFailure) {
        guard isOn, users[user] != nil, try await cluster.canTryPassword(of: user) else { return }
        if try await cluster.canLogIn(user, password: password) { accepted.insert(user) }
    }

    /// The users and roles; a role whose permissions were not read has none.
    var rules: AccessRules {
        var rules = AccessRules(isOn: isOn)
        rules.users = users
        for role in roles { rules.roles[role] = permissions[role] ?? [] }
        return rules
    }

    /// The permission of a role on exactly this range.
    func permission(of role: String, on range: KeyRange) -> Permission? {
        permissions[role]?.first { $0.range == range }
    }
}

extension Prediction {
    /// The prediction of a step that makes these changes.
    init(_ changes: [AuthChange], _ seen: AuthSeen, outputs: Outputs, notes: [String] = []) {
        let rules = seen.rules
        self.init(
            effects: changes.map { $0.effect(on: rules) }, outputs: outputs, notes: notes,
            edits: ModelEdits(changes.map { .access($0) }))
    }
}
