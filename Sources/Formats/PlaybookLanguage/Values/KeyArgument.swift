package import YAMLSyntax

/// An argument that names a key, or selects keys by how they start.
///
/// An expression without text makes such a start shorter, and a shorter start selects more keys. So the argument knows
/// whether that happened.
package struct KeyArgument<Wrapped: KeySpelling>: ArgumentValue, Hashable {
    package var value: Wrapped
    /// Whether an expression at its end has no text.
    fileprivate var hasEmptyEnd = false
    /// Whether empty values have left nothing but slashes of it. False if it is written like that.
    private var isReducedToSlashes = false

    package init(_ value: Wrapped) { self.value = value }

    package var isEmpty: Bool { value.bytes.isEmpty }

    package static var shape: ArgumentShape { Wrapped.shape }
    package static var placeholder: KeyArgument { KeyArgument(.placeholder) }
    package static var absent: KeyArgument? { nil }
    package var printed: Value { value.printed }

    package static func read(_ node: Node, by reader: ArgumentReader) -> KeyArgument? {
        if reader.pass == .check { reader.checkKey(node) }
        guard let value = Wrapped.read(node, by: reader) else { return nil }
        var argument = KeyArgument(value)
        if let scalar = node.scalar {
            let evaluator = ExpressionEvaluator(scope: reader.scope, scalar: scalar)
            argument.hasEmptyEnd = TextSource.hasEmptyEnd(evaluator)
            if !argument.isEmpty, argument.bytes.areSlashes, Template.isTemplate(scalar) {
                argument.isReducedToSlashes = TextSource.hasEmptyPart(evaluator)
            }
        } else if argument.isEmpty, let source = node.entries?.first, let scalar = source.value.scalar {
            argument.hasEmptyEnd =
                source.key == "file" || TextSource.hasEmptyEnd(ExpressionEvaluator(scope: reader.scope, scalar: scalar))
        }
        return argument
    }
}

extension Value {
    var hasNoText: Bool { self == .string("") || self == .bytes([]) }
}

extension Sequence<UInt8> {
    fileprivate var areSlashes: Bool { allSatisfy { $0 == UInt8(ascii: "/") } }
}

/// A type in which a key can be written.
package protocol KeySpelling: ArgumentValue, Hashable {
    var bytes: [UInt8] { get }
}

extension ByteText: KeySpelling {}

extension String: KeySpelling {
    package var bytes: [UInt8] { Array(utf8) }
}

extension KeyArgument {
    package var bytes: [UInt8] { value.bytes }

    /// The problem with the start of a range that is empty because its expression has no text; nil if there is none.
    ///
    /// - Parameter everything: how to select every key.
    package func emptied(_ field: String, everything: String) -> FieldProblem? {
        guard isEmpty, hasEmptyEnd else { return nil }
        return FieldProblem(
            field, "\"\(field)\" is empty, because its expression has no text: that would select every key",
            help: "\(setTheValue); if every key is meant, write \(everything)", code: .widenedRange)
    }

    /// The problem with the start of a range to change that is shorter because an expression at its end has no text;
    /// nil if there is none.
    package func shortened(_ field: String) -> FieldProblem? {
        guard !isEmpty, hasEmptyEnd else { return nil }
        return FieldProblem(
            field, "\"\(field)\" ends with an expression that has no text, so it would select more keys than intended",
            help: "\(setTheValue); if all these keys are meant, write their start without that expression",
            code: .widenedRange)
    }

    /// The problem with the start of a range to delete, overwrite or grant, if an empty value has left nothing but `/` of
    /// it; nil if there is none.
    ///
    /// - Parameter isPath: whether several slashes mean the same as one.
    package func reducedToSlash(_ field: String, isPath: Bool = false) -> FieldProblem? {
        guard isReducedToSlashes, isPath || bytes.count == 1 else { return nil }
        return FieldProblem(
            field, "an empty value leaves only \"/\" of \"\(field)\", which selects every key under /",
            help: "\(setTheValue); if all these keys are meant, write / without an empty value", code: .widenedRange)
    }
}

