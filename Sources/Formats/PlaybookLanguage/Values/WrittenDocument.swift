import YAMLSyntax

/// A value of a key that is JSON, as it is written. It can be evaluated with a mask in place of any secret, so what a
/// plan shows of it is never made from a secret.
struct WrittenDocument: Sendable {
    /// Stands for a hidden text. Unicode reserves this character for such internal use.
    static let mask: Unicode.Scalar = "\u{FFFF}"

    let secretNames: [String]
    private let scalar: Scalar
    private let escaping: JSONEscaping
    private let scope: Scope

    /// Nil if the value is not JSON.
    init?(_ node: Node, secretNames: [String], in scope: Scope) {
        let file = TemplateFile(node)
        guard let scalar = (file?.text ?? node).scalar,
            file?.mustBeJSON == true || Template.parse(scalar).template.isJSON
        else { return nil }
        self.secretNames = secretNames
        self.scalar = scalar
        self.scope = scope
        escaping = file?.escaping ?? .ifJSON
    }

    /// - Parameter secrets: those that could be read, by name.
    /// - Returns: nil if the document has no structure without its secrets.
    func change(from old: DocumentChange.OldValue, knowing secrets: [String: String]) -> DocumentChange? {
        guard let shown = tree(knowing: [:], hidesValuesOfKeys: true) else { return nil }
        return DocumentChange(shown: shown, actual: tree(knowing: secrets, hidesValuesOfKeys: false), old: old)
    }

    /// The document with a mask for each expression that uses another secret than these.
    private func tree(knowing secrets: [String: String], hidesValuesOfKeys: Bool) -> JSONValue? {
        let template = Template.parse(scalar).template
        let evaluator = ExpressionEvaluator(scope: scope.withSecrets(secrets.map { ($0, $1) }), scalar: scalar)
        var position = JSONPlace(in: template, escaping)
        var bytes: [UInt8] = []
        for part in template.parts {
            switch part {
            case .text(let text):
                position.pass(text)
                bytes += text.utf8
            case .expression(let expression):
                let isMasked = expression.paths.contains { path in
                    path[0] == KeyContent.secrets && secrets[path.last ?? ""] == nil
                }
                let value = isMasked ? nil : evaluator.evaluate(expression).value
                if let text = value?.text, !hidesValuesOfKeys || value?.type != .bytes {
                    bytes += position.fitting(text).utf8
                } else {
                    bytes += (position.isInString ? "\(Self.mask)" : "\"\(Self.mask)\"").utf8
                }
            }
        }
        return try? JSONParser.parse(bytes)
    }
}
