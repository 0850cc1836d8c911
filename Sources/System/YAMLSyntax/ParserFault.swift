/// libyaml's error for a text that it cannot read.
///
/// libyaml reports the position at which it gave up, which is often after the mistake, and uses terms of its grammar.
/// This type finds the actual mistake.
struct ParserFault {
    var problem: String
    var position: SourcePosition
    var context: String?
    /// The start of the element that was being read; nil if libyaml does not report it.
    var start: SourcePosition?
    /// The position of the last bracket that is still open.
    var bracket: SourcePosition?

    /// Converts the error to a finding.
    func problem(in source: SourceText) -> SyntaxProblem {
        markdownFence(in: source) ?? tab(in: source) ?? strangeBlank(in: source)
            ?? explained(FaultLine(source, position), in: source)
            ?? .syntax(problem, context: context, at: SourceRange(at: position))
    }

    /// A line before or after a code block in Markdown, which was copied with the code.
    private func markdownFence(in source: SourceText) -> SyntaxProblem? {
        let line = FaultLine(source, position)
        // Tildes are valid text in YAML, so the error is reported for the line below them.
        let first = line.above(in: source).flatMap { $0.above(in: source) == nil ? $0 : nil }
        let lines = [line, start.map { FaultLine(source, $0) }, first].compactMap(\.self)
        return lines.first(where: \.isMarkdownFence).map { .markdownFence($0.stretch(from: $0.indentation.count)) }
    }

    private func tab(in source: SourceText) -> SyntaxProblem? {
        let line = FaultLine(source, position)
        if let tab = line.indentation.firstIndex(of: "\t") {
            return .tab(at: SourceRange(line: position.line, column: tab + 1))
        }
        return line.character == "\t" ? .strayTab(at: SourceRange(at: position)) : nil
    }

    /// A whitespace character that YAML treats as a letter, as web pages and word processors use it.
    private func strangeBlank(in source: SourceText) -> SyntaxProblem? {
        let line = FaultLine(source, position)
        for line in [line, line.above(in: source)] {
            guard let line, let index = line.strangeBlank else { continue }
            return .strangeBlank(line.text[index], at: SourceRange(line: line.number, column: index + 1))
        }
        return nil
    }

    private func explained(_ line: FaultLine, in source: SourceText) -> SyntaxProblem? {
        let start = start ?? position
        switch problem {
        case "could not find expected ':'": return .missingColon(FaultLine(source, start))
        case "mapping values are not allowed in this context": return strayColon(line, in: source)
        case "did not find expected key":
            return line.startsHere ? tooDeep(line, in: source) ?? .notAKey(line, of: start) : .behindValue(line)
        case "did not find expected '-' indicator":
            return line.startsHere ? .notAnItem(line, of: start) : .behindValue(line)
        case "found unexpected end of stream", "found unexpected document indicator":
            return context?.contains("quoted") == true ? .openQuote(FaultLine(source, start)) : nil
        case "did not find expected ',' or ']'", "did not find expected ',' or '}'":
            return line.expressionAtBrace.map { .unquotedExpression($0) }
                ?? .openBracket(FaultLine(source, start), position)
        case "did not find expected node content":
            let isBehindOpen = line.isLast(in: source) || line.startsItem
            return isBehindOpen ? openBracket(in: source) ?? .missingValue(at: position) : .missingValue(at: position)
        case "block sequence entries are not allowed in this context": return .listOnKeyLine(at: position)
        case "found unknown escape character": return .unknownEscape(line)
        case "did not find expected alphabetic or numeric character": return .bareSign(FaultLine(source, start))
        case "found character that cannot start any token": return line.character.map { .badStart($0, at: position) }
        case "did not find expected comment or line break": return .behindIndicator(line)
        case "did not find expected <document start>": return .behindDocument(line)
        default: return nil
        }
    }

    private func openBracket(in source: SourceText) -> SyntaxProblem? {
        bracket.map { .openBracket(FaultLine(source, $0), position) }
    }

    private func strayColon(_ line: FaultLine, in source: SourceText) -> SyntaxProblem? {
        if let value = line.valueBefore { return .colonInValue(value, line) }
        return tooDeep(line, in: source) ?? .keyNotHere(line)
    }

