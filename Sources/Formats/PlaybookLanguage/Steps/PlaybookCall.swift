package import YAMLSyntax

/// The call of another playbook: a group whose block has a scope of its own.
package struct PlaybookCall: Sendable {
    /// The maximum nesting depth of calls.
    package static let deepest = 4

    /// The number of the calling step.
    package let number: Int
    /// The name of the called playbook.
    package let name: String
    /// The value of `with:`; an empty mapping if it is missing.
    package let arguments: Node
    /// The inputs of the called playbook.
    package let inputs: [InputDeclaration]
    /// Its `notify:`, which applies if that of the playbook that is run has no URL.
    package let notify: Node?
    /// Its `accept:`, which applies together with its `notify:`.
    package let accept: Node?
    /// Its `contexts:`.
    package let contexts: [String]?
    /// Its `secrets:`.
    let namedSecrets: Node?
    /// Its names with their types.
    let names: Scope

    /// The scope of the called playbook. An input whose value is not known yet, or is not valid, has none there.
    ///
    /// - Returns: also the errors in the values.
    package func enter(from caller: Scope) -> (scope: Scope, errors: [Diagnostic]) {
        let reader = ArgumentReader(scope: caller, pass: .bind)
        var scope = caller.calling(names, with: arguments)
        for input in inputs {
            let path = "inputs.\(input.name)"
            let written = arguments[input.name]
            let value: Value?
            if let written {
                value = reader.passedValue(written, for: input)
            } else {
                value = input.byDefault
            }
            if let value {
                scope.set(path, value)
            } else if written == nil {
                scope.setMissing(path, because: "the input \"\(input.name)\" is not set")
            }
        }
        return (scope, reader.findings.filter(\.isError))
    }
}

extension ArgumentReader {
    /// The value that a call passes for an input; nil after a finding, and if it is not known yet.
    func passedValue(_ node: Node, for input: InputDeclaration) -> Value? {
        withSizeBudget(for: node) { InputValueReader(reader: self, takesExpressions: true).read(node, for: input) }
    }
}

extension PlaybookStep {
    /// The calls around the place where its `as:` is written.
    package var callsOfLogin: ArraySlice<PlaybookCall> { calls.dropLast(callsInsideLogin) }

    /// The step as a part of a call, with the steps inside it.
    ///
    /// - Parameter login: the `as:` of the call, or of a group around it.
    func inside(_ call: PlaybookCall, login: Node?) -> PlaybookStep {
        var step = self
        step.calls.insert(call, at: 0)
        if step.login == nil, let login {
            step.login = login
            step.callsInsideLogin = step.calls.count
        }
        guard var group else { return step }
        group.steps = group.steps.map { $0.inside(call, login: login) }
        group.rescue = group.rescue.map { $0.inside(call, login: login) }
        group.always = group.always.map { $0.inside(call, login: login) }
        step.group = group
        return step
    }
}
