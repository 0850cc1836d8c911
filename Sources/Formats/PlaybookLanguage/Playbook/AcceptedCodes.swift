package import YAMLSyntax

/// `accept:`: the codes of trouble that is deliberate, and so alerts nobody.
package struct AcceptedCodes: ArgumentValue {
    package var codes: Set<AttentionCode>

    private static var words: [String] { AttentionCode.allCases.map(\.rawValue) }

    package static var shape: ArgumentShape { .list(.choice(words)) }
    package static var placeholder: AcceptedCodes { AcceptedCodes(codes: []) }
    package static var absent: AcceptedCodes? { nil }
    package var printed: Value { .list(codes.map(\.rawValue).sorted().map(Value.string)) }

    /// A code that comes from an input is checked like a written one, with a suggestion.
    package static func read(_ node: Node, by reader: ArgumentReader) -> AcceptedCodes? {
        let before = reader.mark
        var codes: Set<AttentionCode> = []
        func take(_ word: String, at range: SourceRange) {
            guard let code = AttentionCode(rawValue: word) else {
                return reader.report(.unknownChoice(word, among: words, at: range))
            }
            codes.insert(code)
        }
        if let items = node.items {
            for item in items {
                if let word = String.read(item, by: reader) { take(word, at: item.range) }
            }
        } else {
            for word in [String].read(node, by: reader) ?? [] { take(word, at: node.range) }
        }
        return reader.mark == before ? AcceptedCodes(codes: codes) : nil
    }

    /// The findings in `node`, and the names in its expressions.
    static func inspect(_ node: Node, in scope: Scope) -> Inspection {
        let reader = ArgumentReader(scope: scope, pass: .check)
        _ = read(node, by: reader)
        return Inspection(findings: reader.findings, mentions: reader.mentions)
    }

    /// The codes with every expression evaluated.
    package static func bind(_ node: Node, in scope: Scope) -> Binding<AcceptedCodes> {
        Binding(in: scope) { read(node, by: $0) }
    }
}