    private func tooDeep(_ line: FaultLine, in source: SourceText) -> SyntaxProblem? {
        guard let above = line.above(in: source), above.text.contains(":"), line.text.contains(":"),
            line.key.column > above.key.column
        else { return nil }
        return .tooDeep(line.key, below: above.key)
    }
}

/// The line at which reading ended, with the position in it.
struct FaultLine {
    let number: Int
    /// The line's characters.
    let text: [Unicode.Scalar]
    /// The position, counted from 0; never after the end of the line.
    let index: Int

    init(_ source: SourceText, _ position: SourcePosition) {
        number = position.line
        text = source.line(position.line).map { Array($0.unicodeScalars) } ?? []
        index = min(max(position.column - 1, 0), text.count)
    }

    var character: Unicode.Scalar? { index < text.count ? text[index] : nil }
    var indentation: ArraySlice<Unicode.Scalar> { text.prefix { $0 == " " || $0 == "\t" } }
    /// Whether the line starts with three backquotes or tildes.
    var isMarkdownFence: Bool {
        let text = text[indentation.endIndex...]
        return text.starts(with: "```".unicodeScalars) || text.starts(with: "~~~".unicodeScalars)
    }
    /// Whether there is only whitespace before the position.
    var startsHere: Bool { index <= indentation.count }

    /// Whether there is nothing after the position in the whole text.
    func isLast(in source: SourceText) -> Bool { character == nil && source.line(number + 1) == nil }

    /// Whether a list item starts at this position of the line.
    var startsItem: Bool { startsHere && character == "-" && nextIsBlank(index) }

    /// A non-ASCII whitespace character that hides an indentation, a dash or a colon from YAML.
    var strangeBlank: Int? {
        guard let index = text.firstIndex(where: \.isStrangeBlank) else { return nil }
        let before = text[..<index].drop { $0 == " " || $0 == "-" }
        let isBehindKey = before.last == ":" && !before.dropLast().contains { ":#\"'".unicodeScalars.contains($0) }
        return before.isEmpty || isBehindKey ? index : nil
    }

    /// The text from the position to the end of the line, without trailing whitespace and comments.
    var rest: (text: String, range: SourceRange) { stretch(from: index) }

    /// The start of a comment after the position.
    var commentBehind: Int? { comment(behind: index) }

    private func comment(behind start: Int) -> Int? {
        text.indices.dropFirst(start + 1).first { text[$0] == "#" && text[$0 - 1] == " " }
    }

    func stretch(from start: Int) -> (text: String, range: SourceRange) {
        var end = comment(behind: start) ?? text.count
        while end > start, text[end - 1] == " " { end -= 1 }
        let length = max(end - start, 1)
        return (
            Self.string(text[min(start, text.count)..<max(start, end)]),
            SourceRange(line: number, column: start + 1, length: length)
        )
    }

    /// The line's first word after whitespace and dashes, and its column counted from 1.
    var key: (name: String, column: Int, range: SourceRange) {
        var start = 0
        while start < text.count, text[start] == " " || text[start] == "-" && nextIsBlank(start) { start += 1 }
        let word = text[start...].prefix { $0 != ":" && $0 != " " }
        let range = SourceRange(line: number, column: start + 1, length: max(word.count, 1))
        return (Self.string(word), start + 1, range)
    }

    /// The text after the first ": " of the line, if the position is after that.
    var valueBefore: Int? {
        let colon = text.indices.prefix(max(index, 0)).first { text[$0] == ":" && nextIsBlank($0) }
        guard let colon else { return nil }
        return text.indices.dropFirst(colon + 1).first { text[$0] != " " }
    }

    /// The whole value, if it starts with a quoted part that ends before the position.
    var valueBehindQuotes: String? {
        guard index > 0, text[index - 1] == " " else { return nil }
        var start = valueBefore ?? indentation.count
        while start < index, text[start] == " " || text[start] == "-" && nextIsBlank(start) { start += 1 }
        guard start < index, text[start] == "'" || text[start] == "\"" else { return nil }
        return stretch(from: start).text
    }

    /// The nearest line above with more than whitespace and comments.
    func above(in source: SourceText) -> FaultLine? {
        for line in stride(from: number - 1, through: max(1, number - 50), by: -1) {
            let above = FaultLine(source, SourcePosition(line: line, column: 1))
            let first = above.text.dropFirst(above.indentation.count).first
            guard let first, first != "#" else { continue }
            return above
        }
        return nil
    }

