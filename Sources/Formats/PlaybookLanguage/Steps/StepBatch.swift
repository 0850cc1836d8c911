package import YAMLSyntax

/// A loop whose action has the argument `batch` runs as one step, so that its items can share transactions.
///
/// The checker moves the `for-each` of such a step into its arguments. Whatever asks what the arguments depend on then
/// sees the items, too.
package enum StepBatch {
    static let argument = "batch"
    private static let items = "for-each"

    /// Whether these are the arguments of a batch.
    package static func isOne(_ arguments: Node) -> Bool { arguments[items] != nil }

    /// The arguments of a batch, evaluated for each of its items.
    package static func bind<Arguments: BatchItem>(
        _ type: Arguments.Type, _ node: Node, in scope: Scope
    ) -> Binding<[Arguments]> {
        let values: [Value]
        switch node[items].map({ LoopItems.bind($0, in: scope) }) {
        case .bound(.values(let found))?: values = found
        case .unknown(let names)?: return .unknown(names)
        case .invalid(let findings)?: return .invalid(findings)
        case .bound(.members)?, nil: values = []
        }
        let arguments = withoutItems(node)
        var scope = scope
        scope.computedSize = ComputedSize()
        if let list = node[items] { scope.declareItem(of: list) }
        let varying = (arguments.entries ?? []).filter { $0.value.scalar?.text.contains("${{") != false }
        var all: [Arguments] = []
        for (index, value) in values.enumerated() {
            scope.setItem(value, at: index)
            switch all.first.map({ first in Binding(in: scope) { first.rereading(varying, by: $0) } }) {
            case .bound(let item)?:
                all.append(item)
                continue
            case .invalid(let findings)? where scope.computedSize?.isExceeded == true: return .invalid(findings)
            default: break
            }
            switch type.bind(arguments, in: scope) {
            case .bound(let one): all.append(one)
            case .unknown(let names): return .unknown(names)
            case .invalid(let findings): return .invalid(findings)
            }
        }
        return .bound(all)
    }

    private static func withoutItems(_ node: Node) -> Node {
        Node(.mapping((node.entries ?? []).filter { $0.key != items }), range: node.range)
    }

    /// Reads the arguments of any step for what the reader notes; those of a batch once for each item.
    static func read(_ node: Node, of action: ActionDeclaration, by reader: ArgumentReader) {
        guard let list = node[items] else { return action.read(node, reader) }
        var withoutItem = reader.scope
        withoutItem.declareItem(of: list)
        for scope in LoopItems.scopes(list, in: reader.scope) ?? [withoutItem] {
            reader.withScope(scope) { action.read(withoutItems(node), reader) }
        }
    }

    /// Turns a step with a loop into a batch.
    ///
    /// - Parameter node: the step as it is written.
    /// - Returns: why it cannot be one.
    static func make(_ step: inout PlaybookStep, _ node: Node) -> [Diagnostic] {
        let range = (step.arguments[argument] ?? node).range.firstLine
        guard let loop = step.loop, loop.item != nil else {
            return [
                Diagnostic(
                    .keyCombination, at: range, "\"batch\" needs a for-each with a list on the same step",
                    help: "add for-each to this step, or remove batch")
            ]
        }
        let entry = Node.Entry(key: items, keyRange: loop.node.range, value: loop.node)
        step.arguments.content = .mapping((step.arguments.entries ?? []) + [entry])
        step.loop = nil
        let conditions = [("when", step.when), ("require", step.require)]
            .filter { $0.1?.expression.mentions.contains(where: \.isOfItem) == true }.map(\.0)
        let texts = ["confirm", "timeout", "keep-alive", "as"].filter { node[$0]?.mentionsItem == true }
        return (conditions + texts).map { key in
            Diagnostic(
                .keyCombination, at: (node[key] ?? node).range.firstLine,
                "with batch, all items run as one step, so \"\(key)\" cannot use item",
                help: "use item, index and outer only below with, or remove batch")
        }
    }
}

/// The arguments for one item of a batch.
package protocol BatchItem: ArgumentSet {
    /// The same arguments, with some of them evaluated for another item. That is much faster than binding all of them.
    ///
    /// - Returns: nil if all arguments must be bound, which also reports what is wrong with them.
    func rereading(_ entries: [Node.Entry], by reader: ArgumentReader) -> Self?
}
