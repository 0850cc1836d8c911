import PlaybookLanguage

/// A key for display and JSON: text if it is printable UTF-8, otherwise `hex:` and hexadecimal digits.
package struct KeyText: Sendable, Hashable, Codable, CustomStringConvertible {
    package let bytes: [UInt8]

    package init(_ bytes: [UInt8]) { self.bytes = bytes }

    package var description: String {
        // Nearly all keys are plain ASCII, for which checking each byte is enough.
        if bytes.allSatisfy({ (0x20..<0x7F).contains($0) }), !bytes.starts(with: Self.hexMark) {
            return String(decoding: bytes, as: UTF8.self)
        }
        guard let text = String(validating: bytes, as: UTF8.self), !text.hasPrefix("hex:"),
            text.unicodeScalars.allSatisfy(Self.isPrintable)
        else { return "hex:" + Hexadecimal.encode(bytes) }
        return text
    }

    package init(from decoder: any Decoder) throws {
        let text = try decoder.singleValueContainer().decode(String.self)
        guard text.hasPrefix("hex:") else {
            bytes = Array(text.utf8)
            return
        }
        let digits = text.dropFirst(4).utf8.map { UInt8($0) }
        guard digits.allSatisfy({ Character(UnicodeScalar($0)).isHexDigit }) else {
            // A part of the key was a secret and is redacted.
            bytes = digits
            return
        }
        let pairs = digits.dropLast(digits.count % 2)
        bytes = Hexadecimal.decode(String(decoding: pairs, as: UTF8.self)) ?? []
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }

    /// The end of the range that etcd uses for all keys with this prefix: the last byte below 255 is increased.
    package var prefixEnd: KeyText {
        guard let index = bytes.lastIndex(where: { $0 < 0xFF }) else { return KeyText([0]) }
        return KeyText(Array(bytes[..<index]) + [bytes[index] + 1])
    }

    /// The end of a range whose start is changed by `change`.
    ///
    /// The end of a prefix contains the prefix except for its last byte, so a secret in it would not be recognized.
    func changed(asEndOf start: KeyText, _ change: (String) -> String) -> KeyText {
        let text = change(start.description)
        return self == start.prefixEnd && text != start.description ? KeyText(Array(text.utf8)).prefixEnd : self
    }

    private static let hexMark = Array("hex:".utf8)

    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .surrogate, .unassigned, .privateUse, .lineSeparator, .paragraphSeparator: false
        default: true
        }
    }
}
