import ClusterReading
package import PlaybookLanguage
import PlaybookRecord

/// A value with a secret in it, and the key that a step writes it to or compares it with.
package struct SecretValue: Sendable {
    package var key: [UInt8]
    package var content: KeyContent

    /// Nil if the value has no secret.
    package init?(_ content: KeyContent?, of key: [UInt8]) {
        guard let content, content.hasSecret else { return nil }
        self.key = key
        self.content = content
    }
}

extension [SecretValue] {
    /// The keys whose values no record may show, or have the hash of.
    package var keys: Set<[UInt8]> { Set(map(\.key)) }

    package var references: [SecretReference] { flatMap(\.content.secretReferences) }
}

extension KeyContent {
    /// The bytes; a stand-in where no secret is read, which is in checks and in a plan without the cluster.
    package var bytesOrStandIn: [UInt8] { bytes ?? StandIn.value }
}

extension Action {
    /// Reads the secrets in its values. The engine calls it before the action observes or settles anything.
    func revealSecrets(in context: StepContext) async throws(StepFailure) {
        for value in secretValues where value.content.bytes == nil && context.plan?.recorded == nil {
            let references = value.content.secretReferences
            var secrets: [[UInt8]] = []
            for reference in references {
                secrets.append(try await context.run.host.secrets.resolve(reference).reveal())
            }
            do throws(UnreadableContent) { try value.content.reveal(secrets) } catch {
                let names = references.map(\.description).joined(separator: " and ")
                throw StepFailure(
                    .configuration, "the value of \(KeyText(value.key)) cannot be made from \(names): \(error.reason)",
                    help: "check what the secret contains")
            }
        }
    }
}
