package import YAMLSyntax

/// `version:` of a playbook. Both versions have the same rules, and differ only in what a plan shows.
package enum LanguageVersion: Int64, Sendable {
    case one = 1
    case two

    /// The version for new playbooks.
    package static let latest = LanguageVersion.two

    /// Whether plans hide the values that are written in the playbook. One of version 1 may be rendered from a template
    /// with secrets, and a command line may have a secret variable.
    package var hidesWrittenValues: Bool { self == .one }
}

extension LanguageVersion: ArgumentValue {
    package static var shape: ArgumentShape { .literal(.scalar(.integer)) }
    package static var placeholder: LanguageVersion { .latest }
    package static var absent: LanguageVersion? { nil }
    package var printed: Value { .integer(rawValue) }

    package static func read(_ node: Node, by reader: ArgumentReader) -> LanguageVersion? {
        // As other tools write their versions.
        let spellings = ["1.0": "1", "v1": "1", "V1": "1", "2.0": "2", "v2": "2", "V2": "2"]
        if let number = node.scalar.flatMap({ spellings[$0.text] }) {
            reader.report(
                Diagnostic(
                    .version, at: node.range, "the version of the playbook language must be a whole number",
                    help: "write \"version: \(number)\"", replacement: number))
            return nil
        }
        guard let number = Literal<Int64>.read(node, by: reader)?.value else { return nil }
        if let version = LanguageVersion(rawValue: number) { return version }
        reader.report(
            Diagnostic(
                .version, at: node.range, "unknown version \(number) of the playbook language",
                help: "write \"version: \(latest.rawValue)\", or install a newer etcd-playbook",
                replacement: "\(latest.rawValue)"))
        return nil
    }
}
