package import ClusterReading
package import PlaybookLanguage
package import PlaybookRecord

/// Resolves references to secrets.
package protocol SecretResolving: Sendable {
    /// - Throws: `configuration` if the secret does not exist; the message has the reference and never the value.
    func resolve(_ reference: SecretReference) async throws(StepFailure) -> Secret
}

extension SecretResolving {
    /// One failure that names all of these secrets that cannot be read; nil if all can.
    func missing(of references: [SecretReference]) async -> StepFailure? {
        var failures: [StepFailure] = []
        for reference in references {
            do throws(StepFailure) { _ = try await resolve(reference) } catch {
                guard error.kind == .configuration || error.kind == .file else { return failures.first ?? error }
                if !failures.contains(error) { failures.append(error) }
            }
        }
        guard var all = failures.first, failures.count > 1 else { return failures.first }
        all.message = failures.map(\.message).joined(separator: "; ")
        all.help = failures.compactMap(\.help).joined(separator: "; ")
        return all
    }
}
