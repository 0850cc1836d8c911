/// The declaration of one argument, for the schema, the manual and completion.
package struct FieldDeclaration: Sendable {
    /// The name in playbooks, in kebab-case.
    package var name: String
    package var help: String
    package var shape: ArgumentShape
    package var isRequired: Bool
    package var byDefault: Value?
    /// The allowed numbers; nil for all.
    package var bounds: ClosedRange<Int64>?
    /// Whether it names a file, a folder or an object.
    package var isPath = false
}

/// The declaration of one output.
package struct OutputDeclaration: Sendable {
    /// The name in expressions, in snake_case.
    package var name: String
    package var help: String
    package var type: ValueType
}

/// Converts Swift names to those in playbooks.
enum FieldName {
    /// `keepRevisions` → `keep-revisions`.
    static func kebab(_ name: some StringProtocol) -> String { separated(name, by: "-") }

    /// `dbSize` → `db_size`.
    static func snake(_ name: some StringProtocol) -> String { separated(name, by: "_") }

    private static func separated(_ name: some StringProtocol, by separator: String) -> String {
        guard name.utf8.contains(where: (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains) else { return String(name) }
        return name.reduce(into: "") { $0 += $1.isUppercase ? separator + $1.lowercased() : String($1) }
    }
}

/// The forms that a playbook can use for an argument.
package indirect enum ArgumentShape: Sendable {
    /// One scalar of a type, or `${{ }}`.
    case scalar(ValueType)
    /// Text of a certain form, or `${{ }}`.
    case text(expected: String, pattern: String?)
    /// One of these words, or `${{ }}`.
    case choice([String])
    case list(ArgumentShape)
    /// A mapping with its own fields.
    case set(SetShape)
    /// One of several forms.
    case either([ArgumentShape])
    /// Text, or `{base64: …}`, `{hex: …}`, `{file: PATH}`.
    case bytes
    /// The same, with named secrets in its expressions; or `{env: NAME}`.
    case valueOfKey
    /// `{env: NAME}`, `{file: PATH}` or `{command: [argv…]}`.
    case secret
    /// A condition without `${{ }}`.
    case expression
    /// The other shape, without `${{ }}`.
    case literal(ArgumentShape)
    case anything
}

/// A nested mapping. Its fields are requested only when they are needed, so that sets can contain themselves.
package struct SetShape: Sendable {
    /// A unique name, used for its definition in the schema.
    package var name: @Sendable () -> String
    package var fields: @Sendable () -> [FieldDeclaration]
    package var constraints: @Sendable () -> [FieldConstraint]
}

extension ArgumentShape {
    /// The name in the manual: "size", "list of members".
    package var inWords: String {
        switch self {
        case .scalar(let type): type.description
        case .text(let expected, _): expected
        case .choice(let words): words.joined(separator: " | ")
        case .list(let element): "list of \(element.inWords)"
        case .set: "mapping"
        case .either(let shapes): shapes.map(\.inWords).joined(separator: ", or ")
        case .bytes, .valueOfKey: "text or bytes"
        case .secret: "secret reference"
        case .expression: "expression"
        case .literal(let shape): shape.inWords
        case .anything: "anything"
        }
    }
}

/// A rule for the keys of one mapping. It is declared as a value, which both the checker and the schema use.
package enum FieldConstraint: Sendable, Hashable {
    case exactlyOne([String])
    case atMostOne([String])
    case atLeastOne([String])
    /// If the first key is present, the others are required.
    case requires(String, [String])
    /// If the first key is present, the others are not allowed.
    case excludes(String, [String])
}

extension FieldConstraint {
    /// Why a mapping with the keys `present` breaks the rule: the message, and the key to mark if there is one too
    /// many; nil if it does not.
    func violation(among present: Set<String>) -> (message: String, key: String?)? {
        switch self {
        case .exactlyOne(let names):
            return Self.tooFew(names, present, "exactly one of") ?? Self.tooMany(names, present)
        case .atLeastOne(let names):
            return Self.tooFew(names, present, "one of")
        case .atMostOne(let names):
            return Self.tooMany(names, present)
        case .requires(let name, let others):
            guard present.contains(name), let missing = others.first(where: { !present.contains($0) }) else {
                return nil
            }
            return ("\"\(name)\" requires \"\(missing)\"", name)
        case .excludes(let name, let others):
            guard present.contains(name), let other = others.first(where: present.contains) else { return nil }
            return ("\"\(other)\" cannot be combined with \"\(name)\"", other)
        }
    }

    /// The rule as a sentence of the manual.
    package var inWords: String {
        switch self {
        case .exactlyOne(let names): "Exactly one of \(Self.quoted(names, "or"))."
        case .atLeastOne(let names): "At least one of \(Self.quoted(names, "or"))."
        case .atMostOne(let names): "At most one of \(Self.quoted(names, "or"))."
        case .requires(let name, let others): "\"\(name)\" requires \(Self.quoted(others, "and"))."
        case .excludes(let name, let others): "\"\(name)\" cannot be combined with \(Self.quoted(others, "or"))."
        }
    }

    private static func tooFew(_ names: [String], _ present: Set<String>, _ count: String) -> (String, String?)? {
        guard present.isDisjoint(with: names) else { return nil }
        return names.count == 1
            ? ("\"\(names[0])\" is missing", nil) : ("\(count) \(quoted(names, "or")) is required", nil)
    }

    private static func tooMany(_ names: [String], _ present: Set<String>) -> (String, String?)? {
        let written = names.filter(present.contains)
        guard written.count > 1 else { return nil }
        // With etcdctl, --prefix is a switch that goes with a key.
        let hint = written == ["key", "prefix"] ? "; prefix replaces key, as in prefix: /config/" : ""
        return ("\(quoted(written, "and")) cannot be combined\(hint)", written[1])
    }

    private static func quoted(_ names: [String], _ word: String) -> String {
        let quoted = names.map { "\"\($0)\"" }
        guard quoted.count > 1, let last = quoted.last else { return quoted.joined() }
        return quoted.dropLast().joined(separator: ", ") + " \(word) " + last
    }
}
