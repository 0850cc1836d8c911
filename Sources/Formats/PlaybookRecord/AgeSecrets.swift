import Glibc

/// Finds secret keys of age by their form. A key in the wrong place was never registered as a secret.
///
/// A key may be in lower case, truncated, or wrapped over several lines. Its prefix, such as `AGE-SECRET-KEY-1`, is no
/// secret, and tells the reader what was removed.
package enum AgeSecrets {
    /// Whether `text` has such a key.
    package static func occur(in text: String) -> Bool { !ranges(in: text).isEmpty }

    /// The positions of the secret parts in the UTF-8 of `text`, in order; a wrapped key has one for each line.
    package static func ranges(in text: String) -> [Range<Int>] {
        var text = text
        return text.withUTF8 { ranges(in: UnsafeRawBufferPointer($0)) }
    }

    static func ranges(in text: UnsafeRawBufferPointer) -> [Range<Int>] {
        guard let start = text.baseAddress else { return [] }
        var found: [Range<Int>] = []
        var from: Int = "AGE".utf8.count
        while from < text.count, let next = memchr(start + from, Int32(UInt8(ascii: "-")), text.count - from) {
            let hyphen = UnsafeRawPointer(next) - start
            var reader = KeyReader(text: text, position: hyphen - "AGE".utf8.count)
            found += reader.key()
            // The next key can follow without a space.
            from = hyphen + 1
        }
        return found.merged
    }
}

/// Reads one key.
private struct KeyReader {
    let text: UnsafeRawBufferPointer
    var position: Int

    /// The number of digits of a key; those of plugins can have more.
    private static let length = 58
    /// With fewer digits, it is a name such as `age-secret-key-1.txt`.
    private static let fewest = 12
    private static let digits = Set("qpzry9x8gf2tvdw0s3jn54khce6mua7l".utf8)

    /// The secret parts of the key that begins here; none if no key does.
    mutating func key() -> [Range<Int>] {
        guard text[position].lowered == UInt8(ascii: "a"), take("age-") else { return [] }
        if take("secret-key-") {
            _ = take("pq-")
        } else {
            guard take("plugin-"), takeNameOfPlugin() else { return [] }
        }
        guard take("1") else { return [] }
        let parts = secretParts()
        return parts.joined().count(where: { Self.digits.contains(text[$0].lowered) }) < Self.fewest ? [] : parts
    }

    /// The first word may have a typing error. Later ones must look like a key, or they are the text after it.
    private mutating func secretParts() -> [Range<Int>] {
        var parts = [word()]
        while parts.joined().count < Self.length {
            let next = word()
            let letters = (parts + [next]).joined().map { text[$0] }.filter(\.isLetter)
            guard !next.isEmpty, text[next].allSatisfy({ Self.digits.contains($0.lowered) }),
                letters.allSatisfy({ $0 == $0.lowered }) || letters.allSatisfy({ $0 != $0.lowered })
            else { break }
            parts.append(next)
        }
        return parts
    }

    private mutating func takeNameOfPlugin() -> Bool {
        // Few names have more parts than fido2-hmac, even if they are wrapped.
        for _ in 0..<8 {
            guard !word().isEmpty else { return false }
            guard take("-") else { continue }
            var ahead = self
            if ahead.take("1") { return true }
        }
        return false
    }

    /// Moves behind `expected`, if that follows in any case.
    private mutating func take(_ expected: String) -> Bool {
        var ahead = self
        for byte in expected.utf8 {
            ahead.skipBreak()
            guard ahead.position < text.count, text[ahead.position].lowered == byte else { return false }
            ahead.position += 1
        }
        self = ahead
        return true
    }

    private mutating func word() -> Range<Int> {
        skipBreak()
        let start = position
        while position < text.count, text[position].isLetter || text[position].isDigit { position += 1 }
        return start..<position
    }

    /// Skips what wrapping leaves: white space, a backslash before it, and `\n` in quoted text.
    private mutating func skipBreak() {
        while position < text.count, " \t\r\n\\".utf8.contains(text[position]) {
            let isEscape = text[position] == UInt8(ascii: "\\") && position + 1 < text.count
            position += isEscape && "nrt".utf8.contains(text[position + 1]) ? 2 : 1
        }
    }
}

extension UInt8 {
    fileprivate var lowered: UInt8 { self >= 0x41 && self <= 0x5A ? self | 0x20 : self }
    fileprivate var isLetter: Bool { lowered >= 0x61 && lowered <= 0x7A }
    fileprivate var isDigit: Bool { self >= 0x30 && self <= 0x39 }
}
