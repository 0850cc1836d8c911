import YAMLSyntax

/// The form that the name of a file of keys shows.
enum KeyFileForm {
    case yaml, table, env, properties

    /// Compressed and encrypted files often have one more ending.
    init(name: String) {
        let name = name.lowercased()
        let file = name.split(separator: "/").last ?? ""
        let endings = file.split(separator: ".", omittingEmptySubsequences: false).dropFirst()
        switch endings.last(where: { !["zst", "age", ""].contains($0) }) {
        case "csv", "tsv": self = .table
        case "env": self = .env
        case "properties": self = .properties
        case "yaml", "yml", "json": self = .yaml
        default: self = file.hasPrefix(".env.") ? .env : .yaml
        }
    }
}

/// Tells lines of `NAME=value` from YAML. The name of a file is not enough: `export` writes to any name.
struct SettingsFile {
    private let bytes: [UInt8]
    private let name: String
    /// The lines that are neither empty nor comments.
    private let lines: [ArraySlice<UInt8>]

    init(_ bytes: [UInt8], name: String) {
        self.bytes = bytes
        self.name = name
        lines = PlainText.utf8(bytes).split { $0 == 0x0A || $0 == 0x0D }.filter { line in
            line.first { !$0.isBlank }.map { !$0.isOne(of: "#!") } ?? false
        }
    }

    /// The pairs of a file that is named `.env` or `.properties`.
    func pairs(as form: KeyFileForm) throws(UnreadableKeys) -> KeyPairs {
        let settings = Result { () throws(UnreadableKeys) in
            form == .env ? try EnvFile.pairs(in: bytes) : try PropertiesFile.pairs(in: bytes)
        }
        // YAML would take `greeting=Hello: world` for the key `greeting=Hello`.
        if lines.allSatisfy(EnvFile.isAssignment) { return try settings.get() }
        if form == .env, let pairs = try? settings.get() { return pairs }
        // Nearly any text is valid as properties, so an error in YAML must not make it one.
        if startsAsYAML { return try KeyFile.readYAML(bytes, name: name) }
        guard let pairs = try? KeyFile.readYAML(bytes, name: name) else { return try settings.get() }
        return form == .properties && hasSyntaxOfProperties && isPlainMapping ? (try? settings.get()) ?? pairs : pairs
    }

    /// The advice for a file that cannot be read in the form of its name; nil if its lines are not `NAME=value`.
    func wrongName(for form: KeyFileForm) -> UnreadableKeys? {
        guard let first = lines.first, EnvFile.isAssignment(first), !startsAsYAML else { return nil }
        if form == .table, lines.allSatisfy({ $0.contains { $0.isOne(of: ",;\t") } }) { return nil }
        let isMostly = 2 * lines.count(where: EnvFile.isAssignment) > lines.count
        guard isMostly || first.last == UInt8(ascii: "\\") || (try? EnvFile.pairs(in: bytes)) != nil else { return nil }
        return UnreadableKeys("its lines have the form NAME=value; give it a name that ends in .env or .properties")
    }

    /// Whether the file starts with a list, a bracket, the mark of a document, or a nested mapping.
    private var startsAsYAML: Bool {
        guard let first = lines.first else { return false }
        let text = first.drop(while: \.isBlank)
        if ["[", "{", "- ", "---", "%YAML"].contains(where: { text.starts(with: $0.utf8) }) { return true }
        guard text.last == UInt8(ascii: ":"), let second = lines.dropFirst().first else { return false }
        return second.prefix(while: \.isBlank).count > first.count - text.count
    }

    /// Whether a line has `NAME=`, the escape `\u`, or a backslash that continues it.
    private var hasSyntaxOfProperties: Bool {
        lines.contains { line in
            EnvFile.isAssignment(line) || line.last == UInt8(ascii: "\\") || line.contains(#"\u"#.utf8)
        }
    }

    /// Whether the file, as YAML, is a mapping without nesting and without quotes around its values.
    private var isPlainMapping: Bool {
        (try? KeyFile.root(of: bytes, name: name))?.entries?.allSatisfy { $0.value.scalar?.isPlain == true } == true
    }
}
