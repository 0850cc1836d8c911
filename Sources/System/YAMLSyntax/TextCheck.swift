/// Finds characters that playbooks must not contain, even if YAML allows them: invalid UTF-8, control characters, and
/// line breaks on which editors and YAML disagree.
enum TextCheck {
    static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// - Parameter isConverted: whether the file has another encoding, so that byte positions differ.
    static func firstProblem(in bytes: [UInt8], isConverted: Bool = false) -> SyntaxProblem? {
        var cursor = Cursor(bytes: bytes, isConverted: isConverted)
        if bytes.starts(with: byteOrderMark) { cursor.offset = 3 }
        while cursor.offset < bytes.count {
            if let problem = cursor.step() { return problem }
        }
        return nil
    }

    private struct Cursor {
        let bytes: [UInt8]
        let isConverted: Bool
        var offset = 0
        var position = SourcePosition.start

        init(bytes: [UInt8], isConverted: Bool) {
            self.bytes = bytes
            self.isConverted = isConverted
        }

        /// Skips one code point, or reports a problem with it.
        mutating func step() -> SyntaxProblem? {
            let byte = bytes[offset]
            switch byte {
            case 0x20...0x7E, 0x09:
                offset += 1
                position.column += 1
            case 0x0A:
                offset += 1
                position = SourcePosition(line: position.line + 1, column: 1)
            case 0x0D where offset + 1 < bytes.count && bytes[offset + 1] == 0x0A:
                offset += 1
            case 0x80...: return stepWide()
            default: return forbidden(UInt32(byte))
            }
            return nil
        }

        private mutating func stepWide() -> SyntaxProblem? {
            guard let (point, length) = decode() else {
                return SyntaxProblem(
                    .encoding, at: here, "invalid UTF-8 at byte \(offset)",
                    help: "save the file as UTF-8; write other bytes as {base64: …} or {hex: …}")
            }
            switch point {
            case 0x80...0x9F, 0x2028, 0x2029, 0xFEFF, 0xFFFE, 0xFFFF: return forbidden(point)
            default: break
            }
            offset += length
            position.column += 1
            return nil
        }

        /// The code point at `offset` and its length; nil if it is invalid.
        private func decode() -> (point: UInt32, length: Int)? {
            let lead = bytes[offset]
            let (length, least): (Int, UInt32) =
                switch lead {
                case 0xC2...0xDF: (2, 0x80)
                case 0xE0...0xEF: (3, 0x800)
                case 0xF0...0xF4: (4, 0x10000)
                default: (0, 0)
                }
            guard length > 0, offset + length <= bytes.count else { return nil }
            var point = UInt32(lead) & (0x7F >> UInt32(length))
            for byte in bytes[(offset + 1)..<(offset + length)] {
                guard byte & 0xC0 == 0x80 else { return nil }
                point = point << 6 | UInt32(byte & 0x3F)
            }
            let isValid = point >= least && point <= 0x10FFFF && !(0xD800...0xDFFF).contains(point)
            return isValid ? (point, length) : nil
        }

        private func forbidden(_ point: UInt32) -> SyntaxProblem {
            let position = isConverted ? "in the text" : "at byte \(offset)"
            return SyntaxProblem(
                .forbiddenCharacter, at: here, "\(Self.name(of: point)) \(position)", help: Self.help(for: point))
        }

        private var here: SourceRange { SourceRange(line: position.line, column: position.column) }

        private static func name(of point: UInt32) -> String {
            switch point {
            case 0: "a NUL character"
            case 0x0D: "a carriage return without a line feed"
            case 0xFEFF: "a byte-order mark in the middle of the text"
            case 0x85, 0x2028, 0x2029: "the line separator \(code(point)), which editors and YAML count differently,"
            default: "the control character \(code(point))"
            }
        }

        private static func help(for point: UInt32) -> String {
            switch point {
            case 0x0D: "end lines with LF, or with CR LF"
            case 0xFEFF: "remove it"
            default: "in a value, write it as \"\(escape(point))\" in double quotes"
            }
        }

        private static func code(_ point: UInt32) -> String { "U+" + padded(point, to: 4).uppercased() }
        private static func escape(_ point: UInt32) -> String {
            point < 0x100 ? "\\x" + padded(point, to: 2) : "\\u" + padded(point, to: 4)
        }

        private static func padded(_ point: UInt32, to width: Int) -> String {
            let digits = String(point, radix: 16)
            return String(repeating: "0", count: max(0, width - digits.count)) + digits
        }
    }
}
