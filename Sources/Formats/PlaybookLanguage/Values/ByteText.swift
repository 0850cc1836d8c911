import FoundationEssentials
package import YAMLSyntax

/// The bytes of a key or a value: text, `{base64: …}`, `{hex: …}` or `{file: PATH}`. Files are read when arguments are
/// bound, not when they are checked.
package struct ByteText: Sendable, Hashable {
    package var bytes: [UInt8]

    package init(_ bytes: [UInt8]) { self.bytes = bytes }
    package init(_ text: String) { bytes = Array(text.utf8) }

    /// The text, if the bytes are valid UTF-8.
    package var text: String? { String(validating: bytes, as: UTF8.self) }
}

extension ByteText: PlaybookValue {
    package static var valueType: ValueType { .bytes }
    package static var shape: ArgumentShape { .bytes }
    package static var placeholder: ByteText { ByteText([]) }
    package static var absent: ByteText? { nil }
    package var value: Value { .bytes(bytes) }
    package var printed: Value { text.map(Value.string) ?? .bytes(bytes) }

    package init?(_ value: Value) {
        switch value {
        case .bytes(let bytes): self.init(bytes)
        case .string(let text): self.init(text)
        default: return nil
        }
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> ByteText? {
        read(node, by: reader, otherForms: [])
    }

    /// - Parameter otherForms: the forms that the caller reads itself, for the finding about an unknown one.
    static func read(_ node: Node, by reader: ArgumentReader, otherForms: [String]) -> ByteText? {
        guard let entries = node.entries else { return readText(node, by: reader) }
        guard entries.count == 1, let entry = entries.first, let form = Form(rawValue: entry.key) else {
            reader.report(
                Diagnostic(
                    .invalidText, at: (entries.first?.keyRange ?? node.range).firstLine,
                    "expected text, or a mapping with one key",
                    help: "to store JSON, put the whole value in single quotes, as in '{\"a\": 1}'",
                    choices: .init("forms", Form.allCases.map(\.rawValue) + otherForms))
            )
            return nil
        }
        if form == .file { reader.checkPath(entry.value) }
        guard let text = String.read(entry.value, by: reader) else { return nil }
        return form.bytes(of: text, at: entry.value.range, by: reader).map { ByteText($0) }
    }

    static func readText(_ node: Node, escaping: JSONEscaping = .never, by reader: ArgumentReader) -> ByteText? {
        guard let scalar = reader.scalar(node, wanted: "text") else { return nil }
        guard Template.isTemplate(scalar) else { return String.read(node, by: reader).map { ByteText($0) } }
        return reader.evaluate(scalar, at: node.range, as: .bytes, escaping: escaping).flatMap {
            reader.converted($0, to: ByteText.self, at: node.range)
        }
    }

    private enum Form: String, CaseIterable {
        case base64, hex, file

        func bytes(of text: String, at range: SourceRange, by reader: ArgumentReader) -> [UInt8]? {
            switch self {
            case .base64: decoded(Base64.decode(text), at: range, by: reader)
            case .hex: decoded(Hexadecimal.decode(text), at: range, by: reader)
            case .file: fileContent(text, at: range, by: reader)
            }
        }

        private func decoded(_ bytes: [UInt8]?, at range: SourceRange, by reader: ArgumentReader) -> [UInt8]? {
            if bytes == nil {
                reader.report(Diagnostic(.invalidText, at: range.firstLine, "this is not \(rawValue)"))
            }
            return bytes
        }

        private func fileContent(_ path: String, at range: SourceRange, by reader: ArgumentReader) -> [UInt8]? {
            guard reader.pass == .bind, let read = reader.scope.readFile else {
                reader.reportUnknown(["the content of \(path)"])
                return nil
            }
            guard let path = reader.expandingHome(path, at: range) else { return nil }
            do { return try read(path) } catch {
                reader.report(
                    Diagnostic(.unreadableContent, at: range.firstLine, "cannot read \"\(path)\": \(error.reason)"))
                return nil
            }
        }
    }
}

/// Base 64 according to RFC 4648, with the standard alphabet.
package enum Base64 {
    /// Whitespace is ignored, and padding is optional. Nil if there are other invalid characters.
    package static func decode(_ text: String) -> [UInt8]? {
        let symbols = text.utf8.filter { $0 != 0x0A && $0 != 0x0D && $0 != 0x20 }
        let padding = symbols.reversed().prefix { $0 == UInt8(ascii: "=") }.count
        let body = symbols.dropLast(padding)
        guard body.count % 4 != 1, padding == 0 || (padding <= 2 && symbols.count % 4 == 0) else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(body.count * 3 / 4)
        var bits: UInt32 = 0
        var width = 0
        for symbol in body {
            guard let digit = digit(symbol) else { return nil }
            bits = (bits << 6 | digit) & 0xFFFF
            width += 6
            if width >= 8 {
                width -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(width)))
            }
        }
        return bytes
    }

    package static func encode(_ bytes: some Sequence<UInt8>) -> String { Data(bytes).base64EncodedString() }

    private static func digit(_ symbol: UInt8) -> UInt32? {
        switch symbol {
        case 0x41...0x5A: UInt32(symbol) - 0x41
        case 0x61...0x7A: UInt32(symbol) - 0x61 + 26
        case 0x30...0x39: UInt32(symbol) - 0x30 + 52
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }
}

/// Two hexadecimal digits per byte.
package enum Hexadecimal {
    package static func decode(_ text: String) -> [UInt8]? {
        let digits = text.utf8.map(digit)
        guard digits.count % 2 == 0 else { return nil }
        var bytes: [UInt8] = []
        for index in stride(from: 0, to: digits.count, by: 2) {
            guard let high = digits[index], let low = digits[index + 1] else { return nil }
            bytes.append(high << 4 | low)
        }
        return bytes
    }

    package static func encode(_ bytes: some Sequence<UInt8>) -> String {
        let alphabet = Array("0123456789abcdef".utf8)
        return String(decoding: bytes.flatMap { [alphabet[Int($0 >> 4)], alphabet[Int($0 & 15)]] }, as: UTF8.self)
    }

    private static func digit(_ symbol: UInt8) -> UInt8? {
        switch symbol {
        case 0x30...0x39: symbol - 0x30
        case 0x41...0x46: symbol - 0x41 + 10
        case 0x61...0x66: symbol - 0x61 + 10
        default: nil
        }
    }
}
