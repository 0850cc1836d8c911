package import YAMLSyntax

/// One `${{ }}` of a text, with its result.
package struct Insertion: Sendable {
    /// Whether the expression is only a name, and computes nothing.
    package var isName: Bool
    package var result: Evaluation
}

extension Node {
    /// The expressions in the text of a scalar or a template, evaluated in this scope; empty for other nodes.
    package func insertions(in scope: Scope) -> [Insertion] {
        guard let scalar = scalar ?? TemplateFile(self)?.text.scalar, Template.isTemplate(scalar) else { return [] }
        let evaluator = ExpressionEvaluator(scope: scope, scalar: scalar)
        return Template.parse(scalar).template.parts.compactMap { part in
            guard case .expression(let expression) = part else { return nil }
            return Insertion(isName: expression.path != nil, result: evaluator.evaluate(expression))
        }
    }

    /// The same node with other texts for some of its fields, at any depth.
    ///
    /// - Parameter text: gives the new text of a field, or nil to keep its value.
    package func replacingFields(_ text: (Entry) -> String?) -> Node {
        var node = self
        if let items { node.content = .sequence(items.map { $0.replacingFields(text) }) }
        guard var entries else { return node }
        for index in entries.indices {
            let value = entries[index].value
            let scalar = text(entries[index]).map { Scalar($0, style: .plain, start: value.range.start) }
            entries[index].value = scalar.map { Node(.scalar($0), range: value.range) } ?? value.replacingFields(text)
        }
        node.content = .mapping(entries)
        return node
    }
}
