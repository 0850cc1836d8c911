import EtcdClient

/// The user that a client certificate stands for.
extension ClusterObserver {
    /// A warning if the members deny reads because the client certificate belongs to no user.
    package func missingUserWarning(about view: ClusterView) async -> String? {
        guard view.members.contains(where: \.deniesReads), !client.hasToken,
            let name = client.certificateFile.flatMap(Self.commonName)
        else { return nil }
        do {
            // Every user may read its own roles.
            _ = try await client.userGet(name, options: .timeout(timeout))
            return nil
        } catch {
            guard error.code == .userNotFound else { return nil }
            return
                "\(Self.missingUser(name)), so every request for keys is denied: add that user, or log in with --user"
        }
    }

    /// Says that the common name of the client certificate is no user.
    package static func missingUser(_ name: String) -> String {
        "you are \(name), the CN of the client certificate, and there is no such user"
    }

    /// The common name of the first certificate in a file; nil if it has none.
    package static func commonName(in file: String) -> String? {
        certificates(in: file).first.flatMap { $0.name.isEmpty ? nil : $0.name }
    }
}
