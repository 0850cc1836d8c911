import YAMLSyntax

/// JSON as a tree; objects keep the order of their members.
package enum JSONValue: Sendable {
    case null
    case bool(Bool)
    /// The digits of a number.
    case number(String)
    case string(String)
    case array([JSONValue])
    case object([(name: String, value: JSONValue)])

    /// A number; null if JSON cannot represent it.
    package init(_ number: Double) {
        self = number.isFinite ? .number(Int64(exactly: number).map(\.description) ?? number.description) : .null
    }

    /// Indented by two spaces per level, with a line break at the end.
    package var text: String {
        var bytes: [UInt8] = []
        write(to: &bytes, depth: 0)
        bytes.append(UInt8(ascii: "\n"))
        return String(decoding: bytes, as: UTF8.self)
    }

    /// On one line, without a line break.
    package var line: String { String(decoding: utf8Line, as: UTF8.self) }

    /// The bytes of `line`.
    package var utf8Line: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(1 << 10)
        write(to: &bytes, depth: nil)
        return bytes
    }

    /// - Parameter depth: the level of indentation; nil to write one line.
    private func write(to bytes: inout [UInt8], depth: Int?) {
        let inner = depth.map { $0 + 1 }
        switch self {
        case .null: bytes += "null".utf8
        case .bool(let value): bytes += (value ? "true" : "false").utf8
        case .number(let digits): bytes += digits.utf8
        case .string(let string): Self.write(string, to: &bytes)
        case .array(let items):
            bytes.append(UInt8(ascii: "["))
            for (index, item) in items.enumerated() {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                Self.startLine(in: &bytes, depth: inner)
                item.write(to: &bytes, depth: inner)
            }
            if !items.isEmpty { Self.startLine(in: &bytes, depth: depth) }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (index, member) in members.enumerated() {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                Self.startLine(in: &bytes, depth: inner)
                Self.write(member.name, to: &bytes)
                bytes.append(UInt8(ascii: ":"))
                if depth != nil { bytes.append(UInt8(ascii: " ")) }
                member.value.write(to: &bytes, depth: inner)
            }
            if !members.isEmpty { Self.startLine(in: &bytes, depth: depth) }
            bytes.append(UInt8(ascii: "}"))
        }
    }

    private static func startLine(in bytes: inout [UInt8], depth: Int?) {
        guard let depth else { return }
        bytes.append(UInt8(ascii: "\n"))
        bytes += repeatElement(UInt8(ascii: " "), count: 2 * depth)
    }

    private static func write(_ string: String, to bytes: inout [UInt8]) {
        var string = string
        bytes.append(UInt8(ascii: "\""))
        let isWritten = string.withUTF8 { text in
            // Nearly no string needs an escape.
            guard text.allSatisfy({ (0x20..<0x7F).contains($0) && $0 != 0x22 && $0 != 0x5C }) else { return false }
            bytes += text
            return true
        }
        if !isWritten { writeEscaped(string, to: &bytes) }
        bytes.append(UInt8(ascii: "\""))
    }

    private static func writeEscaped(_ string: String, to bytes: inout [UInt8]) {
        for scalar in string.unicodeScalars {
            switch scalar.value {
            case 0x22, 0x5C:
                bytes.append(0x5C)
                bytes.append(UInt8(truncatingIfNeeded: scalar.value))
            case 0x0A: bytes += #"\n"#.utf8
            case 0x0D: bytes += #"\r"#.utf8
            case 0x09: bytes += #"\t"#.utf8
            case let code where code >= 0x20 && code < 0x7F: bytes.append(UInt8(truncatingIfNeeded: code))
            case let code where code < 0xA0 || isLineSeparator(scalar):
                let digits = String(code, radix: 16)
                bytes += ("\\u" + String(repeating: "0", count: 4 - digits.count) + digits).utf8
            default: bytes += String(scalar).utf8
            }
        }
    }

    private static func isLineSeparator(_ scalar: Unicode.Scalar) -> Bool { (0x2028...0x2029).contains(scalar.value) }
}

/// How strings are changed while a value is encoded.
///
/// Each `String` may come from outside and is changed. The raw values of enumerations and a ``FixedText`` are not.
package final class JSONForm {
    package let changeText: (String) -> String
    let userInfo: [CodingUserInfoKey: Any]
    private let unchanged: JSONForm?

    /// - Parameter copy: nil unless the result is decoded again immediately; then what the encoder and the decoder share.
    package convenience init(copy: AnyObject? = nil, changingTexts changeText: @escaping (String) -> String) {
        self.init(copy, changeText, unchanged: JSONForm(copy, { $0 }, unchanged: nil))
    }

    /// The JSON of a value, if `changeText` changes none of its strings, not even the fixed ones; otherwise nil.
    ///
    /// This asks for no conformance. The first question about each type searches all conformances of the program.
    package static func unchanged(
        _ value: some Encodable, copy: AnyObject? = nil, by changeText: @escaping (String) -> String
    ) throws -> JSONValue? {
        var isChanged = false
        let inspect = { (text: String) -> String in
            isChanged = isChanged || changeText(text) != text
            return text
        }
        let json = try JSONValue(encoding: value, JSONForm(copy, inspect, unchanged: nil))
        return isChanged ? nil : json
    }

    private init(_ copy: AnyObject?, _ changeText: @escaping (String) -> String, unchanged: JSONForm?) {
        self.changeText = changeText
        self.unchanged = unchanged
        var info: [CodingUserInfoKey: Any] = [:]
        if let copy, let key = CodingUserInfoKey.copy { info[key] = copy }
        info.textChange = changeText
        userInfo = info
    }

    /// The form for the parts of a value of this type.
    func inside(_ type: any Encodable.Type) -> JSONForm {
        guard let unchanged else { return self }
        return type is any RawRepresentable.Type || type is any FixedText.Type ? unchanged : self
    }
}

/// A type whose text is created by this program: an id, a time, a fixed word.
package protocol FixedText: Encodable {}

extension [CodingUserInfoKey: Any] {
    private static let textKey = CodingUserInfoKey(rawValue: "text")

    /// The change of strings; nil for none.
    package fileprivate(set) var textChange: ((String) -> String)? {
        get { Self.textKey.flatMap { self[$0] as? (String) -> String } }
        set { if let key = Self.textKey { self[key] = newValue } }
    }
}

extension Value {
    /// The value as JSON for a playbook: plain numbers and booleans, and strings for everything with a unit.
    package var written: JSONValue {
        switch self {
        case .bool(let value): .bool(value)
        case .integer(let value): .number(String(value))
        case .number(let value): .number(Percent.decimal(value))
        case .size(let value): .string(value.exactDescription)
        case .duration(let value): .string(value.description)
        case .percent(let value): .string(Percent.decimal(value.percentage) + "%")
        case .string(let value): .string(value)
        case .bytes(let value): .object([("base64", .string(Base64.encode(value)))])
        case .omitted: .null
        case .list(let items): .array(items.map(\.written))
        case .record(let fields):
            .object(fields.sorted { $0.key < $1.key }.map { ($0.key, $0.value.written) })
        }
    }
}

extension ByteSize {
    /// In the largest unit without a remainder.
    package var exactDescription: String {
        for (name, unit) in [("TiB", Int64(1) << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)]
        where bytes != 0 && bytes % unit == 0 {
            return "\(bytes / unit)\(name)"
        }
        return "\(bytes)B"
    }
}
