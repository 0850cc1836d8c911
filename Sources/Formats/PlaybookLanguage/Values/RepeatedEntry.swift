package import YAMLSyntax

/// An entry of a list among the arguments that has `for-each`. It stands for one entry for each item, so no action knows
/// of it.
package struct RepeatedEntry {
    /// The maximum number of entries that `for-each` can make in the arguments of one step.
    package static let limit = 10_000

    static let key = "for-each"
    static var field: FieldDeclaration {
        FieldDeclaration(
            name: key, help: "Repeat this entry for each element of a list.",
            shape: .either([.list(.anything), .text(expected: "an expression", pattern: "\\$\\{\\{")]),
            isRequired: false)
    }

    /// The value of `for-each:`.
    package let items: Node
    /// The entry without that key.
    let body: Node

    /// Nil if the node has no `for-each`.
    package init?(_ node: Node) {
        guard let items = node[Self.key] else { return nil }
        var body = node
        body.content = .mapping(node.entries?.filter { $0.key != Self.key } ?? [])
        self.items = items
        self.body = body
    }

    /// Reads the entry for each item; nil after a finding, and while the items have no values.
    func read<Element>(by reader: ArgumentReader, _ readBody: (Node) -> Element?) -> [Element]? {
        var scope = reader.scope
        scope.declareItem(of: items)
        guard let values = values(by: reader), reader.pass == .bind else {
            // Its mistakes and its names are the same for each item.
            reader.passOver()
            _ = reader.withScope(scope) { readBody(body) }
            return nil
        }
        var elements: [Element] = []
        for value in values {
            guard !reader.isFull, count(in: reader) else { return nil }
            scope.set("item", value)
            if let element = reader.withScope(scope, { readBody(body) }) { elements.append(element) }
        }
        return elements.count == values.count ? elements : nil
    }

    private func values(by reader: ArgumentReader) -> [Value]? {
        guard items.entries == nil, items.scalar?.text != "members" else {
            reader.report(.entryForMembers(at: items.range))
            return nil
        }
        guard case .values(let values)? = LoopItems.read(items, by: reader) else { return nil }
        return values
    }

    /// Counts one more entry; false beyond the limit, which is reported once.
    private func count(in reader: ArgumentReader) -> Bool {
        reader.repeatedEntries += 1
        guard reader.repeatedEntries > Self.limit else { return true }
        reader.passOver()
        if reader.repeatedEntries == Self.limit + 1 { reader.report(.tooManyEntries(at: items.range)) }
        return false
    }
}

extension Diagnostic {
    fileprivate static func entryForMembers(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .wrongKind, at: range.firstLine, "an entry of a list can be repeated only for the elements of a list",
            help: "write a list, or an expression such as ${{ inputs.tenants }} or ${{ cluster.members }}")
    }

    fileprivate static func tooManyEntries(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .tooManySteps, at: range.firstLine,
            "with for-each, the lists of this step have more than \(RepeatedEntry.limit) entries",
            help: "split it into several steps")
    }
}
