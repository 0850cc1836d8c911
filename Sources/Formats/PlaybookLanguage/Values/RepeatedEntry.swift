import YAMLSyntax

/// An entry of a list among the arguments that has `for-each` or `when`. It stands for one entry for each item for which
/// the condition holds, so no action knows of it.
package struct RepeatedEntry {
    /// The maximum number of entries that `for-each` can make in the arguments of one step.
    package static let limit = 10_000

    static let key = "for-each"
    static let conditionKey = "when"
    static var fields: [FieldDeclaration] {
        [
            FieldDeclaration(
                name: key, help: "Repeat this entry for each element of a list.",
                shape: .either([.list(.anything), .text(expected: "an expression", pattern: "\\$\\{\\{")]),
                isRequired: false),
            FieldDeclaration(
                name: conditionKey, help: "Leave this entry out unless this is true.", shape: .expression,
                isRequired: false),
        ]
    }

    /// The value of `for-each:`; nil if the entry is not repeated.
    let items: Node?
    /// The value of `when:`.
    let condition: Node?
    /// The entry without these keys.
    let body: Node

    /// Nil if the node has neither key.
    init?(_ node: Node) {
        items = node[Self.key]
        condition = node[Self.conditionKey]
        guard items != nil || condition != nil else { return nil }
        var body = node
        body.content = .mapping(node.entries?.filter { $0.key != Self.key && $0.key != Self.conditionKey } ?? [])
        self.body = body
    }

    /// Reads the entry for each item; nil after a finding, and while the items or the condition have no values.
    func read<Element>(by reader: ArgumentReader, _ readBody: (Node) -> Element?) -> [Element]? {
        guard let items else { return readOnce(by: reader, readBody) }
        var scope = reader.scope
        scope.declareItem(of: items)
        guard let values = values(of: items, by: reader), reader.pass == .bind else {
            // Its mistakes and its names are the same for each item.
            reader.passOver()
            _ = reader.withScope(scope) { readOnce(by: reader, readBody) }
            return nil
        }
        var elements: [Element] = []
        var isComplete = true
        for (index, value) in values.enumerated() {
            guard !reader.isFull, count(items, in: reader) else { return nil }
            scope.setItem(value, at: index)
            let read = reader.withScope(scope) { readOnce(by: reader, readBody) }
            elements += read ?? []
            isComplete = isComplete && read != nil
        }
        return isComplete ? elements : nil
    }

    /// Whether `when` is known to be false in this scope.
    func isLeftOut(in scope: Scope) -> Bool { holds(by: ArgumentReader(scope: scope, pass: .bind)) == false }

    /// How many entries it stands for at most; one if its items are not known.
    func count(in scope: Scope) -> Int {
        let scopes = items.flatMap { LoopItems.scopes($0, in: scope) } ?? [scope]
        return scopes.count { !isLeftOut(in: $0) }
    }

    /// The entry for one item, or nothing if its condition is false.
    private func readOnce<Element>(by reader: ArgumentReader, _ readBody: (Node) -> Element?) -> [Element]? {
        switch holds(by: reader) {
        case true?: return readBody(body).map { [$0] }
        case false?:
            // While secrets are looked for, no file is read. Those of this entry must still be kept from programs.
            if reader.scope.readFile == nil { reader.notingOnlyMentions { _ = readBody(body) } }
            return []
        case nil:
            reader.passOver()
            // An entry that may be left out must not fail the step with a value that it would then not need.
            if reader.pass == .check {
                _ = reader.withScope(reader.scope.assuming(condition)) { readBody(body) }
            } else {
                reader.notingOnlyMentions { _ = readBody(body) }
            }
            return nil
        }
    }

    /// Nil after a finding, and while the condition has no value.
    private func holds(by reader: ArgumentReader) -> Bool? {
        guard let condition else { return true }
        guard let expression = BareExpression.read(condition, by: reader), reader.pass == .bind else { return nil }
        switch expression.evaluate(in: reader.scope) {
        case .value(let value): return value.bool
        case .unknown(let names): reader.reportUnknown(names)
        case .missing(let reason): reader.report(Diagnostic(.evaluation, at: condition.range.firstLine, reason))
        case .failed(let finding): reader.report(finding)
        }
        return nil
    }

    private func values(of items: Node, by reader: ArgumentReader) -> [Value]? {
        guard items.entries == nil, items.scalar?.text != "members" else {
            reader.report(.entryForMembers(at: items.range))
            return nil
        }
        guard case .values(let values)? = LoopItems.read(items, by: reader) else { return nil }
        return values
    }

    /// Counts one more entry; false beyond the limit, which is reported once.
    private func count(_ items: Node, in reader: ArgumentReader) -> Bool {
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

    static func tooManyEntries(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .tooManySteps, at: range.firstLine,
            "with for-each, the lists of this step have more than \(RepeatedEntry.limit) entries",
            help: "split it into several steps")
    }
}
