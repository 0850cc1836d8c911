/// What a report may say about the items of a loop.
package struct ItemFields: Sendable {
    /// The fields that the playbook uses only in values that a plan hides. The empty path is an item without fields.
    package var hidden: Set<[String]> = []
    /// The fields of a record that can stand for it in a title, the best one first.
    package var naming: [String] = []

    /// The fields that name a record by convention, even if no step shows them.
    private static let names = ["name", "id", "key"]

    package init() {}

    init(of type: ValueType, from item: ValueFlow, _ visibility: OriginVisibility) {
        func origins(_ path: [String]) -> [ValueOrigin] {
            path.reduce(item) { $0.selecting($1) }.parts.filter { $0.form != .computed }.map(\.origin)
        }
        let paths = Self.paths(in: type)
        hidden = Set(paths.filter { origins($0).contains(where: visibility.isOnlyHidden) })
        let fields = paths.filter { $0.count == 1 && !hidden.contains($0) }.map { $0[0] }
        let shown = fields.filter { !Self.names.contains($0) && origins([$0]).contains(where: visibility.isShown) }
        naming = Self.names.filter(fields.contains) + shown.sorted()
    }

    /// The paths of the fields that have no fields of their own.
    private static func paths(in type: ValueType) -> [[String]] {
        switch type {
        case .list(let element): paths(in: element)
        case .record(let record): record.fields.flatMap { name, field in paths(in: field.type).map { [name] + $0 } }
        default: [[]]
        }
    }
}

/// Which values a playbook puts where a plan shows them, such as into the name of a key, and which where it hides them.
///
/// It judges the whole playbook, so a second loop over the same list does not reveal what the first one hides.
struct OriginVisibility {
    private var shown: [ValueOrigin.Root: Set<ValueOrigin>] = [:]
    private var hidden: [ValueOrigin.Root: Set<ValueOrigin>] = [:]

    init(_ playbook: Playbook, _ version: LanguageVersion) {
        let uses = playbook.allUses.filter { !$0.isInForEach }
        for use in uses {
            // A plan shows a value that stands in the playbook as it is.
            let isWritten = if case .written = use.origin.root { use.form == .whole } else { false }
            let isHidden =
                use.isInWebhook || use.isInSecretCommand || use.isInValue && (!isWritten || version.hidesWrittenValues)
            if isHidden, use.form != .computed || use.isFromItem {
                hidden[use.origin.root, default: []].insert(use.origin)
            } else if !isHidden, use.form != .computed {
                shown[use.origin.root, default: []].insert(use.origin)
            }
        }
        for use in uses.besideValuesOfKeys where use.isFromItem && use.form == .computed {
            hidden[use.origin.root, default: []].insert(use.origin)
        }
    }

    func isShown(_ origin: ValueOrigin) -> Bool { shown[origin.root]?.contains { $0.contains(origin) } == true }

    func isOnlyHidden(_ origin: ValueOrigin) -> Bool {
        switch origin.root {
        // Reports show these anyway, except for the values of keys, which their type gives away.
        case .result, .run, .cluster, .member: false
        default: hidden[origin.root]?.contains(where: origin.overlaps) == true && !isShown(origin)
        }
    }
}

extension PlaybookStep {
    /// The step with the ``ItemFields`` of its loop, and of the loops inside it.
    ///
    /// - Parameter items: the flow of `item`, by the number of the step that has the loop.
    func labellingLoops(_ items: [Int: ValueFlow], _ visibility: OriginVisibility) -> PlaybookStep {
        var step = self
        if let type = loop?.item, let item = items[number] {
            step.loop?.fields = ItemFields(of: type, from: item, visibility)
        }
        guard var group else { return step }
        group.steps = group.steps.map { $0.labellingLoops(items, visibility) }
        group.rescue = group.rescue.map { $0.labellingLoops(items, visibility) }
        group.always = group.always.map { $0.labellingLoops(items, visibility) }
        step.group = group
        return step
    }
}
