import YAMLSyntax

/// Reads JSON strictly, as RFC 8259 defines it. Members keep their order, and numbers their digits.
package struct JSONParser {
    /// The text stops being JSON at this byte.
    package struct Failure: Error {
        package var offset: Int
    }

    /// The limit on nesting, which the RFC leaves to each parser.
    private static let deepest = 200

    private let bytes: [UInt8]
    private var offset = 0

    /// The value of a whole text.
    package static func parse(_ bytes: [UInt8]) throws(Failure) -> JSONValue {
        var parser = JSONParser(bytes: bytes)
        let value = try parser.value(depth: 0)
        parser.skipBlanks()
        guard parser.next == nil else { throw parser.failure }
        return value
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }

    private var next: UInt8? { offset < bytes.count ? bytes[offset] : nil }
    private var failure: Failure { Failure(offset: offset) }

    private mutating func value(depth: Int) throws(Failure) -> JSONValue {
        skipBlanks()
        guard depth <= Self.deepest else { throw failure }
        if next == UInt8(ascii: "\"") { return .string(try string()) }
        if take("{") { return try object(depth: depth) }
        if take("[") { return try array(depth: depth) }
        if take("true") { return .bool(true) }
        if take("false") { return .bool(false) }
        if take("null") { return .null }
        return try number()
    }

    private mutating func object(depth: Int) throws(Failure) -> JSONValue {
        var members: [(name: String, value: JSONValue)] = []
        if takeAfterBlanks("}") { return .object(members) }
        repeat {
            skipBlanks()
            let name = try string()
            guard takeAfterBlanks(":") else { throw failure }
            members.append((name, try value(depth: depth + 1)))
        } while takeAfterBlanks(",")
        guard take("}") else { throw failure }
        return .object(members)
    }

    private mutating func array(depth: Int) throws(Failure) -> JSONValue {
        var items: [JSONValue] = []
        if takeAfterBlanks("]") { return .array(items) }
        repeat { items.append(try value(depth: depth + 1)) } while takeAfterBlanks(",")
        guard take("]") else { throw failure }
        return .array(items)
    }

    private mutating func number() throws(Failure) -> JSONValue {
        let start = offset
        _ = take("-")
        if !take("0") { try digits() }
        if take(".") { try digits() }
        if take("e") || take("E") {
            _ = take("+") || take("-")
            try digits()
        }
        return .number(String(decoding: bytes[start..<offset], as: UTF8.self))
    }

    private mutating func digits() throws(Failure) {
        let start = offset
        while let byte = next, byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") { offset += 1 }
        guard offset > start else { throw failure }
    }

    private mutating func string() throws(Failure) -> String {
        guard take("\"") else { throw failure }
        var text: [UInt8] = []
        while let byte = next, byte >= 0x20, byte != UInt8(ascii: "\"") {
            if byte == UInt8(ascii: "\\") {
                text += try escape()
            } else {
                text.append(byte)
                offset += 1
            }
        }
        guard take("\"") else { throw failure }
        return String(decoding: text, as: UTF8.self)
    }

    private mutating func escape() throws(Failure) -> [UInt8] {
        var units: [UInt16] = []
        while let unit = SurrogatePairs.unit(at: bytes[offset...]) {
            units.append(unit)
            offset += SurrogatePairs.length
        }
        guard units.isEmpty else { return Array(String(decoding: units, as: UTF16.self).utf8) }
        offset += 1
        guard let byte = next.flatMap({ Self.escapes[$0] }) else { throw failure }
        offset += 1
        return [byte]
    }

    private static let escapes = Dictionary(uniqueKeysWithValues: zip(#""\/bfnrt"#.utf8, "\"\\/\u{8}\u{C}\n\r\t".utf8))

    private mutating func skipBlanks() {
        while let byte = next, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 { offset += 1 }
    }

    private mutating func take(_ text: String) -> Bool {
        guard next == text.utf8.first, bytes[offset...].starts(with: text.utf8) else { return false }
        offset += text.utf8.count
        return true
    }

    private mutating func takeAfterBlanks(_ text: String) -> Bool {
        skipBlanks()
        return take(text)
    }
}
