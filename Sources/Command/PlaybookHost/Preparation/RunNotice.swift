package import PlaybookEngine
package import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// The webhook that receives the result of a run, from the playbook's `notify:`.
package struct RunNotice: Sendable {
    package let settings: NotifySettings
    package let secrets: any SecretResolving

    /// Nil if the playbook has no webhook.
    ///
    /// - Throws: `invalid` if a value is invalid or unknown.
    init?(
        _ playbook: Playbook, _ scope: Scope, _ source: SourceText, _ secrets: any SecretResolving
    ) throws(SessionFailure) {
        guard let notify = playbook.notify else { return nil }
        switch NotifySettings.bind(notify, in: PlaybookChecker.clusterScope(scope)) {
        case .bound(let settings): self.settings = settings
        case .invalid(let findings): throw .invalid(findings.map { $0.located(in: source.name) }, [source])
        case .unknown(let names):
            throw SessionFailure(
                .invalid, "notify depends on values that are known only at run time: \(names.joined(separator: ", "))")
        }
        self.secrets = secrets
    }
}
