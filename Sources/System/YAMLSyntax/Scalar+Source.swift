extension Scalar {
    /// The position in the file of a part of the text, in code points.
    ///
    /// It is exact for scalars on one line without escapes. For block, folded and escaped scalars, the source and the
    /// text are compared step by step, which skips line folds and escapes.
    package func range(of offsets: Range<Int>) -> SourceRange {
        guard let raw else {
            var first = start
            first.column += (isPlain ? 0 : 1) + offsets.lowerBound
            return SourceRange(at: first, length: offsets.count)
        }
        var walk = RawWalk(raw: raw, scalar: self)
        let first = walk.position(ofOffset: offsets.lowerBound)
        guard !offsets.isEmpty else { return SourceRange(first, first) }
        var last = walk.position(ofOffset: offsets.upperBound - 1)
        last.column += 1
        return SourceRange(first, last)
    }
}

/// Walks through a scalar's text and its source in parallel. Offsets must be requested in ascending order.
private struct RawWalk {
    let raw: [Unicode.Scalar]
    let text: [Unicode.Scalar]
    let style: Scalar.Style
    var rawIndex = 0
    var textIndex = 0
    var position: SourcePosition

    init(raw: String, scalar: Scalar) {
        self.raw = Array(raw.unicodeScalars)
        text = Array(scalar.text.unicodeScalars)
        style = scalar.style
        position = scalar.start
        skipOpening()
    }

    mutating func position(ofOffset offset: Int) -> SourcePosition {
        while textIndex < min(offset, text.count) { step() }
        skipToMatch()
        return position
    }

    /// Skips the opening quote, or the header line of a block scalar.
    private mutating func skipOpening() {
        switch style {
        case .plain: return
        case .singleQuoted, .doubleQuoted: advance()
        case .literal, .folded:
            while rawIndex < raw.count, raw[rawIndex] != "\n" { advance() }
            advance()
        }
    }

    /// Skips one code point of the text and its source.
    private mutating func step() {
        skipToMatch()
        guard rawIndex < raw.count else {
            textIndex += 1
            return
        }
        if style == .singleQuoted, raw[rawIndex] == "'" {
            advance()
            advance()
        } else if style == .doubleQuoted, raw[rawIndex] == "\\" {
            skipEscape()
        } else {
            advance()
        }
        textIndex += 1
    }

    /// Skips indentation and folded line breaks that are not in the text.
    private mutating func skipToMatch() {
        guard textIndex < text.count else { return }
        skipJoins()
        let wanted = text[textIndex]
        while rawIndex < raw.count, raw[rawIndex] != wanted, Self.isBlank(raw[rawIndex]) {
            if Self.isBlank(wanted), raw[rawIndex] == "\n" { return }
            advance()
        }
    }

    /// Skips escaped line breaks with the indentation after them, which join two lines without a space.
    private mutating func skipJoins() {
        while style == .doubleQuoted, rawIndex < raw.count, raw[rawIndex] == "\\" {
            let behind = raw[(rawIndex + 1)...].drop { $0 == "\r" }
            guard behind.first == "\n" else { return }
            while rawIndex <= behind.startIndex { advance() }
            while rawIndex < raw.count, raw[rawIndex] == " " || raw[rawIndex] == "\t" { advance() }
        }
    }

    private mutating func skipEscape() {
        let digits: [Unicode.Scalar: Int] = ["x": 2, "u": 4, "U": 8]
        let kind = rawIndex + 1 < raw.count ? raw[rawIndex + 1] : "\\"
        for _ in 0..<(2 + (digits[kind] ?? 0)) { advance() }
    }

    private mutating func advance() {
        guard rawIndex < raw.count else { return }
        if raw[rawIndex] == "\n" {
            position.line += 1
            position.column = 1
        } else {
            position.column += 1
        }
        rawIndex += 1
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || scalar == "\n" || scalar == "\r" || scalar == "\t"
    }
}

/// Provides the source of scalars whose text differs from how they are written.
///
/// Events are in the order of the text, so a single pass is enough for any file.
struct RawText {
    private let text: String
    private var cursor: String.Index
    private var passed = 0

    init(_ text: String) {
        self.text = text
        cursor = text.startIndex
    }

    /// The start of a scalar after its tag and anchor, and its source if it differs from its text.
    mutating func slice(
        of event: YAMLEvent, text scalar: String, style: Scalar.Style, hasProperties: Bool
    ) -> (start: SourcePosition, raw: String?) {
        let quotes = style == .plain ? 0 : 2
        let isOneLine = event.range.start.line == event.range.end.line
        if !hasProperties, isOneLine, style != .literal, style != .folded,
            event.indices.count == scalar.unicodeScalars.count + quotes
        {
            return (event.range.start, nil)
        }
        move(to: event.indices.lowerBound)
        let start = cursor
        move(to: event.indices.upperBound)
        let raw = text.unicodeScalars[start..<cursor]
        guard hasProperties else { return (event.range.start, String(raw)) }
        return Self.withoutProperties(raw, from: event.range.start)
    }

    /// The text between the cursor and `index`; moves the cursor there.
    mutating func gap(to index: Int) -> Substring.UnicodeScalarView {
        let start = cursor
        move(to: index)
        return text.unicodeScalars[start..<cursor]
    }

    mutating func move(to index: Int) {
        guard index >= passed else { return }
        let target = text.unicodeScalars.index(cursor, offsetBy: index - passed, limitedBy: text.endIndex)
        cursor = target ?? text.endIndex
        passed = index
    }

    /// Skips `!tag`, `&anchor` and the whitespace after them.
    private static func withoutProperties(
        _ raw: Substring.UnicodeScalarView, from start: SourcePosition
    ) -> (start: SourcePosition, raw: String?) {
        var position = start
        var index = raw.startIndex
        var isProperty = true
        while index < raw.endIndex, isProperty {
            isProperty = raw[index] == "!" || raw[index] == "&"
            while isProperty, index < raw.endIndex, !isBlank(raw[index]) { advance(&index, &position, in: raw) }
            while index < raw.endIndex, isBlank(raw[index]) { advance(&index, &position, in: raw) }
        }
        return (position, String(raw[index...]))
    }

    private static func advance(
        _ index: inout String.Index, _ position: inout SourcePosition, in raw: Substring.UnicodeScalarView
    ) {
        position =
            raw[index] == "\n"
            ? SourcePosition(line: position.line + 1, column: 1)
            : SourcePosition(line: position.line, column: position.column + 1)
        index = raw.index(after: index)
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || scalar == "\t" || scalar == "\n" || scalar == "\r"
    }
}
