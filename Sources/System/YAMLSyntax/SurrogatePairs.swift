/// Escapes for characters beyond the first 65,536, which JSON can write as two halves, `\ud83d\ude00`, but YAML cannot.
package enum SurrogatePairs {
    /// The text with the escapes of YAML, such as `\U0001f600`, instead of such pairs; nil if there are none.
    static func joined(in text: [UInt8]) -> [UInt8]? {
        var joined: [UInt8] = []
        joined.reserveCapacity(text.count)
        var rest = text[...]
        while let byte = rest.first {
            if let scalar = pair(at: rest) {
                let digits = String(scalar.value, radix: 16)
                joined += (#"\U"# + String(repeating: "0", count: 8 - digits.count) + digits).utf8
                rest = rest.dropFirst(2 * length)
            } else {
                // An escaped backslash does not start an escape.
                let count = byte == UInt8(ascii: "\\") ? 2 : 1
                joined += rest.prefix(count)
                rest = rest.dropFirst(count)
            }
        }
        return joined.count == text.count ? nil : joined
    }

    /// The length of `\u` with four hexadecimal digits.
    package static let length = 6

    private static func pair(at text: ArraySlice<UInt8>) -> Unicode.Scalar? {
        guard let high = unit(at: text), let low = unit(at: text.dropFirst(length)),
            UTF16.isLeadSurrogate(high), UTF16.isTrailSurrogate(low)
        else { return nil }
        return UTF16.decode(UTF16.EncodedScalar([high, low]))
    }

    /// The number in the escape at the start of a text; nil if there is none.
    package static func unit(at text: ArraySlice<UInt8>) -> UInt16? {
        guard text.starts(with: [UInt8(ascii: "\\"), UInt8(ascii: "u")]) else { return nil }
        let digits = text.dropFirst(2).prefix(4)
        guard digits.count == 4, digits.allSatisfy({ Character(Unicode.Scalar($0)).isHexDigit }) else { return nil }
        return UInt16(String(decoding: digits, as: UTF8.self), radix: 16)
    }
}

extension Node {
    /// Whether a text in which a backslash starts no escape has something that ``SurrogatePairs`` may have written.
    var hasLiteralWideEscape: Bool {
        if let scalar { return scalar.style != .doubleQuoted && scalar.text.contains(#"\U00"#) }
        return (items ?? entries?.map(\.value) ?? []).contains(where: \.hasLiteralWideEscape)
    }
}
