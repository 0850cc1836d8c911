/// A problem of a text as YAML, independent of its meaning.
package struct SyntaxProblem: Sendable, Hashable {
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        case encoding, forbiddenCharacter, syntax, tab, severalDocuments, empty, tag, mergeKey, keyNotText, alias
        case limit, fileTooLarge, duplicateKey, unusedAnchor, directive, typography
    }

    package struct Note: Sendable, Hashable {
        package var message: String
        package var range: SourceRange
    }

    package var kind: Kind
    package var range: SourceRange
    package var message: String
    package var help: String?
    /// The replacement for the text at `range`.
    package var replacement: String?
    package var notes: [Note]

    package init(
        _ kind: Kind, at range: SourceRange, _ message: String, help: String? = nil, replacement: String? = nil,
        notes: [Note] = []
    ) {
        self.kind = kind
        self.range = range
        self.message = message
        self.help = help
        self.replacement = replacement
        self.notes = notes
    }
}

// Messages about a file.

extension SyntaxProblem {
    static func limitExceeded(_ limit: String, at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(.limit, at: SourceRange(line: position.line, column: position.column), limit)
    }

    static func fileTooLarge(_ limit: Int) -> SyntaxProblem {
        SyntaxProblem(.fileTooLarge, at: .fileStart, "a file can have at most \(limit) bytes")
    }

    static var nothingThere: SyntaxProblem {
        SyntaxProblem(.empty, at: .fileStart, "the file contains only comments")
    }

    static func unexpected(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(.syntax, at: range, "this is not YAML")
    }

    static func secondDocument(at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .severalDocuments, at: SourceRange(line: position.line, column: position.column, length: 3),
            "a second document starts here", help: "put it into its own file")
    }

    static func directive(at position: SourcePosition) -> SyntaxProblem {
        SyntaxProblem(
            .directive, at: SourceRange(line: position.line, column: position.column),
            "YAML directives are not allowed",
            help: "remove the lines that start with %")
    }

    static func tag(_ tag: String, text: String?, at range: SourceRange) -> SyntaxProblem {
        let isNegation = tag.hasPrefix("!") && tag.dropFirst().first?.isLetter == true && text != nil
        let negated = isNegation ? "not \(tag.dropFirst())" + (text.map { $0.isEmpty ? "" : " " + $0 } ?? "") : nil
        let help = negated.map { "remove it; if a condition is meant, write \"\($0)\"" }
        return SyntaxProblem(
            .tag, at: range, "\"\(shown(tag))\" is a YAML tag, which is not allowed in playbooks",
            help: help ?? "remove it: the key determines the type of its value", replacement: negated)
    }

    /// YAML's own tags are written as `!!str`, but reported with a long name.
    private static func shown(_ tag: String) -> String {
        let prefix = "tag:yaml.org,2002:"
        return tag.hasPrefix(prefix) ? "!!" + tag.dropFirst(prefix.count) : tag
    }

    static func mergeKey(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .mergeKey, at: range, "YAML merge keys are not allowed",
            help: "write the keys out; use defaults for settings that steps share")
    }

    static func duplicateKey(_ key: String, at range: SourceRange, first: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .duplicateKey, at: range, "\"\(key)\" appears twice in this mapping", help: "keep one of the two",
            notes: [Note(message: "first used here", range: first)])
    }

    static func keyNotText(at range: SourceRange) -> SyntaxProblem {
        let isOneLine = range.start.line == range.end.line
        let position = isOneLine ? range : SourceRange(line: range.start.line, column: range.start.column)
        return SyntaxProblem(.keyNotText, at: position, "a key must be a string", help: "write the key as plain text")
    }

    static func badAlias(_ name: String, isOpen: Bool, at range: SourceRange) -> SyntaxProblem {
        isOpen
            ? SyntaxProblem(.alias, at: range, "\"*\(name)\" is inside the value that it refers to")
            : SyntaxProblem(.alias, at: range, "\"*\(name)\" refers to an anchor that is not defined before it")
    }

    static func anchorTwice(_ name: String, at range: SourceRange, first: SourceRange) -> SyntaxProblem {
        SyntaxProblem(
            .alias, at: SourceRange(line: range.start.line, column: range.start.column, length: name.count + 1),
            "the anchor \"&\(name)\" is defined twice", help: "rename one of them",
            notes: [Note(message: "first defined here", range: first)])
    }

    static func unusedAnchor(_ name: String, at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(.unusedAnchor, at: range, "nothing refers to the anchor \"&\(name)\"", help: "remove it")
    }

    static func tab(at range: SourceRange) -> SyntaxProblem {
        SyntaxProblem(.tab, at: range, "a tab is used for indentation", help: "indent with spaces")
    }
}
