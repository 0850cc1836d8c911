/// Finds problems that YAML forbids but libyaml accepts: content without indentation, comments without a space before
/// them, a lone dash as a value. Other readers would reject the file, or read it differently.
struct LayoutCheck {
    private let source: SourceText

    init(_ source: SourceText) { self.source = source }

    /// - Parameters:
    ///   - column: the column of the innermost block collection; 0 outside of any.
    ///   - raw: the scalar's source, if it differs from its text.
    func problem(with scalar: Scalar, _ range: SourceRange, raw: String?, inBlockAt column: Int) -> SyntaxProblem? {
        switch scalar.style {
        case .plain: scalar.text == "-" ? .loneDash(at: range) : nil
        case .singleQuoted, .doubleQuoted: raw.flatMap { _ in continuation(range, column) }
        case .literal, .folded: raw.flatMap { header(of: $0, range) } ?? blockStart(range, column)
        }
    }

    /// A node in brackets that starts a new line.
    func flowProblem(with range: SourceRange, openedOn line: Int, inBlockAt column: Int) -> SyntaxProblem? {
        guard range.start.line > line, let text = source.line(range.start.line) else { return nil }
        let leading = text.unicodeScalars.prefix { $0 == " " || $0 == "\t" }
        guard leading.count + 1 == range.start.column else { return nil }
        return indentation(of: text, line: range.start.line, column)
    }

    /// The text between two scalars: brackets, dashes, whitespace and comments.
    func comments(in gap: Substring.UnicodeScalarView, from start: SourcePosition) -> SyntaxProblem? {
        var position = start
        // A block scalar ends after its last line, so the next text starts a new line.
        var before: Unicode.Scalar = start.column == 1 ? "\n" : "x"
        var isComment = false
        var isProperty = false
        for character in gap {
            let isBlank = character == " " || character == "\t" || character == "\n" || character == "\r"
            if character == "\n" { isComment = false }
            if isBlank { isProperty = false }
            if !isComment, !isProperty, character == "#" {
                guard before == " " || before == "\t" || before == "\n" else { return .tightComment(at: position) }
                isComment = true
            }
            if !isComment, character == "&" || character == "!" || character == "%" { isProperty = true }
            before = character
            position =
                character == "\n"
                ? SourcePosition(line: position.line + 1, column: 1)
                : SourcePosition(line: position.line, column: position.column + 1)
        }
        return nil
    }

    // MARK: Lines

    private func continuation(_ range: SourceRange, _ column: Int) -> SyntaxProblem? {
        guard range.end.line > range.start.line else { return nil }
        for line in (range.start.line + 1)...range.end.line {
            guard let text = source.line(line), text.contains(where: { $0 != " " && $0 != "\t" }) else { continue }
            if let problem = indentation(of: text, line: line, column) { return problem }
        }
        return nil
    }

    private func indentation(of text: Substring, line: Int, _ column: Int) -> SyntaxProblem? {
        let spaces = text.unicodeScalars.prefix { $0 == " " }.count
        guard spaces < column else { return nil }
        let position = SourceRange(line: line, column: spaces + 1)
        return text.unicodeScalars.dropFirst(spaces).first == "\t" ? .tab(at: position) : .notIndented(at: position)
    }

    // MARK: Block scalars

    private func header(of raw: String, _ range: SourceRange) -> SyntaxProblem? {
        let header = raw.unicodeScalars.prefix { $0 != "\n" }
        guard let sign = header.firstIndex(of: "#"), sign > header.startIndex else { return nil }
        let before = header[header.index(before: sign)]
        guard before != " ", before != "\t" else { return nil }
        let offset = header.distance(from: header.startIndex, to: sign)
        return .tightComment(at: SourcePosition(line: range.start.line, column: range.start.column + offset))
    }

    /// Empty lines at the start must not be indented more than the first line with text.
    private func blockStart(_ range: SourceRange, _ column: Int) -> SyntaxProblem? {
        guard let first = source.line(range.start.line),
            !first.unicodeScalars.dropFirst(range.start.column).prefix(2).contains(where: { ("1"..."9").contains($0) })
        else { return nil }
        var deepest: (line: Int, spaces: Int) = (0, 0)
        var line = range.start.line + 1
        while let text = source.line(line) {
            let spaces = text.unicodeScalars.prefix { $0 == " " }.count
            guard spaces == text.unicodeScalars.count else {
                return spaces >= column && spaces > 0 && deepest.spaces > spaces
                    ? .notIndented(at: SourceRange(line: line, column: spaces + 1)) : nil
            }
            if spaces > deepest.spaces { deepest = (line, spaces) }
            line += 1
        }
        return nil
    }
}

extension SyntaxProblem {
    fileprivate static func loneDash(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: range, "a dash alone is not a value", help: "write \"-\" in quotes", replacement: "\"-\"")
    }

    fileprivate static func tightComment(at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: SourceRange(line: position.line, column: position.column),
            "a comment needs a space before the #",
            help: "write \" #\"")
    }

    fileprivate static func notIndented(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: range, "this line continues a value, but is not indented",
            help: "indent it further than its key")
    }
}
