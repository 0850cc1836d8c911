import PlaybookLanguage
package import YAMLSyntax

/// Nodes that the tool builds itself, and their text. A journal and a saved plan keep playbooks and inputs as text.
extension Node {
    /// Text that stays text, even if it looks like a number.
    package static func quoted(_ text: String) -> Node { scalar(text, .doubleQuoted) }

    /// A value whose type depends on its use, such as `true` or `10m`.
    package static func plain(_ text: String) -> Node { scalar(text, .plain) }

    package static func list(_ items: [Node]) -> Node { Node(.sequence(items), range: .fileStart) }

    package static func mapping(_ fields: [(name: String, value: Node)]) -> Node {
        Node(.mapping(fields.map { Entry(key: $0.name, keyRange: .fileStart, value: $0.value) }), range: .fileStart)
    }

    private static func scalar(_ text: String, _ style: Scalar.Style) -> Node {
        Node(.scalar(Scalar(text, style: style, start: SourceRange.fileStart.start)), range: .fileStart)
    }

    /// A YAML document that is read as this node again.
    ///
    /// - Parameter depth: from this depth on, a collection is on one line if it can be, as the operator has typed it.
    package func yamlText(onOneLineFrom depth: Int = .max) -> String { lines(depth).joined(separator: "\n") + "\n" }

    private func lines(_ depth: Int) -> [String] {
        if let line = line(depth) { return [line] }
        if let items { return items.flatMap { $0.lines(depth - 1).enumerated().map { ($0 == 0 ? "- " : "  ") + $1 } } }
        return (entries ?? []).flatMap { entry in
            if let line = entry.value.line(depth - 1) { return ["\(Self.text(ofKey: entry.key)): \(line)"] }
            return ["\(Self.text(ofKey: entry.key)):"] + entry.value.lines(depth - 1).map { "  " + $0 }
        }
    }

    /// Nil for a collection that has a line for each element.
    private func line(_ depth: Int) -> String? {
        guard let scalar else { return depth <= 0 || size == 1 ? flow : nil }
        // A plain scalar with a line break is text in any case.
        return scalar.isPlain && !scalar.text.utf8.contains(10) ? scalar.text : Self.text(quoting: scalar.text)
    }

    /// The node between brackets or braces; nil if a plain scalar would be read differently there.
    private var flow: String? {
        switch content {
        case .scalar(let scalar):
            guard scalar.isPlain else { return Self.text(quoting: scalar.text) }
            return scalar.text.utf8.contains(where: ",[]{}?\n".utf8.contains) ? nil : scalar.text
        case .sequence(let items):
            let parts = items.compactMap(\.flow).filter { !$0.isEmpty }
            return parts.count == items.count ? "[\(parts.joined(separator: ", "))]" : nil
        case .mapping(let entries):
            let parts = entries.compactMap { entry in entry.value.flow.map { "\(Self.text(ofKey: entry.key)): \($0)" } }
            return parts.count == entries.count ? "{\(parts.joined(separator: ", "))}" : nil
        }
    }

    private static func text(ofKey key: String) -> String { isWord(key) ? key : text(quoting: key) }

    /// JSON is YAML, but the reader of YAML rejects a raw byte order mark and some other invisible characters.
    private static func text(quoting text: String) -> String {
        JSONValue.string(text).line.unicodeScalars.map { scalar in
            guard scalar.properties.generalCategory == .format || scalar.properties.isNoncharacterCodePoint else {
                return String(scalar)
            }
            let digits = String(scalar.value, radix: 16)
            return "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
        }.joined()
    }

    private static func isWord(_ text: String) -> Bool {
        text.first?.isLetter == true
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }
}
