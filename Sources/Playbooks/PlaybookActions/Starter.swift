import YAMLSyntax

/// A playbook that `init` can write.
package struct Starter: Sendable {
    package let name: String
    package let text: String

    /// Its description.
    package var summary: String {
        let key = "description: "
        return text.split(separator: "\n").first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) } ?? ""
    }

    /// The names of the inputs that need a value.
    package var requiredInputs: [String] {
        let inputs = YAMLDocument.parse(text, name: name).root?["inputs"]?.entries ?? []
        return inputs.filter { $0.value["default"] == nil && $0.value["required"]?.scalar?.text != "false" }.map(\.key)
    }

    package static func named(_ name: String) -> Starter? { shipped.first { $0.name == name } }
}
