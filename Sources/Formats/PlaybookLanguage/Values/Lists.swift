package import YAMLSyntax

extension Array: OutputValue where Element: OutputValue {
    package static var valueType: ValueType { .list(Element.valueType) }
    // A key path to a requirement of a protocol would be looked up again for each element.
    package var value: Value { .list(map { $0.value }) }
}

extension Array: PlaybookValue where Element: PlaybookValue {
    package init?(_ value: Value) {
        guard case .list(let items) = value else { return nil }
        var elements: [Element] = []
        for item in items {
            guard let element = Element(item) else { return nil }
            elements.append(element)
        }
        self = elements
    }
}

extension Array: ArgumentValue where Element: ArgumentValue {
    package static var shape: ArgumentShape { .list(Element.shape) }
    package static var placeholder: [Element] { [] }
    package static var absent: [Element]? { nil }
    package var printed: Value { .list(map(\.printed)) }

    /// All elements are checked, even after an invalid one.
    package static func read(_ node: Node, by reader: ArgumentReader) -> [Element]? {
        guard let items = node.items else { return readWhole(node, by: reader) }
        var read: [Element] = []
        var isComplete = true
        for item in items where !reader.isFull {
            let elements: [Element]?
            if let entry = RepeatedEntry(item), case .set = Element.shape {
                elements = entry.read(by: reader) { Element.read($0, by: reader) }
            } else {
                elements = Element.read(item, by: reader).map { [$0] }
            }
            read += elements ?? []
            isComplete = isComplete && elements != nil
        }
        return isComplete && !reader.isFull ? read : nil
    }

    /// A list that a single `${{ }}` returns.
    private static func readWhole(_ node: Node, by reader: ArgumentReader) -> [Element]? {
        guard let scalar = node.scalar, Template.isTemplate(scalar),
            let element = Element.self as? any PlaybookValue.Type
        else {
            reader.reportKind(node, wanted: "a list")
            return nil
        }
        let value = reader.evaluate(scalar, at: node.range, as: .list(element.valueType))
        guard case .list(let items)? = value else { return nil }
        let read = items.compactMap { element.init($0) as? Element }
        guard read.count == items.count else {
            reader.reportUnfit(at: node.range, wanted: "a list of \(element.valueType)")
            return nil
        }
        return read
    }
}

extension Optional: ArgumentValue where Wrapped: ArgumentValue {
    package static var shape: ArgumentShape { Wrapped.shape }
    package static var placeholder: Wrapped? { nil }
    package static var absent: Wrapped?? { .some(nil) }
    package var printed: Value { self?.printed ?? .string("") }

    package static func read(_ node: Node, by reader: ArgumentReader) -> Wrapped?? {
        guard let wrapped = Wrapped.read(node, by: reader) else { return nil }
        return .some(wrapped)
    }
}

/// `all`, or a list.
package enum AllOrList<Element: ArgumentValue>: ArgumentValue {
    case all
    case some([Element])

    package static var shape: ArgumentShape { .either([.choice(["all"]), .list(Element.shape)]) }
    package static var placeholder: Self { .all }
    package static var absent: Self? { nil }

    package var printed: Value {
        switch self {
        case .all: .string("all")
        case .some(let elements): .list(elements.map(\.printed))
        }
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> Self? {
        if let scalar = node.scalar, !Template.isTemplate(scalar) {
            guard scalar.text == "all" else {
                reader.report(
                    Diagnostic(
                        .unknownChoice, at: node.range, "expected \"all\" or a list",
                        help: "write [\(scalar.text)] for a list of one", replacement: "[\(scalar.text)]"))
                return nil
            }
            return .all
        }
        return [Element].read(node, by: reader).map(Self.some)
    }
}
