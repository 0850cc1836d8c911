package import YAMLSyntax

/// One declared input of a playbook.
package struct InputDeclaration: Sendable, Hashable {
    package var name: String
    package var type: InputType
    package var help: String?
    package var byDefault: Value?
    /// The allowed values; empty for all.
    package var choices: [Value]
    /// Whether a run requires a value for it.
    package var isRequired: Bool
    /// The position of its name.
    package var range: SourceRange

    /// The declaration for expressions.
    package var fieldType: FieldType {
        let mayBeMissing = !isRequired && byDefault == nil
        let texts = type.valueType == .string && !choices.isEmpty ? choices.compactMap(\.text) : nil
        return FieldType(
            type.valueType, mayBeMissing: mayBeMissing ? "it has no default" : nil, choices: texts)
    }

    /// The environment variable for it.
    package var variable: String { Self.variablePrefix + name.uppercased() }

    /// The beginning of every environment variable that sets an input.
    package static let variablePrefix = "ETCD_PLAYBOOK_INPUT_"
}

/// The keys of an input.
struct InputFields: ArgumentSet {
    @Argument("The type of the input.") var type: InputTypeWord
    @Argument("The type of the elements of a list, or the fields of its records.") var of: ElementType?
    @Argument("The value if none is set.") var `default`: AnyNode?
    @Argument("The allowed values.") var `enum`: [AnyNode]?
    @Argument("Whether a value must be set; true if there is no default.") var required: Literal<Bool>?
    @Argument("A description of the input.") var description: Literal<String>?

    func validate() -> [FieldProblem] {
        if type == .list, of == nil || of == .word(.list) {
            return [
                FieldProblem(
                    of == nil ? "type" : "of", with: ["type", "of"], "a list needs the type of its elements",
                    help: "add \"of: string\"")
            ]
        }
        if type != .list, of != nil { return [FieldProblem("of", with: ["type"], "only a list has \"of\"")] }
        if case .fields? = of, `enum` != nil {
            return [
                FieldProblem("enum", with: ["of"], "a list of records has no \"enum\"", help: "move it to a field")
            ]
        }
        guard required?.value == true, `default` != nil else { return [] }
        return [
            FieldProblem(
                "required", with: ["default"], "a required input cannot have a default", help: "remove one of the two")
        ]
    }
}

/// `of:` of an input.
enum ElementType: ArgumentValue, Equatable {
    case word(InputTypeWord)
    /// The mapping that declares the fields of a record.
    case fields(Node)

    static var shape: ArgumentShape { InputTypeWord.shape }
    static var placeholder: ElementType { .word(.string) }
    static var absent: ElementType? { nil }
    var printed: Value { .string("") }

    static func read(_ node: Node, by reader: ArgumentReader) -> ElementType? {
        guard node.entries?.isEmpty == false else { return InputTypeWord.read(node, by: reader).map(Self.word) }
        return .fields(node)
    }
}

/// `type:` of an input.
enum InputTypeWord: String, PlaybookEnum {
    case string, integer, number, boolean, duration, size, percent, path, url, list

    var kind: InputType.Kind? { InputType.Kind(rawValue: rawValue) }
}

/// Reads `inputs:`.
struct InputDeclarationReader {
    let reader: ArgumentReader

    func read(_ node: Node) -> [InputDeclaration] {
        guard let entries = node.entries else {
            reader.reportKind(node, wanted: "a mapping")
            return []
        }
        return entries.compactMap { reader.isFull ? nil : declaration($0) }
    }

    private func declaration(_ entry: Node.Entry) -> InputDeclaration? {
        let isNamed = SnakeName.isValid(entry.key)
        if !isNamed { reader.report(.badInputName(entry)) }
        guard let fields = InputFields.read(entry.value, by: reader), let type = inputType(fields) else { return nil }
        let values = InputValueReader(reader: reader)
        let byDefault = fields.default.map { values.read($0.node, as: type) }
        let choices = fields.enum?.map { values.read($0.node, as: type.element) } ?? []
        let allowed = choices.compactMap { $0 }
        if let node = fields.default?.node, let chosen = byDefault ?? nil, !type.allows(chosen, among: allowed) {
            reader.report(
                Diagnostic(
                    .badInputDefault, at: node.range.firstLine, "the default is not an allowed value",
                    choices: .init("allowed", allowed.compactMap(\.text))))
        }
        guard isNamed else { return nil }
        return InputDeclaration(
            name: entry.key, type: type, help: fields.description?.value, byDefault: byDefault ?? nil,
            choices: allowed, isRequired: fields.required?.value ?? (byDefault == nil), range: entry.keyRange)
    }

    private func inputType(_ fields: InputFields) -> InputType? {
        switch fields.of {
        case nil: return fields.type.kind.map(InputType.single)
        case .word(let word)?: return word.kind.map(InputType.list)
        case .fields(let node)?:
            let entries = node.entries ?? []
            let declared = entries.compactMap { declaration(Self.inFull($0)) }
            return declared.count == entries.count ? .records(declared) : nil
        }
    }

    /// A field of a record is declared like an input, or by its type alone.
    private static func inFull(_ field: Node.Entry) -> Node.Entry {
        guard field.value.scalar != nil else { return field }
        var full = field
        full.value.content = .mapping([Node.Entry(key: "type", keyRange: field.keyRange, value: field.value)])
        return full
    }
}

extension InputType {
    /// The values in `enum`; for a list, those of its elements.
    var element: InputType {
        switch self {
        case .single, .records: self
        case .list(let kind): .single(kind)
        }
    }

    /// Checks whether a value is allowed.
    func allows(_ value: Value, among choices: [Value]) -> Bool {
        guard !choices.isEmpty else { return true }
        if case .list(let items) = value { return items.allSatisfy(choices.contains) }
        return choices.contains(value)
    }
}

/// Ids and inputs use snake_case, so that a "-" in an expression is always a subtraction.
enum SnakeName {
    static let rule = "a lower-case letter, then lower-case letters, digits and underscores, at most 64 characters"

    static func isValid(_ name: String) -> Bool {
        guard let first = name.utf8.first, (0x61...0x7A).contains(first), name.utf8.count <= 64 else { return false }
        return name.utf8.allSatisfy { (0x61...0x7A).contains($0) || (0x30...0x39).contains($0) || $0 == 0x5F }
    }

    /// The most similar valid name.
    static func suggestion(for name: String) -> String? {
        let snake = name.reduce(into: "") { result, character in
            if character.isUppercase, character.isASCII {
                result += (result.isEmpty || result.hasSuffix("_") ? "" : "_") + character.lowercased()
            } else {
                result += character == "-" || character == " " || character == "." ? "_" : String(character)
            }
        }
        return isValid(snake) ? snake : nil
    }
}

extension Diagnostic {
    fileprivate static func badInputName(_ entry: Node.Entry) -> Diagnostic {
        let suggestion = SnakeName.suggestion(for: entry.key)
        return Diagnostic(
            .badInputName, at: entry.keyRange, "\"\(entry.key)\" is not a valid input name",
            help: "names are \(SnakeName.rule)" + (suggestion.map { ": \($0)" } ?? ""),
            replacement: suggestion)
    }
}
