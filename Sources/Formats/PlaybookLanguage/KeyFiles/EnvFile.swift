import YAMLSyntax

/// Reads a `.env` file: lines of `NAME=value`, perhaps with `export` before them.
///
/// The form has no standard. Nothing is expanded, and what only some programs expand or cut off is refused.
struct EnvFile {
    private var text: SettingsText

    static func pairs(in bytes: [UInt8]) throws(UnreadableKeys) -> KeyPairs {
        var file = EnvFile(text: try SettingsText(PlainText.utf8(bytes)))
        try file.text.expectUTF8()
        while !file.text.rest.isEmpty { try file.readLine() }
        return try file.text.pairs()
    }

    /// Whether a line starts with `NAME=`.
    static func isAssignment(_ line: ArraySlice<UInt8>) -> Bool { assignment(in: line) != nil }

    /// The name in a line, and the text after its `=`.
    private static func assignment(in line: ArraySlice<UInt8>) -> (name: [UInt8], value: ArraySlice<UInt8>)? {
        guard let sign = line.firstIndex(of: UInt8(ascii: "=")) else { return nil }
        var words = line[..<sign].split(whereSeparator: \.isBlank)
        if words.count == 2, words[0].elementsEqual("export".utf8) { words.removeFirst() }
        guard words.count == 1, words[0].allSatisfy({ isWordPart($0) || $0.isOne(of: "./-") || $0 >= 0x80 }) else {
            return nil
        }
        return (Array(words[0]), line[(sign + 1)...])
    }

    private static func isWordPart(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte) || byte == 0x5F
    }

    private mutating func readLine() throws(UnreadableKeys) {
        let line = text.restOfLine
        let number = text.line
        guard let first = line.first(where: { !$0.isBlank }), first != UInt8(ascii: "#") else {
            text.takeLine()
            return
        }
        guard let (name, written) = Self.assignment(in: line) else {
            throw problem(line.contains(UInt8(ascii: "=")) ? .wrongName : .noSign)
        }
        let start = written.drop(while: \.isBlank)
        let value: [UInt8]
        if let quote = start.first, quote.isOne(of: "'\"") {
            text.skip(line.count - start.count + 1)
            value = try quoted(by: quote)
            let after = text.restOfLine
            let comment = after.drop(while: \.isBlank)
            guard comment.isEmpty || comment.first == UInt8(ascii: "#") && comment.count < after.count else {
                throw problem(.afterQuote(opened: number))
            }
        } else {
            value = try unquoted(written)
        }
        text.takeLine()
        try text.add(key: name, value: value, line: number)
    }

    private func unquoted(_ written: ArraySlice<UInt8>) throws(UnreadableKeys) -> [UInt8] {
        for (byte, next) in zip(written, written.dropFirst() + [0x0A]) {
            if byte.isBlank, next == UInt8(ascii: "#") { throw problem(.comment) }
            try expectNoExpansion(byte, before: next)
        }
        guard written.last != UInt8(ascii: "\\") else { throw problem(.continuation) }
        return Array(written.drop(while: \.isBlank).withoutLastBlanks)
    }

    /// Takes a value up to its closing quote. Single quotes keep every character.
    private mutating func quoted(by quote: UInt8) throws(UnreadableKeys) -> [UInt8] {
        let start = text.line
        var value: [UInt8] = []
        while var byte = text.next() {
            if byte == quote { return value }
            if quote == UInt8(ascii: "\""), let next = text.rest.first {
                try expectNoExpansion(byte, before: next)
                if byte == UInt8(ascii: "\\") {
                    guard let escaped = Self.escaped[Unicode.Scalar(next)] else { throw problem(.escape) }
                    text.skip(1)
                    byte = escaped
                }
            }
            value.append(byte)
        }
        throw UnreadableKeys(line: start, Problem.openQuote.reason)
    }

    private func expectNoExpansion(_ byte: UInt8, before next: UInt8) throws(UnreadableKeys) {
        if byte == UInt8(ascii: "`") { throw problem(.command) }
        if byte == UInt8(ascii: "$"), Self.isWordPart(next) || next.isOne(of: "{([$@*#?!-") { throw problem(.variable) }
    }

    private func problem(_ problem: Problem) -> UnreadableKeys { UnreadableKeys(line: text.line, problem.reason) }

    private static let escaped: [Unicode.Scalar: UInt8] = ["n": 0x0A, "r": 0x0D, "t": 0x09, "\"": 0x22, "\\": 0x5C]
}

/// No message shows a value, because these files often hold passwords.
private enum Problem {
    case noSign, wrongName, comment, variable, command, continuation, escape, openQuote
    case afterQuote(opened: Int)

    var reason: String {
        switch self {
        case .noSign:
            "there is no \"=\"; write NAME=value, or NAME= for an empty value, and put a value of several lines in quotes"
        case .wrongName:
            "expected a name before \"=\"; use only letters, digits and the characters _ . - / in it"
        case .comment:
            "only some programs take \" #\" for a comment; put the value in quotes, or the comment on its own line"
        case .variable:
            "only some programs replace \"$\" and what follows it with a variable; write the value itself, or put the "
                + "text in single quotes to keep it"
        case .command:
            "programs read \"`\" in different ways; put the value in single quotes"
        case .continuation:
            "only some programs continue a line after a backslash; put the value in single quotes"
        case .escape:
            #"programs read this backslash in different ways; write \\ for a backslash, or use single quotes"#
        case .openQuote:
            "a closing quote is missing; add it at the end of the value"
        case .afterQuote(let line):
            "there is text after the end of the quote that starts in line \(line); put the whole value in one pair of "
                + #"quotes, and write \" for a quote inside double quotes"#
        }
    }
}
