import ClusterObservation
import EtcdClient
import PlaybookRecord

/// Says who was denied. With a client certificate, the operator may not know that its common name is the user.
extension EtcdError {
    /// The user of the call, as the subject of a sentence; nil if that is unknown.
    var user: String? {
        switch caller {
        case .login(let name): "the user \(name)"
        case .certificate: commonName.map { "the user \($0) (the CN of the client certificate)" }
        case nil: nil
        }
    }

    /// The advice for a request that etcd has denied. It does not say whether the user exists.
    var remedyForDenial: Remedy {
        let creation = commonName.map { ". If \($0) is not a user yet, add it first" } ?? ""
        return Remedy(
            cause: "permission denied: \(user ?? "this user") may not "
                + (method == "get" ? "read these keys" : "call \(method ?? "this")"),
            meaning: method == "get" ? "Steps that write keys need to read them, too." : nil,
            help: advice.map { $0 + creation + ". To list the permissions, log in as root" },
            command: ["do", "auth-list", "--user", "root"])
    }

    /// The advice if a user was not found, who can be the caller or the subject of the call.
    var remedyForMissingUser: Remedy {
        guard let name = commonName else { return Remedy(command: ["user", "list"]) }
        guard method == "user list" || method?.hasPrefix("user ") != true else {
            return Remedy(
                help: "check the name. You are \(name), the CN of the client certificate, and must be a user too",
                command: ["user", "list"])
        }
        return Remedy(
            cause: ClusterObserver.missingUser(name), help: "log in as root, add that user, and grant it a role",
            command: ["do", "auth-list", "--user", "root"])
    }

    private var commonName: String? {
        guard case .certificate(let file) = caller else { return nil }
        return ClusterObserver.commonName(in: file)
    }
}
