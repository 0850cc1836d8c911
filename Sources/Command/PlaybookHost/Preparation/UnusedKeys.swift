import PlaybookLanguage
import YAMLSyntax

extension Playbook {
    /// The variable for an input that holds an age public key which no step uses; nil if there is none. Whoever has set
    /// it expects encrypted backups, but has misspelled its name, or has not passed it on to a called playbook.
    ///
    /// - Parameter scope: has the values of the inputs.
    func variableWithUnusedKey(in environment: HostEnvironment, _ scope: Scope) -> String? {
        let keys = environment.publicKeysOfInputs
        guard !keys.isEmpty else { return nil }
        let used = Set(allSteps.flatMap { $0.textsOfArguments(in: scope) }.flatMap(publicKeys))
        return keys.filter { !used.isSuperset(of: $0.value) }.keys.min()
    }
}

extension HostEnvironment {
    /// The age public keys in the variables of inputs, by the names of those variables that have any.
    package var publicKeysOfInputs: [String: [String]] {
        variables.filter { $0.key.hasPrefix(InputDeclaration.variablePrefix) }.mapValues(publicKeys)
            .filter { !$0.value.isEmpty }
    }
}

/// The usual key has 62 characters, and those of plugins have more.
private func publicKeys(in text: String) -> [String] {
    text.lowercased().split { !$0.isLetter && !$0.isNumber }.filter { $0.hasPrefix("age1") && $0.count >= 62 }
        .map(String.init)
}

extension PlaybookStep {
    /// The texts that can reach the arguments of its action.
    fileprivate func textsOfArguments(in scope: Scope) -> [String] {
        guard group == nil else { return [] }
        return arguments.scalarTexts
            + uses.filter(\.isInArguments).flatMap { use -> [String] in
                switch use.origin.root {
                case .input(let name):
                    if case .value(let value) = scope.lookUp(["inputs", name]) { value.texts } else { [] }
                case .written(let text, _): [text]
                case .declared(_, let range):
                    calls.flatMap(\.inputs).filter { $0.range == range }.flatMap { $0.byDefault?.texts ?? [] }
                default: []
                }
            }
    }
}

extension Node {
    fileprivate var scalarTexts: [String] {
        scalar.map { [$0.text] } ?? (items ?? entries?.map(\.value) ?? []).flatMap(\.scalarTexts)
    }
}

extension Value {
    fileprivate var texts: [String] {
        switch self {
        case .string(let text): [text]
        case .list(let items): items.flatMap(\.texts)
        case .record(let fields): fields.values.flatMap(\.texts)
        default: []
        }
    }
}
