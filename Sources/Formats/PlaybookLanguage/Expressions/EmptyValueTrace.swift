import YAMLSyntax

// A prefix of "/tenants/" can be meant, or be what is left of "/tenants/${{ inputs.tenant }}". The text does not say which,
// and by the time a step gets it, it may have gone through calls, loops and repeated entries. So a scope remembers where
// its inputs and its item are written, and a trace follows a text back to these places.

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

/// Where a text comes from.
enum TextSource {
    /// It was not made from other texts. The cause applies if it is empty.
    case given(EmptyCause)
    /// It is a text with expressions: in the items of a `for-each`, or else in the `with` of a call.
    case template(ExpressionEvaluator, isItem: Bool)
    /// `join` has made it from this list.
    case joined(Expression, ExpressionEvaluator)

    init(of expression: Expression, _ evaluator: ExpressionEvaluator) {
        self = EmptyValueTrace(scope: evaluator.scope).follow(expression, [], evaluator)
    }

    /// Why values that went into the text of a scalar are empty; nil if none is.
    static func emptyCause(in evaluator: ExpressionEvaluator) -> EmptyCause? {
        let causes = Template.parse(evaluator.scalar).template.parts.compactMap { part -> EmptyCause? in
            guard case .expression(let expression) = part, let value = evaluator.evaluate(expression).value else {
                return nil
            }
            return TextSource(of: expression, evaluator).emptyCause(of: value)
        }
        return causes.max()
    }

    /// Why the text itself is empty, or a value that went into it; nil if none is.
    private func emptyCause(of text: Value) -> EmptyCause? {
        switch self {
        case .given(let cause): return text.hasNoText ? cause : nil
        case .template(let evaluator, _): return Self.emptyCause(in: evaluator)
        case .joined(let list, let evaluator):
            guard case .list(let elements)? = evaluator.evaluate(list).value, !elements.isEmpty else {
                return .accident
            }
            return elements.indices.compactMap { Self.element($0, of: list, evaluator).emptyCause(of: elements[$0]) }
                .max()
        }
    }

    /// Why the text is shorter than its author meant, because an empty value was inserted at its end; nil if it is not.
    ///
    /// - Parameters:
    ///   - scope: that of the step that uses the text, whose rules apply.
    ///   - isInItem: whether it has become a part of a written item on its way to that step.
    func shortening(in scope: Scope, isInItem: Bool = false) -> EmptyCause? {
        switch self {
        case .given: return nil
        case .template(let evaluator, let isItem):
            guard let (last, value) = evaluator.lastInsertion else { return nil }
            let source = TextSource(of: last, evaluator)
            let isInItem = isInItem || isItem
            guard value.hasNoText else { return source.shortening(in: scope, isInItem: isInItem) }
            if !isInItem, evaluator.scope.causeOfEmpty(last, in: scope.version) == .accident { return .accident }
            // Release 0.8.0 accepted all other forms, so an empty default is only a warning in them.
            let cause = source.emptyCause(of: value) ?? .accident
            if cause == .notSet { return scope.acceptsEmptyDefaults ? nil : .accident }
            return scope.version.has(.emptyDefault) ? .accident : cause
        case .joined(let list, let evaluator):
            guard case .list(let elements)? = evaluator.evaluate(list).value, let last = elements.last else {
                return nil
            }
            let source = Self.element(elements.count - 1, of: list, evaluator)
            guard last.hasNoText else { return source.shortening(in: scope, isInItem: isInItem) }
            return scope.version.has(.emptyDefault) ? .accident : source.emptyCause(of: last)
        }
    }

    private static func element(_ index: Int, of list: Expression, _ evaluator: ExpressionEvaluator) -> TextSource {
        EmptyValueTrace(scope: evaluator.scope).follow(list, [.element(index)], evaluator)
    }
}

extension ExpressionEvaluator {
    /// The expression at the end of its text, with its value; nil if there is none, or if it has no value.
    var lastInsertion: (expression: Expression, value: Value)? {
        guard Template.isTemplate(scalar), case .expression(let last)? = Template.parse(scalar).template.parts.last
        else { return nil }
        return evaluate(last).value.map { (last, $0) }
    }
}

extension Scope {
    /// Why an expression of this scope has no text, if it stands at the end of a prefix.
    func causeOfEmpty(_ expression: Expression, in version: LanguageVersion) -> EmptyCause {
        guard !version.has(.emptyDefault), expression.paths.allSatisfy({ $0.count == 2 && $0[0] == "inputs" }) else {
            return .accident
        }
        // If no input is empty, the expression has removed its text, or taken an empty element of a list.
        return expression.paths.compactMap { emptyInputs[$0[1]] }.max() ?? .accident
    }
}

