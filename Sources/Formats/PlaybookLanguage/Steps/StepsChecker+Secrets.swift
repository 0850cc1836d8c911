import YAMLSyntax

extension StepsChecker {
    /// Checks the value of `secrets:`, and makes its names available to the values of keys.
    mutating func takeSecrets(_ node: Node) {
        guard let entries = node.entries else { return report { $0.reportKind(node, wanted: "a mapping of names") } }
        for entry in entries {
            if !SnakeName.isValid(entry.key) { findings.append(.badSecretName(entry)) }
            report { _ = $0.secretOfValue(entry.value) }
            scope.secrets[entry.key] = entry.value
        }
    }
}

extension Diagnostic {
    fileprivate static func badSecretName(_ entry: Node.Entry) -> Diagnostic {
        let suggestion = SnakeName.suggestion(for: entry.key)
        return Diagnostic(
            .invalidText, at: entry.keyRange, "\"\(entry.key)\" is not a valid name for a secret",
            help: "names are \(SnakeName.rule)" + (suggestion.map { ": \($0)" } ?? ""), replacement: suggestion)
    }
}
