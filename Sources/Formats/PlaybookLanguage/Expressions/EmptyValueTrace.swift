import YAMLSyntax

// A prefix of "/" can be meant, or be what is left of "${{ item.prefix }}/". The text does not say which, and by the time
// a step gets it, it may have gone through calls, loops and repeated entries. So a scope remembers where its inputs and
// its item are written, and a trace follows such a text back to these places, until it finds an empty value or none.

/// Where the inputs and the item of a scope come from.
struct NameOrigins: Sendable {
    /// The inputs of the playbook.
    var declarations: [InputDeclaration] = []
    /// The `with:` of the call; nil in the playbook that is run.
    var arguments: WrittenValue?
    /// The `for-each:` of the innermost loop or repeated entry; nil outside of one.
    var items: WrittenValue?
}

/// A value as it is written, with the scope of its expressions.
final class WrittenValue: Sendable {
    let node: Node
    let scope: Scope

    init(_ node: Node, in scope: Scope) {
        self.node = node
        self.scope = scope
    }
}

/// Finds the empty values from which a text was made.
struct EmptyValueTrace {
    private let scope: Scope
    /// Whether the text that is followed is itself empty.
    private let isEmpty: Bool

    /// One step from a list or a record towards the text in it.
    private enum Selector {
        case field(String)
        case element(Int)
    }

    /// Why values that went into the text of a scalar are empty; nil if none is.
    static func cause(in scalar: Scalar, _ scope: Scope) -> EmptyCause? {
        let evaluator = ExpressionEvaluator(scope: scope, scalar: scalar)
        let causes = Template.parse(scalar).template.parts.compactMap { part -> EmptyCause? in
            guard case .expression(let expression) = part, let value = evaluator.evaluate(expression).value else {
                return nil
            }
            return EmptyValueTrace(scope: scope, isEmpty: value.hasNoText).follow(expression, [], evaluator)
        }
        return causes.max()
    }

    /// The end of a trace: the text was not made from other values.
    private func end(_ cause: EmptyCause) -> EmptyCause? { isEmpty ? cause : nil }

    private func follow(_ expression: Expression, _ path: [Selector], _ evaluator: ExpressionEvaluator) -> EmptyCause? {
        switch expression.form {
        case .name("item"):
            return followItem(path)
        case .field(let base, let name):
            guard base.path != ["inputs"] else { return followInput(name, path) }
            return follow(base, [.field(name)] + path, evaluator)
        case .index(let base, let index):
            guard case .integer(let position)? = evaluator.evaluate(index).value else { return end(.accident) }
            return follow(base, [.element(Int(clamping: position))] + path, evaluator)
        case .list(let elements):
            guard case .element(let index)? = path.first, elements.indices.contains(index) else { return nil }
            return follow(elements[index], Array(path.dropFirst()), evaluator)
        case .call(let call) where call.function == ExpressionFunction.fallback && call.arguments.count == 2:
            let (first, fallback) = (call.arguments[0], call.arguments[1])
            guard evaluator.evaluate(first).value == nil else { return follow(first, path, evaluator) }
            return fallback.isConstant ? end(.notSet) : follow(fallback, path, evaluator)
        default:
            return end(.accident)
        }
    }

    private func followItem(_ path: [Selector]) -> EmptyCause? {
        guard let items = scope.origins.items, let item = scope.lookUp(["item"]).value,
            case .bound(.values(let values)) = LoopItems.bind(items.node, in: items.scope)
        else { return end(.accident) }
        // A scope does not know the position of its item, so all equal items count.
        let positions = values.indices.filter { values[$0] == item }
        guard !positions.isEmpty else { return end(.accident) }
        let outer = EmptyValueTrace(scope: items.scope, isEmpty: isEmpty)
        return positions.compactMap { outer.follow(items.node, [.element($0)] + path) }.max()
    }

    private func followInput(_ name: String, _ path: [Selector]) -> EmptyCause? {
        let declaration = scope.origins.declarations.first { $0.name == name }
        guard let arguments = scope.origins.arguments else {
            guard !path.isEmpty else { return end(scope.emptyInputs[name] ?? .accident) }
            return end(declaration.map { isDefault(at: path, of: $0) } == true ? .notSet : .accident)
        }
        guard let passed = arguments.node[name] else { return end(.notSet) }
        if passed.scalar?.text.isEmpty == true, declaration?.byDefault?.hasNoText == true { return end(.setToDefault) }
        return EmptyValueTrace(scope: arguments.scope, isEmpty: isEmpty).follow(passed, path)
    }

    /// Whether a text in a list that the operator can set is a default: with the whole list, or as a record's field.
    private func isDefault(at path: [Selector], of input: InputDeclaration) -> Bool {
        if input.byDefault == scope.lookUp(["inputs", input.name]).value { return true }
        guard case .records(let fields) = input.type, case .field(let name)? = path.last else { return false }
        return fields.first { $0.name == name }?.byDefault?.hasNoText == true
    }

    private func follow(_ node: Node, _ path: [Selector]) -> EmptyCause? {
        guard let scalar = node.scalar else {
            let rest = Array(path.dropFirst())
            switch path.first {
            case .element(let index)?: return node.items?.dropFirst(index).first.flatMap { follow($0, rest) }
            case .field(let name)?: return node[name].map { follow($0, rest) } ?? end(.notSet)
            case nil: return nil
            }
        }
        guard Template.isTemplate(scalar) else { return end(.accident) }
        guard let whole = Template.parse(scalar).template.whole else { return Self.cause(in: scalar, scope) }
        let evaluator = ExpressionEvaluator(scope: scope, scalar: scalar)
        // A field that the caller's record lacks has the default of the called playbook.
        guard let value = evaluator.evaluate(whole).value, Self.has(path, value) else { return end(.notSet) }
        return follow(whole, path, evaluator)
    }

    private static func has(_ path: [Selector], _ value: Value) -> Bool {
        let found = path.reduce(Optional(value)) { value, selector in
            switch (value, selector) {
            case (.record(let fields)?, .field(let name)): fields[name]
            case (.list(let elements)?, .element(let index)): elements.dropFirst(index).first
            default: nil
            }
        }
        return found != nil
    }
}
