package import YAMLSyntax

/// A step or group that runs once for each item of a list, or for each of some members.
package struct StepLoop: Sendable {
    /// The value of `for-each:`.
    package var node: Node
    /// The type of `item`; nil if the loop iterates over members and sets `member`.
    package var item: ValueType?
    /// The types of the steps inside, by id, within one iteration.
    package var inner: [String: FieldType] = [:]
    /// The types of the same steps, and of the looped step itself, after the loop.
    package var outer: [String: FieldType] = [:]
    /// What reports may say about its items.
    package var fields = ItemFields()

    package init(node: Node, item: ValueType?) {
        self.node = node
        self.item = item
    }

    /// The maximum number of items of a loop.
    package static let limit = 1000
    /// The maximum number of steps in a plan or run, counting each iteration.
    package static let mostSteps = 10_000
}

/// The members of a loop and their order, which is determined again before each iteration.
package struct MemberLoop: ArgumentSet {
    @Argument("The members: all, or a list.") package var members: AllOrList<MemberSelector> = .all
    @Argument("Only members for which this is true; it can use member.") package var `where`: MemberExpression?
    @Argument("The order of the members.") package var order = Order.leaderLast

    package init() {}

    package enum Order: String, PlaybookEnum {
        case leaderLast = "leader-last"
        case leaderFirst = "leader-first"
        /// By name.
        case name
    }
}

/// The items of a `for-each`: `members`, a mapping that selects members, a list, or an expression that returns one.
package enum LoopItems: ArgumentValue {
    case values([Value])
    case members(MemberLoop)

    package static var shape: ArgumentShape {
        .either([.choice(["members"]), .list(.anything), MemberLoop.shape])
    }
    package static var placeholder: LoopItems { .values([]) }
    package static var absent: LoopItems? { nil }
    package var printed: Value { .list([]) }

    /// The items after evaluating all expressions.
    package static func bind(_ node: Node, in scope: Scope) -> Binding<LoopItems> {
        Binding(in: scope) { read(node, by: $0) }
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> LoopItems? {
        if let scalar = node.scalar { return read(scalar, at: node.range, by: reader) }
        guard let items = node.items else { return MemberLoop.read(node, by: reader).map(LoopItems.members) }
        guard !isTooLong(items.count, at: node.range, by: reader) else { return nil }
        let form = ElementForm(items)
        let values = reader.withSizeBudget(for: node) { items.map { form.read($0, by: reader) } }
        let known = values.compactMap { $0 }
        return known.count == values.count ? .values(known) : nil
    }

    private static func read(_ scalar: Scalar, at range: SourceRange, by reader: ArgumentReader) -> LoopItems? {
        guard Template.isTemplate(scalar) else {
            if scalar.text == "members" { return .members(MemberLoop()) }
            reader.report(.notALoop(scalar.text, at: range))
            return nil
        }
        guard case .list(let items)? = reader.evaluate(scalar, at: range, as: .list(.anything)),
            !isTooLong(items.count, at: range, by: reader)
        else { return nil }
        return .values(items)
    }

    private static func isTooLong(_ count: Int, at range: SourceRange, by reader: ArgumentReader) -> Bool {
        guard count > StepLoop.limit else { return false }
        reader.report(.tooManyElements(count, at: range))
        return true
    }

    /// The scope for each item of a list; nil if the items are not known.
    static func scopes(_ node: Node, in outer: Scope) -> [Scope]? {
        guard case .bound(.values(let values)) = bind(node, in: outer) else { return nil }
        var scope = outer
        scope.declareItem(of: node)
        return values.enumerated().map { index, value in
            scope.setItem(value, at: index)
            return scope
        }
    }

    /// The type of `item`; nil for members, and if it is unknown.
    static func itemType(_ node: Node, in scope: Scope) -> ValueType? {
        if let items = node.items { return ElementForm(items).type }
        guard let scalar = node.scalar, let whole = Template.parse(scalar).template.whole else { return nil }
        var typing = ExpressionTyping(scope: scope)
        guard case .list(let element)? = typing.type(of: whole) else { return nil }
        return element
    }
}

/// The items of a list in the playbook must all have the same type, because nothing declares one.
private enum ElementForm {
    case integers
    case texts
    case records([String])

    init(_ items: [Node]) {
        if let first = items.first?.entries {
            self = .records(first.map(\.key))
        } else {
            let scalars = items.compactMap(\.scalar)
            let isNumeric = !items.isEmpty && scalars.count == items.count && scalars.allSatisfy(\.isInteger)
            self = isNumeric ? .integers : .texts
        }
    }

    var type: ValueType {
        switch self {
        case .integers: .integer
        case .texts: .string
        case .records(let keys):
            .record(
                RecordType(Dictionary(keys.map { ($0, FieldType(.string)) }, uniquingKeysWith: { first, _ in first })))
        }
    }

    func read(_ node: Node, by reader: ArgumentReader) -> Value? {
        switch self {
        case .integers: return Int64.read(node, by: reader).map(Value.integer)
        case .texts: return String.read(node, by: reader).map(Value.string)
        case .records(let keys): return record(node, keys, by: reader)
        }
    }

    private func record(_ node: Node, _ keys: [String], by reader: ArgumentReader) -> Value? {
        guard let entries = node.entries else {
            reader.reportKind(node, wanted: "a mapping like the first element")
            return nil
        }
        guard Set(entries.map(\.key)) == Set(keys) else {
            reader.report(.unlikeElements(keys, at: node.range))
            return nil
        }
        var fields: [String: Value] = [:]
        for entry in entries {
            guard SnakeName.isValid(entry.key) else {
                reader.report(.unreadableField(entry))
                continue
            }
            fields[entry.key] = String.read(entry.value, by: reader).map(Value.string)
        }
        return fields.count == entries.count ? .record(fields) : nil
    }
}

extension Scalar {
    fileprivate var isInteger: Bool { isPlain && (try? Int64.parse(self)) != nil }
}

extension Diagnostic {
    fileprivate static func notALoop(_ word: String, at range: SourceRange) -> Diagnostic {
        let near = NearMiss.of(word, among: ["members"])
        return Diagnostic(
            .unknownChoice, at: range.firstLine, "\"\(word)\" is not a list",
            help: near.map { "did you mean \"\($0)\"?" }
                ?? "write members, a list in brackets, or an expression whose value is a list", replacement: near)
    }

    fileprivate static func tooManyElements(_ count: Int, at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .tooManySteps, at: range.firstLine,
            "a loop can have at most \(StepLoop.limit) elements, but this has \(count)"
        )
    }

    fileprivate static func unlikeElements(_ keys: [String], at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .keyCombination, at: range.firstLine, "all elements of the list must have the same keys",
            choices: .init("keys of the first", keys))
    }

    fileprivate static func unreadableField(_ entry: Node.Entry) -> Diagnostic {
        let suggestion = SnakeName.suggestion(for: entry.key)
        return Diagnostic(
            .unknownKey, at: entry.keyRange, "expressions cannot refer to item.\(entry.key)",
            help: "names are \(SnakeName.rule)" + (suggestion.map { ": \($0)" } ?? ""),
            replacement: suggestion)
    }
}
