/// Typographic quotes and special spaces from word processors and web pages. YAML treats them as letters, which is easy
/// to miss.
enum Typography {
    /// A plain value in typographic quotes, or with a special space at one end.
    static func problem(withValue text: String, at range: SourceRange) -> SyntaxProblem? {
        let ends = (text.unicodeScalars.first, text.unicodeScalars.last)
        if let blank = ends.0, blank.isStrangeBlank { return .blankInValue(blank, at: SourceRange(at: range.start)) }
        if let blank = ends.1, blank.isStrangeBlank {
            let last = SourcePosition(line: range.end.line, column: range.end.column - 1)
            return .blankInValue(blank, at: SourceRange(last, range.end))
        }
        let position = range.start.line == range.end.line ? range : SourceRange(at: range.start)
        return inner(of: text).map { .quotesAround($0, text, at: position) }
    }

    /// A plain key with such characters, and the intended one.
    static func problem(withKey text: String, at range: SourceRange) -> (problem: SyntaxProblem, meant: String)? {
        let ends = [text.unicodeScalars.first, text.unicodeScalars.last].compactMap(\.self)
        if let blank = ends.first(where: \.isStrangeBlank) {
            let meant = String(String.UnicodeScalarView(text.unicodeScalars.filter { !$0.isStrangeBlank }))
            return (.strangeBlank(blank, at: range), meant)
        }
        return inner(of: text).map { (.quotesAroundKey($0, at: range), $0) }
    }

    /// The text between quotes at both ends, if there are none inside; nil otherwise.
    private static func inner(of text: String) -> String? {
        let characters = Array(text.unicodeScalars)
        guard characters.count > 2, let first = characters.first, let last = characters.last else { return nil }
        let inside = characters.dropFirst().dropLast()
        let isDouble = doubles.contains(first) && doubles.contains(last) && !inside.contains(where: doubles.contains)
        // The closing one is also used as an apostrophe.
        let isSingle = singles.contains(first) && closing.contains(last) && !inside.contains(where: singles.contains)
        return isDouble || isSingle ? String(String.UnicodeScalarView(inside)) : nil
    }

    private static let doubles: Set<Unicode.Scalar> = ["“", "”", "„", "‟"]
    private static let singles: Set<Unicode.Scalar> = ["‘", "‚", "‛"]
    private static let closing: Set<Unicode.Scalar> = ["‘", "’"]
}

extension Unicode.Scalar {
    /// A character that looks like a space or is invisible, but is a letter in YAML.
    var isStrangeBlank: Bool { properties.isWhitespace && !isASCII || self == "\u{200B}" || self == "\u{2060}" }

    fileprivate var code: String {
        let number = String(value, radix: 16, uppercase: true)
        return "U+" + String(repeating: "0", count: max(0, 4 - number.count)) + number
    }
}

// MARK: - Messages

extension SyntaxProblem {
    static func strangeBlank(_ blank: Unicode.Scalar, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: range, "the character \(blank.code) looks like a space, but YAML treats it as a letter",
            help: "replace it with a space")
    }

    fileprivate static func blankInValue(_ blank: Unicode.Scalar, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .typography, at: range, "the character \(blank.code) looks like a space, but is part of this value",
            help: "remove it; if it is intended, put the value in quotes")
    }

    fileprivate static func quotesAround(_ inner: String, _ text: String, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .typography, at: range, "these quotes are part of the value: YAML accepts only \" and '",
            help: "write \(quoted(inner)); if they are intended, write \(quoted(text))", replacement: quoted(inner))
    }

    fileprivate static func quotesAroundKey(_ inner: String, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: range, "these quotes are part of the key: YAML accepts only \" and '",
            help: "write \(inner)", replacement: inner)
    }

    private static func quoted(_ text: String) -> String {
        text.contains("\"") || text.contains("\\") ? "'\(text.replacing("'", with: "''"))'" : "\"\(text)\""
    }
}