extension ArgumentReader {
    /// Warns of the syntax of another tool in a key, but not in the values of its expressions.
    fileprivate func checkKey(_ node: Node) {
        guard let scalar = node.scalar, LookalikeExpression.findings(in: node).isEmpty else { return }
        let problem = Template.texts(of: scalar).lazy.compactMap(ForeignSyntax.problem).first
        if let problem { report(problem.diagnostic(at: node.range.firstLine)) }
    }
}

/// The selected keys: `key`, `prefix`, `from-key`, `all-keys`, or `key` with `range-end`. It is a group in the actions on
/// keys, and a separate mapping in permissions.
package struct KeyRangeArgument: ArgumentSet {
    @Argument("One key; with range-end, the first key of a range.") package var key: KeyArgument<ByteText>?
    @Argument("All keys that start with this.") package var prefix: KeyArgument<ByteText>?
    @Argument("All keys from this one onwards.") package var fromKey: KeyArgument<ByteText>?
    @Argument("The end of the range, which is not included.") package var rangeEnd: KeyArgument<ByteText>?
    @Argument("Every key of the cluster.") package var allKeys = false

    package static let constraints: [FieldConstraint] = [
        .exactlyOne(["key", "prefix", "from-key", "all-keys"]), .requires("range-end", ["key"]),
    ]

    package init() {}

    /// The range in one of its forms; nil before binding.
    package var keys: Keys? {
        if allKeys { return .prefix([]) }
        if let prefix { return .prefix(prefix.bytes) }
        if let fromKey { return .from(fromKey.bytes) }
        guard let key else { return nil }
        return rangeEnd.map { .range(key.bytes, until: $0.bytes) } ?? .key(key.bytes)
    }

    package enum Keys: Sendable, Hashable {
        case key([UInt8])
        case prefix([UInt8])
        case from([UInt8])
        case range([UInt8], until: [UInt8])
    }

    package func validate() -> [FieldProblem] {
        guard let key else {
            return prefix == nil && fromKey == nil && !allKeys ? [Self.nothing] : []
        }
        guard let rangeEnd else {
            return key.isEmpty ? [FieldProblem("key", with: ["range-end"], "the key must not be empty")] : []
        }
        if rangeEnd.isEmpty, rangeEnd.hasEmptyEnd {
            return [
                FieldProblem(
                    "range-end", "\"range-end\" is empty, because its expression has no text",
                    help: "\(setTheValue); for a single key, leave range-end out", code: .widenedRange)
            ]
        }
        guard !rangeEnd.isEmpty, rangeEnd.bytes != [0], !key.bytes.lexicographicallyPrecedes(rangeEnd.bytes) else {
            return []
        }
        return [FieldProblem("range-end", with: ["key"], "the range is empty: range-end must come after key")]
    }

    private static let nothing = FieldProblem(
        "all-keys", with: ["key", "prefix", "from-key"], "all-keys: false selects no keys",
        help: "write key, prefix or from-key instead, or all-keys: true")

    /// The problem with a range to change that an expression without text makes larger; nil if there is none. Reading more
    /// keys does no damage, and playbooks read every key with an input that is empty by default.
    package var shortened: FieldProblem? {
        start.flatMap { field, value in value.emptied(field, everything: "all-keys: true") ?? value.shortened(field) }
    }

    /// The same for a range to delete or grant, of which an empty value must also leave more than `/`.
    package var widened: FieldProblem? { shortened ?? start.flatMap { $0.value.reducedToSlash($0.field) } }

    /// Where a range of several keys starts; nil for one key and for every key.
    private var start: (field: String, value: KeyArgument<ByteText>)? {
        if let prefix { return ("prefix", prefix) }
        if let fromKey { return ("from-key", fromKey) }
        guard let key, rangeEnd != nil else { return nil }
        return ("key", key)
    }
}

private let setTheValue = "set the value of that expression, and plan or run the playbook anew"
