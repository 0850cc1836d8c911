/// A cluster that the user has given a name, as `context list` shows it.
package struct ContextRecord: Sendable, Codable {
    package var name: String
    package var isCurrent: Bool
    package var endpoints: [String]?
    package var discoverySrv: String?
    package var statefulSet: String?
    /// The connection file that describes the cluster instead.
    package var file: String?
    package var trustedCaFile: String?
    package var certFile: String?
    package var username: String?
    /// Where the password or the token comes from; never the secret itself.
    package var password: String?

    package init(name: String, isCurrent: Bool) {
        self.name = name
        self.isCurrent = isCurrent
    }
}

/// All contexts.
package struct ContextsRecord: Sendable, Codable {
    package private(set) var schemaVersion = 1
    package private(set) var kind = "contexts"
    package var contexts: [ContextRecord]

    package init(_ contexts: [ContextRecord]) { self.contexts = contexts }
}

/// A StatefulSet of Kubernetes, as `[CONTEXT/]NAMESPACE/NAME`.
package struct StatefulSetName: Sendable, Hashable, CustomStringConvertible {
    /// Empty for the current context of kubectl.
    package var context: String
    package let namespace: String
    package let name: String

    package init?(_ text: String) {
        guard let match = text.wholeMatch(of: /(?:(.+)\/)?([a-z0-9][a-z0-9-]*)\/([a-z0-9][a-z0-9-]*)/) else {
            return nil
        }
        context = String(match.1 ?? "")
        namespace = String(match.2)
        name = String(match.3)
    }

    package var description: String { (context.isEmpty ? "" : context + "/") + "\(namespace)/\(name)" }
}
