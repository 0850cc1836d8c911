import YAMLSyntax

/// How much the expressions in one input of a call, or in the written items of a loop, may still produce.
///
/// Such a value can be repeated by the next call or loop, and again by the one after that. So it has the limits of a
/// value that is written in a file, and each is checked before the memory is needed.
struct SizeBudget {
    private static let limits = YAMLLimits()
    /// The maximum size of one text in bytes.
    static let longestText = limits.scalarBytes

    private var values = limits.nodes
    private var bytes: Int

    init(bytes: Int = SizeBudget.limits.aliasedBytes) { self.bytes = bytes }

    var isExceeded: Bool { values < 0 || bytes < 0 }

    /// Counts a value, but no further than the budget reaches.
    mutating func spend(on value: Value) {
        values -= 1
        switch value {
        case .string(let text): bytes -= text.utf8.count
        case .bytes(let content): bytes -= content.count
        case .list(let elements): spend(onAll: elements)
        case .record(let fields): spend(onAll: fields.values)
        default: break
        }
    }

    private mutating func spend(onAll values: some Sequence<Value>) {
        for value in values {
            guard !isExceeded else { return }
            spend(on: value)
        }
    }

    /// Whether the texts in a value could be one text.
    static func fitsInOneText(_ value: Value) -> Bool {
        var budget = SizeBudget(bytes: longestText)
        budget.spend(on: value)
        return !budget.isExceeded
    }
}

extension ArgumentReader {
    /// Reads a value within a budget of its own. One that is only a name is passed on as it is, and so cannot grow.
    func withSizeBudget<Result>(for node: Node, _ read: () -> Result) -> Result {
        if let scalar = node.scalar, Template.isTemplate(scalar), Template.parse(scalar).template.whole?.path != nil {
            return read()
        }
        let outer = sizeBudget
        sizeBudget = SizeBudget()
        defer { sizeBudget = outer }
        return read()
    }

    /// Counts the value of an expression against the limit of its step, and against the budget if there is one; nil
    /// after a finding.
    func withinBudget(_ value: Value, at range: SourceRange) -> Value? {
        computedSize.add(value)
        guard !computedSize.isExceeded else {
            report(.computedArgumentsTooLarge(at: range))
            return nil
        }
        guard var budget = sizeBudget else { return value }
        budget.spend(on: value)
        sizeBudget = budget
        if budget.isExceeded {
            report(.valuesTooLarge(at: range))
            return nil
        }
        guard case .string(let text) = value, text.utf8.count > SizeBudget.longestText else { return value }
        report(.textTooLong(at: range))
        return nil
    }
}

extension Diagnostic {
    static func textTooLong(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .limit, at: range.firstLine,
            "this text would be longer than \(ByteSize(Int64(SizeBudget.longestText))), which is the limit for one value",
            help: "pass the path of a file instead, and read it in the step with {file: PATH}")
    }

    fileprivate static func valuesTooLarge(at range: SourceRange) -> Diagnostic {
        let limits = YAMLLimits()
        return Diagnostic(
            .limit, at: range.firstLine,
            "the expressions in this list would produce more than \(limits.nodes) values or "
                + "\(ByteSize(Int64(limits.aliasedBytes))) of text",
            help: "split the list, or write many keys from a file with sync or import")
    }
}
