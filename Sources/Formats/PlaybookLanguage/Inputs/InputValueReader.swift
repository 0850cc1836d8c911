import YAMLSyntax

/// Reads the value of an input: from its default, from a file of inputs, or from the `with` of a call.
struct InputValueReader {
    let reader: ArgumentReader
    /// Only a call can use expressions.
    var takesExpressions = false

    /// The value, if it is among those that the declaration allows.
    func read(_ node: Node, for input: InputDeclaration) -> Value? {
        read(node, as: input.type).flatMap { allowed($0, for: input, at: node.range) }
    }

    /// Nil after a finding, and if an expression has no value yet.
    func read(_ node: Node, as type: InputType) -> Value? {
        if let scalar = expression(in: node) {
            guard let value = reader.evaluate(scalar, at: node.range, as: type.valueType) else {
                checkFields(of: node, against: type)
                return nil
            }
            return converted(value, to: type, at: node.range)
        }
        if case .single(let kind) = type { return kind.read(node, by: reader) }
        guard let items = node.items else {
            reader.reportKind(node, wanted: "a list")
            return nil
        }
        let values = items.compactMap { item -> Value? in
            guard !reader.isFull else { return nil }
            guard case .records(let fields) = type else { return read(item, as: type.element) }
            return readRecord(item, fields)
        }
        return values.count == items.count ? .list(values) : nil
    }

    private func expression(in node: Node) -> Scalar? {
        guard takesExpressions, let scalar = node.scalar, Template.isTemplate(scalar) else { return nil }
        return scalar
    }

    private func allowed(_ value: Value, for input: InputDeclaration, at range: SourceRange) -> Value? {
        if input.type.allows(value, among: input.choices) { return value }
        reader.report(.notAllowed(input, at: range.firstLine))
        return nil
    }

    // MARK: Records

    private func readRecord(_ node: Node, _ fields: [InputDeclaration]) -> Value? {
        if let scalar = expression(in: node) {
            let value = reader.evaluate(scalar, at: node.range, as: .record(RecordType([:])))
            return value.flatMap { convertedRecord($0, fields, at: node.range) }
        }
        let names = fields.map(\.name)
        guard let entries = node.entries else {
            reader.reportNoMapping(node, keys: names, mainKey: nil)
            return nil
        }
        let before = reader.mark
        let set = SetReading(
            entries: entries, range: node.range, isPartial: node.isPartial, reader: reader, known: names)
        set.reportUnknownKeys()
        var values: [String: Value] = [:]
        for field in fields {
            guard let written = set.node(of: field.name) else {
                if field.isRequired { set.reportMissing(field.name) }
                values[field.name] = field.byDefault
                continue
            }
            values[field.name] = reader.naming(field: field.name) { read(written, for: field) }
        }
        return reader.mark == before ? .record(values) : nil
    }

    /// Compares the fields of a list of records that an expression returns, before it has a value.
    private func checkFields(of node: Node, against type: InputType) {
        guard case .records(let fields) = type, case .record(let given)? = LoopItems.itemType(node, in: reader.scope)
        else { return }
        for field in fields {
            let own = given.fields[field.name]?.type
            guard !(own?.fits(field.type.valueType) ?? !field.isRequired) else { continue }
            reader.report(.lacks(field, at: node.range))
        }
    }

    // MARK: Values of expressions

    /// The value of an expression, with the checks and the defaults that a written value gets.
    private func converted(_ value: Value, to type: InputType, at range: SourceRange) -> Value? {
        if case .single(let kind) = type { return converted(value, toKind: kind, at: range) }
        guard case .list(let items) = value else { return unfit("a list", at: range) }
        let values = items.compactMap { item -> Value? in
            guard case .records(let fields) = type else { return converted(item, to: type.element, at: range) }
            return convertedRecord(item, fields, at: range)
        }
        return values.count == items.count ? .list(values) : nil
    }

    private func converted(_ value: Value, toKind kind: InputType.Kind, at range: SourceRange) -> Value? {
        guard value.type.fits(kind.valueType) else { return unfit(kind.valueType.inWords, at: range) }
        if kind == .number { return Double(value)?.value }
        guard case .string(let text) = value else { return value }
        do { return try kind.parse(text) } catch {
            reader.report(Diagnostic(.badInputValue, at: range.firstLine, error.message, help: error.help))
            return nil
        }
    }

    /// Fields that are not declared are left out.
    private func convertedRecord(_ value: Value, _ fields: [InputDeclaration], at range: SourceRange) -> Value? {
        guard case .record(let given) = value else { return unfit("a record", at: range) }
        let before = reader.mark
        var values: [String: Value] = [:]
        for field in fields {
            guard let own = given[field.name] else {
                if field.isRequired { reader.report(.lacks(field, at: range)) }
                values[field.name] = field.byDefault
                continue
            }
            values[field.name] = reader.naming(field: field.name) {
                converted(own, to: field.type, at: range).flatMap { allowed($0, for: field, at: range) }
            }
        }
        return reader.mark == before ? .record(values) : nil
    }

    private func unfit(_ wanted: String, at range: SourceRange) -> Value? {
        reader.report(Diagnostic(.badInputValue, at: range.firstLine, "the expression's value is not \(wanted)"))
        return nil
    }
}

extension Diagnostic {
    fileprivate static func lacks(_ field: InputDeclaration, at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .badInputValue, at: range.firstLine,
            "each record needs the field \"\(field.name)\" with \(field.type.valueType.inWords)")
    }
}
