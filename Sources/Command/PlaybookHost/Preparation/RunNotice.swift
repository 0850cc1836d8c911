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

    /// One hindrance for each URL that an input has made unusable. None of them quotes the URL.
    func hindrances(in playbook: Playbook) -> [Hindrance] {
        let urls = [
            ("url", "webhook", settings.webhook.url), ("heartbeat", "heartbeat", settings.heartbeat?.webhook.url),
        ]
        return urls.filter { $0.2?.isUsable == false }.map { key, receiver, _ in
            let uses = playbook.usesOfSections.filter { $0.isInWebhookURL && $0.keys.starts(with: ["notify", key]) }
            let inputs = Set(uses.compactMap(\.origin.input)).sorted().map { "the input \"\($0)\"" }
            let failure = SessionFailure(
                .invalid,
                "the address of the \(receiver) is not \(WebhookURL.expected); it is not shown, because it may "
                    + "contain a token",
                help: "correct \(inputs.isEmpty ? "notify.\(key)" : inputs.joined(separator: " or "))")
            return Hindrance(failure.failure)
        }
    }
}
