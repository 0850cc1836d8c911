package import YAMLSyntax

/// A message for people, which knows who has chosen each part of its text.
package struct ChatMessage: ScalarValue {
    /// Written text, or the value of one expression.
    package struct Part: Sendable, Hashable {
        package var text: String
        /// Whether it can come from the cluster, and not only from the author or the caller of the playbook.
        package var isForeign: Bool

        package init(_ text: String, isForeign: Bool) {
            self.text = text
            self.isForeign = isForeign
        }
    }

    package var parts: [Part]

    package init(_ parts: [Part]) { self.parts = parts }

    package static var valueType: ValueType { .string }
    package static var placeholder: ChatMessage { ChatMessage([]) }
    package var value: Value { .string(parts.map(\.text).joined()) }

    package init?(_ value: Value) {
        guard case .string(let text) = value else { return nil }
        parts = [Part(text, isForeign: true)]
    }

    package static func parse(_ scalar: Scalar) throws(ScalarProblem) -> ChatMessage {
        ChatMessage([Part(try String.parse(scalar), isForeign: false)])
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> ChatMessage? {
        guard let text = String.read(node, by: reader) else { return nil }
        guard let scalar = node.scalar, Template.isTemplate(scalar) else {
            return ChatMessage([Part(text, isForeign: false)])
        }
        let evaluator = ExpressionEvaluator(scope: reader.scope, scalar: scalar)
        return ChatMessage(
            Template.parse(scalar).template.parts.compactMap { part in
                switch part {
                case .text(let text): return Part(text, isForeign: false)
                case .expression(let expression):
                    // The whole text has a value, so each expression has one.
                    guard case .value(let value) = evaluator.evaluate(expression) else { return nil }
                    let isOwn = expression.isConstant || expression.path?.first == "inputs"
                    return Part(value.text ?? "", isForeign: !isOwn)
                }
            })
    }
}
