package import PlaybookLanguage
package import PlaybookRecord
package import YAMLSyntax

/// All actions, for the checker, planner, schema and manual.
package struct Catalog: Sendable {
    package let actions: [any Action.Type]
    private let byName: [String: any Action.Type]
    /// The texts of the built-in playbooks, which other playbooks can call.
    package let playbooks: [String]

    package init(_ actions: [any Action.Type], playbooks: [String] = []) {
        self.playbooks = playbooks
        self.actions = actions
        byName = Dictionary(actions.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    }

    package var declarations: [ActionDeclaration] { actions.map { $0.declaration } }

    package func action(named name: String) -> (any Action.Type)? { byName[name] }

    /// How reports show the steps of the action with this name.
    package func presentation(of name: String) -> ActionPresentation { byName[name]?.presentation ?? .standard }

    /// The record ready for reports: each step has the presentation that its action declares.
    package func addingPresentations(to record: RunRecord) -> RunRecord {
        var result = record
        result.steps = record.steps.map { step in
            var step = step
            step.presentation = presentation(of: step.action)
            return step
        }
        // Setting the steps recomputes this field, which must stay as it was recorded.
        result.changed = record.changed
        return result
    }

    /// The action with this name and its evaluated arguments; nil if it does not exist.
    package func bind(_ name: String, _ arguments: Node, in scope: Scope) -> Binding<any Action>? {
        byName[name].map { Self.bind($0, arguments, scope) }
    }

    private static func bind<A: Action>(_ type: A.Type, _ node: Node, _ scope: Scope) -> Binding<any Action> {
        guard StepBatch.isOne(node) else { return type.bind(node, in: scope).asAction { $0 } }
        return (type as? any Batching.Type).map { batch($0, node, scope) } ?? .invalid([])
    }

    private static func batch<A: Batching>(_ type: A.Type, _ node: Node, _ scope: Scope) -> Binding<any Action> {
        StepBatch.bind(type, node, in: scope).asAction { type.batch(of: $0) }
    }
}

extension Binding {
    fileprivate func asAction(_ make: (Arguments) -> (any Action)?) -> Binding<any Action> {
        switch self {
        case .bound(let arguments): make(arguments).map { .bound($0) } ?? .invalid([])
        case .unknown(let names): .unknown(names)
        case .invalid(let findings): .invalid(findings)
        }
    }
}
