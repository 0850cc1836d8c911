import YAMLSyntax

/// Reads one text of a reference to a secret.
///
/// Its expressions can use only what is known before the plan, and each gives one plain word. So no value can lead to
/// another directory, variable, program or option than the playbook's author has written.
struct SecretText {
    enum Location {
        /// A path, or the name of a variable.
        case name
        case program
        case argument
    }

    let reader: ArgumentReader
    let location: Location

    func read(_ node: Node) -> String? {
        guard let scalar = reader.scalar(node, wanted: "text") else { return nil }
        if Template.isTemplate(scalar) { return compose(scalar, node) }
        guard !scalar.text.isEmpty else {
            reader.report(Diagnostic(.emptyValue, at: node.range, "the reference to a secret is empty"))
            return nil
        }
        do { return try String.parse(scalar) } catch {
            reader.report(error.diagnostic(at: node.range))
            return nil
        }
    }

    private func compose(_ scalar: Scalar, _ node: Node) -> String? {
        let before = reader.findings.count
        let text = reader.evaluate(scalar, at: node.range, as: .string)?.text
        if let finding = misplacement(scalar, node), !reader.findings.dropFirst(before).contains(where: \.isError) {
            reader.report(finding)
            return nil
        }
        let values = node.insertions(in: reader.scope).compactMap(\.result.value)
        guard let wrong = values.first(where: { !Self.isWord($0.text ?? "") }) else { return text }
        reader.report(.noWord(wrong, at: node.range))
        return nil
    }

    /// Why the expressions are not allowed here; nil if they are.
    private func misplacement(_ scalar: Scalar, _ node: Node) -> Diagnostic? {
        func finding(_ message: String, help: String) -> Diagnostic {
            Diagnostic(.expressionNotAllowed, at: node.range.firstLine, message, help: help)
        }
        if location == .program {
            return finding(
                "the program that prints a secret cannot be an expression",
                help: "write the program itself, and use expressions in its arguments")
        }
        guard node.isKnownBeforePlan(in: reader.scope) else {
            return finding(
                "a reference to a secret cannot use a value that is known only during the run",
                help: "use inputs, run.context, or the items of a list from the inputs or the playbook")
        }
        guard location == .name, case .expression? = Template.parse(scalar).template.parts.first else { return nil }
        return finding(
            "a reference to a secret cannot begin with an expression",
            help: "begin with a directory or a prefix, as in secrets/${{ item.name }} or PASSWORD_${{ item.name }}")
    }

    private static func isWord(_ text: String) -> Bool {
        func isLetterOrDigit(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber)
        }
        guard let first = text.first, isLetterOrDigit(first) else { return false }
        return text.allSatisfy { isLetterOrDigit($0) || "_-.".contains($0) }
    }
}

extension Diagnostic {
    fileprivate static func noWord(_ value: Value, at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .badSecretWord, at: range.firstLine, "\(value.inMessage) cannot be part of a reference to a secret",
            help: value.hasNoText
                ? "set the value; if it is run.context, pass --context"
                : "use letters, digits, _, - and ., with a letter or a digit first")
    }
}
