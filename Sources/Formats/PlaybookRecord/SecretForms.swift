import PlaybookLanguage

/// The forms in which a secret can appear in text: unchanged, quoted or encoded.
package enum SecretForms {
    /// Shorter secrets are ignored; in bytes.
    package static let shortest = 4

    /// All forms, each of at least ``shortest`` bytes and each valid UTF-8.
    package static func all(of secret: [UInt8]) -> Set<[UInt8]> {
        var forms: Set<[UInt8]> = []
        func add(_ text: String) {
            let bytes = Array(text.utf8)
            if bytes.count >= shortest { forms.insert(bytes) }
        }
        for text in texts(of: secret) { add(text) }
        for text in encodings(of: secret) { add(text) }
        return forms.union(pieces(of: secret))
    }

    /// Overlapping pieces of a long secret, so that at most a few characters remain of a truncated one.
    ///
    /// A piece with few different characters might match ordinary text, so it is not used.
    private static func pieces(of secret: [UInt8]) -> [[UInt8]] {
        guard secret.count >= longSecret, String(validating: secret, as: UTF8.self) != nil else { return [] }
        return stride(from: 0, through: secret.count - pieceLength, by: pieceLength / 2).compactMap { start in
            // Pieces start and end at character boundaries.
            let piece = secret[start..<start + pieceLength].drop { $0 & 0xC0 == 0x80 }
            let whole = Array(piece.prefix(piece.count - brokenEnd(of: piece)))
            return Set(whole).count >= fewestDifferent ? whole : nil
        }
    }

    /// How many bytes at the end belong to an incomplete character.
    private static func brokenEnd(of piece: ArraySlice<UInt8>) -> Int {
        (0...3).first { String(validating: piece.dropLast($0), as: UTF8.self) != nil } ?? piece.count
    }

    private static let longSecret = 64
    private static let pieceLength = 16
    private static let fewestDifferent = 6

    /// The secret as text, its lines, and both without surrounding whitespace, because messages may quote them so.
    private static func texts(of secret: [UInt8]) -> [String] {
        guard let text = String(validating: secret, as: UTF8.self) else {
            // How programs display bytes that are not valid text.
            return [String(decoding: secret, as: UTF8.self)]
        }
        let lines = text.unicodeScalars.split { $0 == "\n" || $0 == "\r" }.map { String(Substring($0)) }
        let plain = [text] + lines
        return plain + plain.map(trimmed)
    }

    private static func encodings(of secret: [UInt8]) -> [String] {
        let percents = [percent(secret, upper: true), percent(secret, upper: false)]
        let base64s = base64(secret) + base64(secret).map(urlSafe)
        var forms = percents + percents.map { $0.replacing("%20", with: "+") } + base64s
        forms += [Hexadecimal.encode(secret), Hexadecimal.encode(secret).uppercased(), goQuoted(secret)]
        guard let text = String(validating: secret, as: UTF8.self) else { return forms }
        forms += [json(text, asciiOnly: false), json(text, asciiOnly: true)]
        forms += forms.suffix(2).map { $0.replacingBytes(of: "/", with: "\\/") }
        return forms + [markup(text), swiftEscaped(text)]
    }

    private static func trimmed(_ text: String) -> String {
        var view = Substring(text).unicodeScalars
        while let first = view.first, first.properties.isWhitespace { view.removeFirst() }
        while let last = view.last, last.properties.isWhitespace { view.removeLast() }
        return String(Substring(view))
    }

    // MARK: Base 64

    /// The base 64 of the secret alone, and the fixed part of its base 64 inside a longer text, for each of the three
    /// possible offsets. The characters at the ends are omitted, because they also depend on the surrounding text.
    private static func base64(_ bytes: [UInt8]) -> [String] {
        [Base64.encode(bytes)]
            + (0..<3).map { offset in
                let whole = Base64.encode([UInt8](repeating: 0, count: offset) + bytes)
                let first = (8 * offset + 5) / 6
                let end = 8 * (offset + bytes.count) / 6
                return String(whole.dropFirst(first).prefix(end - first))
            }
    }

    private static func urlSafe(_ text: String) -> String {
        text.replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }

    // MARK: Escapes

    private static func percent(_ bytes: [UInt8], upper: Bool) -> String {
        bytes.map { byte in
            let isPlain =
                (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
                || [0x2D, 0x2E, 0x5F, 0x7E].contains(byte)
            let digits = Hexadecimal.encode([byte])
            return isPlain ? String(UnicodeScalar(byte)) : "%" + (upper ? digits.uppercased() : digits)
        }.joined()
    }

    /// As inside a JSON string.
    ///
    /// - Parameter asciiOnly: whether all other characters, and those with a meaning in markup, are written as `\u`.
    private static func json(_ text: String, asciiOnly: Bool) -> String {
        text.unicodeScalars.map { scalar in
            switch scalar {
            case "\"": "\\\""
            case "\\": "\\\\"
            case "\n": "\\n"
            case "\r": "\\r"
            case "\t": "\\t"
            case "<" where asciiOnly, ">" where asciiOnly, "&" where asciiOnly: unicode(UInt16(scalar.value))
            case let control where control.value < 0x20: unicode(UInt16(control.value))
            case let other where asciiOnly && other.value > 0x7E:
                UTF16.encode(other).map { $0.map(unicode).joined() } ?? ""
            default: String(scalar)
            }
        }.joined()
    }

    private static func unicode(_ unit: UInt16) -> String {
        "\\u" + Hexadecimal.encode([UInt8(unit >> 8), UInt8(unit & 0xFF)])
    }

    /// As Go's `%q` quotes bytes that may not be text.
    private static func goQuoted(_ bytes: [UInt8]) -> String {
        bytes.map { byte in
            switch byte {
            case UInt8(ascii: "\""): "\\\""
            case UInt8(ascii: "\\"): "\\\\"
            case UInt8(ascii: "\n"): "\\n"
            case UInt8(ascii: "\r"): "\\r"
            case UInt8(ascii: "\t"): "\\t"
            case 0x20...0x7E: String(UnicodeScalar(byte))
            default: "\\x" + Hexadecimal.encode([byte])
            }
        }.joined()
    }

    private static func markup(_ text: String) -> String {
        text.unicodeScalars.map { scalar in
            switch scalar {
            case "&": "&amp;"
            case "<": "&lt;"
            case ">": "&gt;"
            case "\"": "&quot;"
            case "'": "&#39;"
            default: String(scalar)
            }
        }.joined()
    }

    private static func swiftEscaped(_ text: String) -> String {
        text.unicodeScalars.map { $0.escaped(asASCII: false) }.joined()
    }
}
