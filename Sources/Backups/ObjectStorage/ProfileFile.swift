/// A file such as `~/.aws/config`: sections with settings, of which some have settings of their own below them.
///
/// Unlike the AWS tools, it skips lines that it does not understand, and allows a comment after a value.
struct ProfileFile {
    /// Settings by the name of their section. Those below another are named `s3.endpoint_url`.
    private var sections: [String: [String: String]] = [:]

    init(_ text: String) {
        var section: String?
        var above: (name: String, depth: Int)?
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.trimmed
            guard let first = words.first, first != "#", first != ";" else { continue }
            if first == "[" {
                let name = words.dropFirst().prefix { $0 != "]" }.filter { $0 != "\"" && $0 != "'" }
                section = name.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                above = nil
                if let section, sections[section] == nil { sections[section] = [:] }
                continue
            }
            guard let section else { continue }
            let depth = line.prefix(while: \.isWhitespace).count
            if let above, depth > above.depth {
                add(words, below: above.name, in: section)
            } else if let (name, value) = Self.setting(words) {
                sections[section]?[name] = value
                above = (name, depth)
            }
        }
    }

    /// The settings of a section that have a value, with those of `[DEFAULT]`; nil if there is no such section.
    subscript(section: String) -> [String: String]? {
        sections[section]?.merging(sections["DEFAULT"] ?? [:]) { own, _ in own }.filter { !$0.value.isEmpty }
    }

    private mutating func add(_ line: Substring, below parent: String, in section: String) {
        // Only a command can continue in the next line.
        if parent == "credential_process" {
            sections[section]?[parent]? += " \(line)"
        } else if let (name, value) = Self.setting(line) {
            sections[section]?["\(parent).\(name)"] = value
        }
    }

    /// The parts of `name = value` or `name: value`.
    private static func setting(_ line: Substring) -> (name: String, value: String)? {
        guard let sign = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else { return nil }
        let value = line[line.index(after: sign)...].trimmed
        let comment = value.firstRange(of: " #")?.lowerBound ?? value.endIndex
        return (line[..<sign].trimmed.lowercased(), String(value[..<comment].trimmed))
    }
}

extension Substring {
    fileprivate var trimmed: Substring {
        guard let start = firstIndex(where: { !$0.isWhitespace }), let end = lastIndex(where: { !$0.isWhitespace })
        else { return "" }
        return self[start...end]
    }
}
