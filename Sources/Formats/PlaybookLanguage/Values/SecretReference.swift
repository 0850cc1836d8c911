package import YAMLSyntax

/// The location of a secret. It is resolved only when it is needed, and not by this library.
package enum SecretReference: Sendable, Hashable {
    /// `{env: NAME}`
    case environment(String)
    /// `{file: PATH}`
    case file(String)
    /// `{command: [argv…]}`
    case command([String])
    /// Written into the playbook: an error unless it is allowed.
    case literal(LiteralSecret)
}

/// A secret that is written in the playbook; it is never shown.
package struct LiteralSecret: Sendable, Hashable, CustomStringConvertible, CustomDebugStringConvertible,
    CustomReflectable
{
    /// The secret. Pass it only to the redactor and the client.
    package let revealed: String

    package init(_ secret: String) { revealed = secret }

    package var description: String { "<secret>" }
    package var debugDescription: String { "<secret>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

extension SecretReference: CustomStringConvertible {
    /// The reference, never the secret: `env ETCD_PASSWORD`.
    package var description: String {
        switch self {
        case .environment(let name): "env \(name)"
        case .file(let path): "file \(path)"
        case .command(let words): "command \(words.first ?? "")"
        case .literal: "written in the playbook"
        }
    }
}

extension SecretReference: ArgumentValue {
    package static var shape: ArgumentShape { .secret }
    package static var placeholder: SecretReference { .environment("") }
    package static var absent: SecretReference? { nil }
    package var printed: Value { .string(description) }

    package static func read(_ node: Node, by reader: ArgumentReader) -> SecretReference? {
        let reference = reference(at: node, by: reader)
        if let reference { reader.note(.secret(reference)) }
        let source = node.entries?.first?.value
        let parts = (source?.items ?? [source].compactMap(\.self)).compactMap(\.scalar)
        guard parts.contains(where: Template.isTemplate) else { return reference }
        reader.note(.composedSecret(reference))
        // Its written words can give a credential away, whatever the expressions add.
        if node["command"] != nil, reader.pass == .check { reader.note(.secret(.command(parts.map(\.text)))) }
        return reference
    }

    private static func reference(at node: Node, by reader: ArgumentReader) -> SecretReference? {
        if let scalar = node.scalar { return readLiteral(scalar, at: node.range, by: reader) }
        guard let entries = node.entries, entries.count == 1, let entry = entries.first else {
            reader.report(wrongForm(at: node.range))
            return nil
        }
        switch entry.key {
        case "env": return SecretText(reader: reader, location: .name).read(entry.value).map(Self.environment)
        case "file":
            reader.checkPath(entry.value)
            return SecretText(reader: reader, location: .name).read(entry.value).map(Self.file)
        case "command": return readCommand(entry.value, by: reader)
        default:
            let known = ["env", "file", "command"]
            reader.report(.unknownKey(entry, known: known, near: NearMiss.of(entry.key, among: known)))
            return nil
        }
    }

    private static func readLiteral(
        _ scalar: Scalar, at range: SourceRange, by reader: ArgumentReader
    ) -> SecretReference? {
        let allowed = reader.scope.allowsLiteralSecrets
        reader.report(
            Diagnostic(
                allowed ? .literalSecretAllowed : .literalSecret, at: range.firstLine,
                "the playbook contains a secret",
                help: "use a reference: {env: NAME}, {file: PATH} or {command: [program, argument]}"))
        return allowed ? .literal(LiteralSecret(scalar.text)) : nil
    }

    private static func readCommand(_ node: Node, by reader: ArgumentReader) -> SecretReference? {
        guard let items = node.items, !items.isEmpty else {
            reader.report(
                Diagnostic(
                    .wrongKind, at: node.range.firstLine, "a command must be a list of the program and its arguments",
                    help: "it does not run in a shell: write [program, argument, …]"))
            return nil
        }
        let words = items.enumerated().compactMap { index, item in
            SecretText(reader: reader, location: index == 0 ? .program : .argument).read(item)
        }
        return words.count == items.count ? .command(words) : nil
    }

    private static func wrongForm(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .wrongKind, at: range.firstLine, "a secret must be a reference with one key",
            help: "write {env: NAME}, {file: PATH} or {command: [program, argument]}")
    }
}
