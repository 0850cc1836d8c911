import YAMLSyntax

/// Evaluates an expression whose types have been checked.
struct ExpressionEvaluator {
    let scope: Scope
    /// The position of the expression, for findings.
    let scalar: Scalar
    /// Whether a function fails before it makes a text that is too long for one value.
    var limitsText = false

    func evaluate(_ expression: Expression) -> Evaluation {
        switch expression.form {
        case .literal(let value): .value(value)
        case .list(let items): all(items) { .value(.list($0)) }
        case .name, .field: field(expression)
        case .index(let base, let index): all([base, index]) { element(of: $0[0], at: $0[1], expression) }
        case .call(let call): evaluate(call, expression)
        case .not(let operand):
            all([operand]) { $0[0].bool.map { .value(.bool(!$0)) } ?? mismatch(expression) }
        case .negative(let operand):
            all([operand]) { outcome(Arithmetic.negated($0[0]), of: expression) }
        case .binary(.and, let left, let right): junction(left, right, decidedBy: false)
        case .binary(.or, let left, let right): junction(left, right, decidedBy: true)
        case .binary(let operation, let left, let right):
            all([left, right]) { outcome(Arithmetic.apply(operation, $0[0], $0[1]), of: expression) }
        }
    }

    /// Calls the closure with all values; or returns the first reason why one is missing: a failure, a missing value,
    /// or an unknown one.
    func all(_ expressions: [Expression], _ use: ([Value]) -> Evaluation) -> Evaluation {
        var values: [Value] = []
        var unknown: [String] = []
        var missing: Evaluation?
        for expression in expressions {
            switch evaluate(expression) {
            case .value(let value): values.append(value)
            case .unknown(let names): unknown += names.filter { !unknown.contains($0) }
            case .missing(let reason): missing = missing ?? .missing(reason)
            case .failed(let finding): return .failed(finding)
            }
        }
        if let missing { return missing }
        return unknown.isEmpty ? use(values) : .unknown(unknown)
    }

    /// A false operand decides `and`, and a true one decides `or`, even if the other is unknown.
    private func junction(_ left: Expression, _ right: Expression, decidedBy decisive: Bool) -> Evaluation {
        let first = evaluate(left)
        if first.value == .bool(decisive) { return first }
        if case .failed = first { return first }
        if case .missing = first { return first }
        let second = evaluate(right)
        guard case .unknown(let names) = first, second.value != .bool(decisive) else { return second }
        guard case .unknown(let more) = second else {
            return second.value == nil ? second : first
        }
        return .unknown(names + more.filter { !names.contains($0) })
    }

    private func field(_ expression: Expression) -> Evaluation {
        if let path = expression.path { return scope.lookUp(path) }
        guard case .field(let base, let name) = expression.form else { return mismatch(expression) }
        return all([base]) { values in
            guard case .record(let fields) = values[0] else { return mismatch(expression) }
            return fields[name].map(Evaluation.value) ?? .missing("\"\(name)\" has no value")
        }
    }

    private func element(of list: Value, at index: Value, _ expression: Expression) -> Evaluation {
        guard case .list(let items) = list, case .integer(let number) = index else { return mismatch(expression) }
        guard let offset = Int(exactly: number), items.indices.contains(offset) else {
            return .missing(
                "the index \(number) is out of range: the list has \(items.count) elements, counted from 0")
        }
        return .value(items[offset])
    }

    func member(_ name: Value) -> Evaluation {
        guard case .string(let name) = name else { return .missing("the name of the member is missing") }
        guard let findMember = scope.findMember else { return .unknown(["member(\"\(name)\")"]) }
        return findMember(name).map(Evaluation.value) ?? .missing("member \"\(name)\" does not exist")
    }

    // MARK: Failures

    func outcome(_ result: Result<Value, Arithmetic.Failure>, of expression: Expression) -> Evaluation {
        switch result {
        case .success(let value): return .value(value)
        case .failure(let failure):
            return .failed(
                Diagnostic(.evaluation, at: scalar.range(of: expression.position).firstLine, failure.message))
        }
    }

    /// The types were checked, but a value has another type than declared.
    func mismatch(_ expression: Expression) -> Evaluation {
        outcome(.failure(.types), of: expression)
    }
}

extension Value {
    var bool: Bool? {
        guard case .bool(let value) = self else { return nil }
        return value
    }
}

/// The result of evaluating an expression.
package enum Evaluation: Sendable, Hashable {
    case value(Value)
    /// It depends on these names, which are known only at run time.
    case unknown([String])
    /// There is no value, with the reason: a skipped step, or a member that does not respond.
    case missing(String)
    /// The expression cannot be evaluated, for example because of a division by zero.
    case failed(Diagnostic)
}

extension Evaluation {
    package var value: Value? {
        guard case .value(let value) = self else { return nil }
        return value
    }
}