    /// The value around `${{ … }}` at the position, whose brace YAML treats as its own.
    var expressionAtBrace: (text: String, range: SourceRange)? {
        guard index > 0, text[index - 1] == "$", var end = expressionEnd(from: index) else { return nil }
        var start = index - 1
        while start > 0, !"{[,".unicodeScalars.contains(text[start - 1]),
            !(text[start - 1] == " " && start > 1 && text[start - 2] == ":")
        { start -= 1 }
        while text[start] == " " { start += 1 }
        while end < text.count, !"}],".unicodeScalars.contains(text[end]) {
            end = text[end] == "$" ? expressionEnd(from: end + 1) ?? end + 1 : end + 1
        }
        while text[end - 1] == " " { end -= 1 }
        return (Self.string(text[start..<end]), SourceRange(line: number, column: start + 1, length: end - start))
    }

    /// The position after the `}}` that closes the `{{` at `start`; nil if there is none.
    private func expressionEnd(from start: Int) -> Int? {
        guard text[start...].starts(with: "{{".unicodeScalars) else { return nil }
        return text.indices[start...].first { text[$0...].starts(with: "}}".unicodeScalars) }.map { $0 + 2 }
    }

    private func nextIsBlank(_ index: Int) -> Bool { index + 1 == text.count || text[index + 1] == " " }

    static func string(_ characters: ArraySlice<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(characters))
    }
}

// Messages for the author of text that is not valid YAML.

extension SyntaxProblem {
    static func syntax(_ problem: String, context: String?, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(.syntax, at: range, "not YAML: \(problem)" + (context.map { " (\($0))" } ?? ""))
    }