/// Follows a text back through the items and the inputs that have only passed it on.
private struct EmptyValueTrace {
    let scope: Scope

    /// One step from a list or a record towards the text in it.
    enum Selector {
        case field(String)
        case element(Int)
    }

    func follow(_ expression: Expression, _ path: [Selector], _ evaluator: ExpressionEvaluator) -> TextSource {
        switch expression.form {
        case .name("item"):
            return followItem(path)
        case .field(let base, let name):
            guard let names = base.path else { return follow(base, [.field(name)] + path, evaluator) }
            if names == ["inputs"] { return followInput(name, path) }
            if name == "item", names.allSatisfy({ $0 == Scope.outer }), let around = scope.loop(of: names) {
                return EmptyValueTrace(scope: around).followItem(path)
            }
            return follow(base, [.field(name)] + path, evaluator)
        case .index(let base, let index):
            guard case .integer(let position)? = evaluator.evaluate(index).value else { return .given(.accident) }
            return follow(base, [.element(Int(clamping: position))] + path, evaluator)
        case .list(let elements):
            guard case .element(let index)? = path.first, elements.indices.contains(index) else {
                return .given(.accident)
            }
            return follow(elements[index], Array(path.dropFirst()), evaluator)
        case .call(let call) where call.function == ExpressionFunction.fallback && call.arguments.count == 2:
            let (first, fallback) = (call.arguments[0], call.arguments[1])
            guard evaluator.evaluate(first).value == nil else { return follow(first, path, evaluator) }
            return fallback.isConstant ? .given(.notSet) : follow(fallback, path, evaluator)
        case .call(let call) where call.function == ExpressionFunction.join && call.arguments.count == 2:
            return .joined(call.arguments[0], evaluator)
        default:
            return .given(.accident)
        }
    }

    private func followItem(_ path: [Selector]) -> TextSource {
        guard let items = scope.origins.items, case .integer(let index)? = scope.lookUp(["index"]).value else {
            return .given(.accident)
        }
        return EmptyValueTrace(scope: items.scope).follow(items.node, [.element(Int(index))] + path, isItem: true)
    }

    private func followInput(_ name: String, _ path: [Selector]) -> TextSource {
        let declaration = scope.origins.declarations.first { $0.name == name }
        guard let arguments = scope.origins.arguments else {
            guard !path.isEmpty else { return .given(scope.emptyInputs[name] ?? .accident) }
            return .given(declaration.map { isDefault(at: path, of: $0) } == true ? .notSet : .accident)
        }
        guard let passed = arguments.node[name] else { return .given(.notSet) }
        if passed.scalar?.text.isEmpty == true, declaration?.byDefault?.hasNoText == true {
            return .given(.setToDefault)
        }
        return EmptyValueTrace(scope: arguments.scope).follow(passed, path, isItem: false)
    }

    /// Whether a text in a list that the operator can set is a default: with the whole list, or as a record's field.
    private func isDefault(at path: [Selector], of input: InputDeclaration) -> Bool {
        if input.byDefault == scope.lookUp(["inputs", input.name]).value { return true }
        guard case .records(let fields) = input.type, case .field(let name)? = path.last else { return false }
        return fields.first { $0.name == name }?.byDefault?.hasNoText == true
    }

    private func follow(_ node: Node, _ path: [Selector], isItem: Bool) -> TextSource {
        guard let scalar = node.scalar else {
            let rest = Array(path.dropFirst())
            switch path.first {
            case .element(let index)?:
                guard let items = node.items, items.indices.contains(index) else { return .given(.accident) }
                return follow(items[index], rest, isItem: isItem)
            case .field(let name)?: return node[name].map { follow($0, rest, isItem: isItem) } ?? .given(.notSet)
            case nil: return .given(.accident)
            }
        }
        guard Template.isTemplate(scalar) else { return .given(.accident) }
        let evaluator = ExpressionEvaluator(scope: scope, scalar: scalar)
        guard let whole = Template.parse(scalar).template.whole else { return .template(evaluator, isItem: isItem) }
        // A field that the caller's record lacks has the default of the called playbook.
        guard let value = evaluator.evaluate(whole).value, Self.has(path, value) else { return .given(.notSet) }
        return follow(whole, path, evaluator)
    }

    private static func has(_ path: [Selector], _ value: Value) -> Bool {
        let found = path.reduce(Optional(value)) { value, selector in
            switch (value, selector) {
            case (.record(let fields)?, .field(let name)): fields[name]
            case (.list(let elements)?, .element(let index)): elements.indices.contains(index) ? elements[index] : nil
            default: nil
            }
        }
        return found != nil
    }
}
