import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
package import YAMLSyntax

/// `name=value`.
package struct InputSetting: Sendable {
    package var name: String
    package var text: String

    package init(_ argument: String) throws(UsageError) {
        let bytes = Array(argument.utf8)
        guard let equals = bytes.firstIndex(of: UInt8(ascii: "=")), equals > 0 else {
            throw UsageError("write the input as NAME=VALUE, as in keep=8")
        }
        name = String(decoding: bytes[..<equals], as: UTF8.self)
        text = String(decoding: bytes[(equals + 1)...], as: UTF8.self)
    }

    /// The value of `--set`. The names of inputs have `_`, but the operator may type `-`.
    package static func input(_ argument: String) throws(UsageError) -> InputSetting {
        var setting = try InputSetting(argument)
        setting.name.replace("-", with: "_")
        return setting
    }

    /// The setting as an argument of an action. Those names have `-`, but the operator may type `_`.
    var asArgument: InputSetting {
        var setting = self
        setting.name.replace("_", with: "-")
        return setting
    }
}

/// The values of a command line as a playbook has them.
extension Node {
    /// Text in which `${{` begins no expression.
    package static func literal(_ text: String) -> Node {
        .quoted(String(decoding: Array(text.utf8).replacing("${{".utf8, with: "$${{".utf8), as: UTF8.self))
    }

    /// A key or a value, in a form in which no byte has a meaning.
    package static func bytes(_ bytes: [UInt8]) -> Node { .mapping([("hex", .quoted(Hexadecimal.encode(bytes)))]) }

    package static func truth(_ value: Bool) -> Node { .plain("\(value)") }

    /// A value that the operator has typed as YAML. One that is not valid stays as it is, for the checker to report.
    init(typed text: String) {
        let document = YAMLDocument.parse("value: \(text)", name: "")
        self = (document.problems.isEmpty ? document.root?["value"] : nil) ?? .plain(text)
    }
}

extension ArgumentShape {
    /// Whether every value is text.
    var isText: Bool {
        switch self {
        case .text, .bytes, .valueOfKey, .choice, .scalar(.string), .scalar(.bytes), .expression: true
        case .literal(let shape): shape.isText
        // One path or a list of them. A comma can be part of a file name.
        case .either(let shapes): if case .scalar(.string)? = shapes.first { true } else { false }
        default: false
        }
    }

    /// The node for a value from the command line. Text is quoted, so that `007` and `yes` stay text.
    func node(_ text: String) -> Node {
        switch self {
        case _ where isText: return .quoted(text)
        case .literal(let shape): return shape.node(text)
        case .list(let element) where !text.hasPrefix("["):
            let parts = text.split(separator: ",").map(String.init)
            // The commas of a mapping or of quoted text separate no elements.
            guard element.isText || !text.contains(where: "[{\"'".contains) else {
                return Node(typed: "[\(parts.joined(separator: ", "))]")
            }
            return .list(parts.map(element.node))
        case .either(let shapes) where text.contains(",") && !text.hasPrefix("{"):
            return shapes.first { if case .list = $0 { true } else { false } }?.node(text) ?? Node(typed: text)
        case .either(let shapes) where shapes.count == 2 && text.first.map("[{$".contains) == false:
            // "all", or a list of one.
            guard case .choice(let words) = shapes[0], !words.contains(text), case .list = shapes[1] else {
                return Node(typed: text)
            }
            return shapes[1].node(text)
        default: return Node(typed: text)
        }
    }
}
