import Synchronization
package import YAMLSyntax

/// The value of a key: a ``ByteText`` that can use the playbook's named secrets, or `{env: NAME}`.
///
/// Binding reads no secret. A value that has one gets its bytes from ``reveal(_:)``, just before its step is planned or
/// run. So no scope, and nothing that is made from one, ever holds a secret.
package struct KeyContent: Sendable {
    /// The section of a playbook, and the name in expressions.
    static let secrets = "secrets"

    private enum Form: Sendable {
        case plain([UInt8])
        case secret(SecretContent)
    }

    private let form: Form

    package init(_ bytes: [UInt8]) { form = .plain(bytes) }

    private init(_ content: SecretContent) { form = .secret(content) }

    /// Nil while its secrets have not been read.
    package var bytes: [UInt8]? {
        switch form {
        case .plain(let bytes): bytes
        case .secret(let content): content.revealed.withLock { $0 }
        }
    }

    /// The secrets in it.
    package var secretReferences: [SecretReference] {
        guard case .secret(let content) = form else { return [] }
        return content.references
    }

    package var hasSecret: Bool { if case .secret = form { true } else { false } }

    /// Puts the value together, also in the copies of this one.
    ///
    /// - Parameter secrets: the bytes of ``secretReferences``, in their order.
    /// - Throws: if they do not fit into the value. The reason quotes none of them.
    package func reveal(_ secrets: [[UInt8]]) throws(UnreadableContent) {
        guard case .secret(let content) = form else { return }
        let bytes = try content.bytes(with: secrets)
        content.revealed.withLock { $0 = bytes }
    }
}

/// A value whose secrets are inserted later.
private final class SecretContent: Sendable {
    let references: [SecretReference]
    /// The value as it is written, with the names of the references; nil if it is nothing but one secret.
    let template: (written: WrittenValue, names: [String])?
    let revealed = Mutex<[UInt8]?>(nil)

    init(_ references: [SecretReference], in template: (written: WrittenValue, names: [String])? = nil) {
        self.references = references
        self.template = template
    }

    func bytes(with secrets: [[UInt8]]) throws(UnreadableContent) -> [UInt8] {
        guard let (written, names) = template else { return Array(secrets.joined()) }
        let texts = secrets.compactMap { String(validating: $0, as: UTF8.self) }
        guard texts.count == secrets.count else {
            throw UnreadableContent("a secret that is not valid UTF-8 can only be a whole value")
        }
        let scope = written.scope.withSecrets(zip(names, texts))
        // The findings could quote a secret.
        guard let value = ByteText.read(written.node, by: ArgumentReader(scope: scope, pass: .bind)) else {
            let isEncoded = written.node.entries != nil
            throw UnreadableContent(isEncoded ? "it is not valid base64 or hex" : "an expression cannot be evaluated")
        }
        return value.bytes
    }
}

extension KeyContent: ArgumentValue {
    package static var shape: ArgumentShape { .valueOfKey }
    package static var placeholder: KeyContent { KeyContent([UInt8]()) }
    package static var absent: KeyContent? { nil }
    package var printed: Value { .string("") }

    package static func read(_ node: Node, by reader: ArgumentReader) -> KeyContent? {
        if node.entries?.count == 1, node["env"] != nil {
            return reader.secretOfValue(node).map { KeyContent(SecretContent([$0])) }
        }
        // A playbook that uses a secret without declaring any has not passed the check.
        let paths = reader.pass == .bind && reader.scope.secrets.isEmpty ? [] : pathsOfSecrets(in: node)
        guard !paths.isEmpty else {
            return ByteText.read(node, by: reader, otherForms: ["env"]).map { KeyContent($0.bytes) }
        }
        let names = Set(paths.compactMap { $0.dropFirst().first }).sorted()
        // The checker has read the declarations once, for all steps.
        let declared = reader.pass == .bind ? names.compactMap { reader.scope.secrets[$0] } : []
        let references = declared.compactMap(reader.secretOfValue)
        // This finds the mistakes in the rest of the value. The stand-in is also valid as base64 and as hex.
        let trial = reader.scope.withSecrets(names.map { ($0, "0000") })
        guard reader.withScope(trial, { ByteText.read(node, by: reader) }) != nil, references.count == names.count
        else { return nil }
        let isWhole = node.scalar.flatMap { Template.parse($0).template.whole?.path } != nil
        return KeyContent(SecretContent(references, in: isWhole ? nil : (WrittenValue(node, in: reader.scope), names)))
    }

    /// The paths below `secrets` in a text, also in an encoded one. The path of a file is not a part of the value.
    fileprivate static func pathsOfSecrets(in node: Node) -> [[String]] {
        guard let scalar = (node["base64"] ?? node["hex"] ?? node).scalar, Template.isTemplate(scalar) else {
            return []
        }
        return Template.parse(scalar).template.parts.flatMap { part -> [[String]] in
            guard case .expression(let expression) = part else { return [] }
            return expression.paths.filter { $0[0] == secrets }
        }
    }
}

extension Node {
    /// Whether these arguments have a secret in the value of a key. It needs no scope, so it also knows of a step that
    /// cannot be bound.
    package var hasSecretValue: Bool {
        let isSecret = { (node: Node) in node["env"] != nil || !KeyContent.pathsOfSecrets(in: node).isEmpty }
        return holds { $0["value"]?.holds(isSecret) == true }
    }
}

extension Scope {
    /// The scope for the value of a key, which is the only one with `secrets`.
    fileprivate func withSecrets(_ texts: some Sequence<(String, String)>) -> Scope {
        var scope = self
        scope.declare(KeyContent.secrets, secrets.mapValues { _ in FieldType(.string) })
        for (name, text) in texts { scope.set("\(KeyContent.secrets).\(name)", .string(text)) }
        return scope
    }
}

extension ArgumentReader {
    /// Reads a reference to a secret that goes into the value of a key.
    func secretOfValue(_ node: Node) -> SecretReference? {
        guard let reference = SecretReference.read(node, by: self) else { return nil }
        note(.secretOfValue(reference))
        return reference
    }
}

extension ActionDeclaration {
    /// The secrets in the values of a step, as far as their references are known, even if the values are not.
    package func secretsOfValues(in arguments: Node, _ scope: Scope) -> [SecretReference] {
        var scope = scope
        // No file is read for this. Without any reader, the entries that `when` leaves out would count, too.
        scope.readFile = { _ in [0] }
        let reader = ArgumentReader(scope: scope, pass: .bind)
        StepBatch.read(arguments, of: self, by: reader)
        return reader.mentions.compactMap(\.secretOfValue).sorted { "\($0)" < "\($1)" }
    }
}
