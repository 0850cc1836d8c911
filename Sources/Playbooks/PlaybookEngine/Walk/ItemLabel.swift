import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// How reports name one iteration of a loop.
struct ItemLabel: Sendable {
    /// All that may be shown of the item. Saved plans and journals tell the iterations apart by it.
    var text: String
    /// The short form, for titles.
    var title: String

    /// A longer text is no name, and its item is called by its position.
    private static let longestTitle = 200

    init(_ text: String, title: String? = nil) {
        self.text = text
        self.title = title ?? text
    }

    /// The labels of a loop over a list. An item of which nothing may be shown has its position in place of a label.
    static func labels(of values: [Value], in step: PlaybookStep, _ configuration: RunConfiguration) -> [ItemLabel] {
        let shown: ShownValues = step.showsValues ? .all : .none
        let items = values.map { shown.hides(item: $0) ? nil : $0 }
        let fields = step.loop?.fields ?? ItemFields()
        // The files of earlier releases know an iteration by all fields of its item.
        let hidden = configuration.continuesRelease07 ? [] : fields.hidden
        let texts = unique(items.map { $0?.label(without: hidden) })
        return zip(texts, unique(titles(of: items, fields))).map { ItemLabel($0, title: $1) }
    }

    /// For records, the best field that tells all of them apart, or else the best field.
    private static func titles(of items: [Value?], _ fields: ItemFields) -> [String?] {
        func titles(by field: String?) -> [String?] {
            items.map { item in
                var title = item?.label(without: fields.hidden)
                if case .record(let record)? = item { title = field.flatMap { record[$0]?.text } }
                return title.flatMap { $0.count > longestTitle ? nil : $0 }
            }
        }
        let distinct = fields.naming.lazy.map(titles).first { Set($0.compactMap(\.self)).count == items.count }
        return distinct ?? titles(by: fields.naming.first)
    }

    /// A repeated text gets its position as a suffix.
    private static func unique(_ texts: [String?]) -> [String] {
        var used: Set<String> = []
        return texts.enumerated().map { index, text in
            var label = text ?? "item \(index + 1)"
            while !used.insert(label).inserted { label += " (\(index + 1))" }
            return label
        }
    }
}

extension Value {
    /// Its text, or its fields with their names; nil if all of it is hidden.
    fileprivate func label(without hidden: Set<[String]>, at path: [String] = []) -> String? {
        guard !hidden.contains(path) else { return nil }
        if let text { return text }
        let parts: [String?]
        switch self {
        case .record(let fields):
            parts = fields.sorted { $0.key < $1.key }.map { name, value in
                value.label(without: hidden, at: path + [name]).map { "\(name)=\($0)" }
            }
        case .list(let items): parts = items.map { $0.label(without: hidden, at: path) }
        case .bytes(let bytes): return KeyText(bytes).description
        default: return "?"
        }
        let shown = parts.compactMap(\.self)
        return shown.isEmpty && !parts.isEmpty ? nil : shown.joined(separator: " ")
    }
}