    static func markdownFence(_ fence: (text: String, range: SourceRange)) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: fence.range, "\"\(fence.text)\" marks code in Markdown and is not YAML",
            help: "remove this line and the one that ends the code")
    }

    static func strayTab(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(.tab, at: range, "a tab is used where YAML requires spaces", help: "use spaces")
    }

    static func missingColon(_ line: FaultLine) -> SyntaxProblem {
        let (text, range) = line.rest
        let words = text.split(separator: " ", maxSplits: 1)
        guard let first = words.first, first.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }) else {
            return SyntaxProblem(
                .syntax, at: range, "expected a key followed by a colon",
                help: "write a colon and a space after a key; indent lines that belong to the value above")
        }
        let fixed = words.count == 1 ? "\(first):" : "\(first): \(words[1])"
        return SyntaxProblem(
            .syntax, at: range, "\"\(first)\" has no colon after it, so it is not a key",
            help: "write \"\(fixed)\", or indent the line further if it belongs to the value above it",
            replacement: fixed)
    }

    static func colonInValue(_ value: Int, _ line: FaultLine) -> SyntaxProblem {
        let (text, range) = line.stretch(from: value)
        let isQuoted = text.hasPrefix("\"") || text.hasPrefix("'")
        guard !isQuoted, !text.contains("\""), !text.contains("\\") else {
            return SyntaxProblem(
                .syntax, at: range, "this value contains \": \"", help: "put the whole value in quotes")
        }
        return SyntaxProblem(
            .syntax, at: range, "this value contains \": \"", help: "put it in quotes: \"\(text)\"",
            replacement: "\"\(text)\"")
    }

    static func tooDeep(
        _ key: (name: String, column: Int, range: SourceRange),
        below above: (name: String, column: Int, range: SourceRange)
    ) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: key.range, "\"\(key.name)\" is indented further than \"\(above.name)\" above it",
            help: "start it in column \(above.column), like \"\(above.name)\"")
    }

    static func keyNotHere(_ line: FaultLine) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: SourceRange(line: line.number, column: line.index + 1), "a key is not allowed here",
            help: "check the indentation, and that the key above has a colon")
    }

    static func notAKey(_ line: FaultLine, of start: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: line.rest.range, "this line does not match the mapping that starts in line \(start.line)",
            help: "its keys start in column \(start.column), and their values are indented further")
    }

    static func notAnItem(_ line: FaultLine, of start: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: line.rest.range, "this line does not match the list that starts in line \(start.line)",
            help: "its items start with \"-\" in column \(start.column), and the keys of an item in the column of its "
                + "first key")
    }

    static func behindValue(_ line: FaultLine) -> SyntaxProblem {
        let quoted = line.valueBehindQuotes.flatMap { value in
            ["\"", "'"].first { !value.contains($0) && !value.contains("\\") }.map { $0 + value + $0 }
        }
        return SyntaxProblem(
            .syntax, at: line.rest.range, "unexpected text after the end of a value",
            help: quoted.map { "put the whole value into one pair of quotes: \($0)" }
                ?? "put the whole value into one pair of quotes, or start a new line")
    }

    static func behindDocument(_ line: FaultLine) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: line.rest.range, "unexpected text",
            help: "check the indentation, and look for a quote or bracket that is closed too early")
    }

    static func openQuote(_ line: FaultLine) -> SyntaxProblem {
        let quote = line.character.map { "\($0)" } ?? "\""
        return SyntaxProblem(
            .syntax, at: SourceRange(line: line.number, column: line.index + 1), "this quote is not closed",
            help: "write \(quote) after the value")
    }

    static func openBracket(_ line: FaultLine, _ end: SourcePosition) -> SyntaxProblem {
        let bracket = line.character.map { "\($0)" } ?? "["
        let closing = bracket == "{" ? "}" : "]"
        let comment = line.commentBehind.map { FaultLine.string(line.text[$0...]).contains(closing) } ?? false
        return SyntaxProblem(
            .syntax, at: SourceRange(line: line.number, column: line.index + 1),
            "this \"\(bracket)\" is not closed, or a comma is missing after it",
            help: comment
                ? "\" #\" starts a comment: put a value that contains it in quotes"
                : "write \"\(closing)\" after the last value, and commas between values",
            notes: [Note(message: "a comma or \"\(closing)\" is missing before this", range: SourceRange(at: end))])
    }

    static func unquotedExpression(_ expression: (text: String, range: SourceRange)) -> SyntaxProblem {
        let isPlain = !expression.text.contains("\"") && !expression.text.contains("\\")
        let quoted = isPlain ? "\"\(expression.text)\"" : "'\(expression.text.replacing("'", with: "''"))'"
        return SyntaxProblem(
            .syntax, at: expression.range, "an expression inside braces or brackets needs quotes",
            help: "write \(quoted)", replacement: quoted)
    }

    static func missingValue(at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: SourceRange(at: position), "a value is missing before this",
            help: "remove the comma, or write \"\" for an empty string")
    }

    static func listOnKeyLine(at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: SourceRange(at: position), "a list cannot start here",
            help: "start each item on its own line, or write the list in brackets: [a, b]")
    }

    static func unknownEscape(_ line: FaultLine) -> SyntaxProblem {
        let escape = FaultLine.string(line.text[line.index...].prefix(2))
        return SyntaxProblem(
            .syntax, at: SourceRange(line: line.number, column: line.index + 1, length: max(escape.count, 1)),
            "\"\(escape)\" is not a valid escape in YAML",
            help: "write \\\\ for a backslash, or use single quotes, in which \\ is a plain character")
    }

    static func bareSign(_ line: FaultLine) -> SyntaxProblem {
        let sign = line.character.map { "\($0)" } ?? "*"
        let what = sign == "&" ? "an anchor" : "an alias"
        return SyntaxProblem(
            .syntax, at: SourceRange(line: line.number, column: line.index + 1),
            "a value that starts with \"\(sign)\" is \(what), and this one has no name",
            help: "put it in quotes if the sign is meant: \"\(sign)\"")
    }

    static func badStart(_ character: Unicode.Scalar, at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: SourceRange(at: position), "a value cannot start with \"\(character)\"",
            help: "put it in quotes")
    }

    static func behindIndicator(_ line: FaultLine) -> SyntaxProblem {
        SyntaxProblem(
            .syntax, at: line.rest.range, "text is not allowed after this on the same line",
            help: "start it on the next line, indented")
    }

    /// `{{ name }}`, a template of other tools, which YAML reads as nested mappings.
    static func foreignExpression(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .keyNotText, at: range, "braces without a $ are a YAML mapping, not an expression",
            help: "write \"${{ name }}\", in quotes")
    }
}
