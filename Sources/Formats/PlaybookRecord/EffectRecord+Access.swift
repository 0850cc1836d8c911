/// What an effect does to users and roles. Its ID says so: IDs are made for programs, and all releases spell them alike.
extension EffectRecord {
    package enum Access: Sendable {
        /// It adds a user or a role.
        case creates
        /// It gives a role to a user, or a new permission to a role.
        case grants
    }

    /// Nil for all other effects.
    package var access: Access? {
        guard before == nil, let subject = idOfSubject else { return nil }
        return id == subject ? .creates : granted == nil ? nil : .grants
    }

    /// Whether it grants the role root, or a permission for all keys, or for all that begin with a slash.
    package var grantsEverything: Bool {
        guard let granted else { return false }
        if case .auth(.user) = change { return granted == "root" }
        return Self.widestRanges.contains(granted)
    }

    private static let widestRanges: Set = [
        "every key", "prefix /", "from / onwards", "from \(KeyText([0])) onwards", "from \(KeyText([])) onwards",
    ]

    /// The role or the range in the ID of a grant.
    private var granted: String? {
        guard let start = idOfSubject.map({ $0 + ":grant:" }), id.hasPrefix(start) else { return nil }
        return String(id.dropFirst(start.count))
    }

    private var idOfSubject: String? {
        switch change {
        case .auth(.role(let name)): "role:\(name)"
        case .auth(.user(let name)): "user:\(name)"
        default: nil
        }
    }
}
