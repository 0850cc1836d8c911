package import YAMLSyntax

/// An argument that names a key, or selects keys by how they start.
///
/// An expression without text makes such a start shorter, and a shorter start selects more keys. So the argument knows
/// whether that happened.
package struct KeyArgument<Wrapped: KeySpelling>: ArgumentValue, Hashable {
    package var value: Wrapped
    /// Why an expression at its end has no text; nil if there is no such expression.
    package var emptyEnd: EmptyCause?
    /// Why empty values have left nothing but slashes of it; nil if it has other text, or is written like that.
    package var onlySlashes: EmptyCause?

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
            argument.emptyEnd = reader.emptyEnd(of: scalar)
            if !argument.isEmpty, argument.bytes.areSlashes, Template.isTemplate(scalar) {
                let cause = TextSource.emptyCause(in: ExpressionEvaluator(scope: reader.scope, scalar: scalar))
                argument.onlySlashes = reader.scope.acceptsEmptyDefaults ? cause : cause.map { _ in .accident }
            }
        } else if argument.isEmpty, let source = node.entries?.first, let scalar = source.value.scalar {
            argument.emptyEnd = source.key == "file" ? .accident : reader.emptyEnd(of: scalar)
        }
        return argument
    }
}

/// Why an expression has no text. A later case is less likely to be what the author meant.
package enum EmptyCause: Sendable, Comparable {
    /// The caller has not set the input, and the author has left it empty.
    case notSet
    /// The caller has set the input to an empty text, which is also its default.
    case setToDefault
    /// Any other cause, such as an empty variable for a required input. From version 2, every cause counts as this.
    case accident
}

extension Value {
    var hasNoText: Bool { self == .string("") || self == .bytes([]) }
}

extension Sequence<UInt8> {
    fileprivate var areSlashes: Bool { allSatisfy { $0 == UInt8(ascii: "/") } }
}

extension Node {
    /// Whether it contains a text with expressions that has nothing but slashes around them.
    var mayBeOnlySlashes: Bool {
        guard let scalar else { return (items ?? entries?.map(\.value) ?? []).contains(where: \.mayBeOnlySlashes) }
        return Template.isTemplate(scalar) && Template.texts(of: scalar).allSatisfy(\.utf8.areSlashes)
    }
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
    /// - Parameters:
    ///   - everything: how to select every key.
    ///   - accepted: the last cause that counts as meant; nil for none.
    package func emptied(_ field: String, everything: String, accepting accepted: EmptyCause? = nil) -> FieldProblem? {
        guard isEmpty, endsInNothing(accepting: accepted) else { return nil }
        return FieldProblem(
            field, "\"\(field)\" is empty, because its expression has no text: that would select every key",
            help: "set the value; if every key is meant, write \(everything)")
    }

    /// The problem with the start of a range to change that is shorter because an expression at its end has no text;
    /// nil if there is none.
    package func shortened(_ field: String, accepting accepted: EmptyCause? = nil) -> FieldProblem? {
        guard !isEmpty, endsInNothing(accepting: accepted) else { return nil }
        return FieldProblem(
            field, "\"\(field)\" ends with an expression that has no text, so it would select more keys than intended",
            help: "set the value; if all these keys are meant, write their start without that expression")
    }

    /// The problem with the start of a range to delete, overwrite or grant, if an empty value has left nothing but `/` of
    /// it; nil if there is none. An empty default counts as meant in both versions of the language, also if the caller
    /// repeats it, and a plan warns.
    ///
    /// - Parameter isPath: whether several slashes mean the same as one.
    package func reducedToSlash(_ field: String, isPath: Bool = false) -> FieldProblem? {
        guard onlySlashes == .accident, isPath || bytes.count == 1 else { return nil }
        return FieldProblem(
            field, "an empty value leaves only \"/\" of \"\(field)\", which selects every key under /",
            help: "set the value; if all these keys are meant, write / without an empty value")
    }

    fileprivate func endsInNothing(accepting accepted: EmptyCause?) -> Bool {
        guard let emptyEnd else { return false }
        return accepted.map { emptyEnd > $0 } ?? true
    }
}

extension ArgumentReader {
    /// Why a text with expressions, which all have values, ends with one without any text; nil if it does not.
    fileprivate func emptyEnd(of scalar: Scalar) -> EmptyCause? {
        let evaluator = ExpressionEvaluator(scope: scope, scalar: scalar)
        guard let (last, value) = evaluator.lastInsertion else { return nil }
        if value.hasNoText { return scope.causeOfEmpty(last, in: scope.version) }
        return TextSource(of: last, evaluator).shortening(in: scope)
    }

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
        if rangeEnd.isEmpty, rangeEnd.endsInNothing(accepting: .setToDefault) {
            return [FieldProblem("range-end", "\"range-end\" is empty, because its expression has no text")]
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
    ///
    /// - Parameter accepted: the last cause that counts as meant.
    package func shortened(accepting accepted: EmptyCause) -> FieldProblem? {
        start.flatMap { field, value in
            value.emptied(field, everything: "all-keys: true", accepting: accepted)
                ?? value.shortened(field, accepting: accepted)
        }
    }

    /// The same for a range to delete or grant, of which an empty value must also leave more than `/`.
    package func widened(accepting accepted: EmptyCause) -> FieldProblem? {
        shortened(accepting: accepted) ?? start.flatMap { $0.value.reducedToSlash($0.field) }
    }

    /// Where a range of several keys starts; nil for one key and for every key.
    private var start: (field: String, value: KeyArgument<ByteText>)? {
        if let prefix { return ("prefix", prefix) }
        if let fromKey { return ("from-key", fromKey) }
        guard let key, rangeEnd != nil else { return nil }
        return ("key", key)
    }
}
