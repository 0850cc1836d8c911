/// A parsed YAML text: the tree, as far as it could be built, and all problems.
package struct YAMLDocument: Sendable {
    package var source: SourceText
    /// Nil if the text has no document, or could not be read completely.
    package var root: Node?
    package var problems: [SyntaxProblem]
    /// The aliases with their positions.
    package var aliases: [Alias] = []

    /// `*name`.
    package struct Alias: Sendable, Hashable {
        package var name: String
        package var range: SourceRange
        /// The position of the node that it refers to.
        package var target: SourceRange
    }

    /// Reads one document in UTF-8, UTF-16 or UTF-32. Never fails: errors are in `problems`.
    package static func parse(
        _ bytes: [UInt8], name: String, options: YAMLOptions = .strict
    ) -> YAMLDocument {
        let (source, problem) = decode(bytes, name: name, limit: options.limits.bytes)
        if let problem { return YAMLDocument(source: source, root: nil, problems: [problem]) }
        let document = compose(source, options)
        guard !document.problems.isEmpty, let joined = SurrogatePairs.joined(in: Array(source.text.utf8)) else {
            return document
        }
        var again = compose(SourceText(name: name, text: String(decoding: joined, as: UTF8.self)), options)
        again.source = source
        return again.root?.hasLiteralWideEscape == true ? document : again
    }

    /// The text of a file without its byte-order mark, and the first reason why it cannot be a part of a playbook.
    package static func decode(
        _ bytes: [UInt8], name: String, limit: Int = YAMLLimits().bytes
    ) -> (source: SourceText, problem: SyntaxProblem?) {
        guard bytes.count <= limit else { return (SourceText(name: name, text: ""), .fileTooLarge(limit)) }
        let wide = WideText(bytes)
        let text = wide?.utf8 ?? bytes
        let problem = wide?.problem ?? TextCheck.firstProblem(in: text, isConverted: wide != nil)
        let body = problem == nil && text.starts(with: TextCheck.byteOrderMark) ? text.dropFirst(3) : text[...]
        return (SourceText(name: name, text: String(decoding: body, as: UTF8.self)), problem)
    }

    private static func compose(_ source: SourceText, _ options: YAMLOptions) -> YAMLDocument {
        var composer = Composer(source, options: options)
        let root = composer.compose(Array(source.text.utf8))
        return YAMLDocument(source: source, root: root, problems: composer.problems, aliases: composer.aliases)
    }

    /// Reads one document from text.
    package static func parse(_ text: String, name: String, options: YAMLOptions = .strict) -> YAMLDocument {
        parse(Array(text.utf8), name: name, options: options)
    }
}

/// How strict the parser is, and its limits.
package struct YAMLOptions: Sendable, Hashable {
    package enum DuplicateKeys: Sendable, Hashable {
        case refused
        /// The last value counts, as in lenient readers of configuration files.
        case lastCounts
    }

    package var duplicateKeys = DuplicateKeys.refused
    /// Whether tags, directives and `<<` are findings. If not, tags and directives are ignored, and `<<` is a normal
    /// key.
    package var refusesExtras = true
    /// Whether typographic quotes around plain text, and special spaces, are findings.
    package var seesTypography = true
    package var limits = YAMLLimits()

    package init() {}

    package static let strict = YAMLOptions()

    package static let lenient: YAMLOptions = {
        var options = YAMLOptions()
        options.duplicateKeys = .lastCounts
        options.refusesExtras = false
        options.seesTypography = false
        return options
    }()
}

/// Limits that keep the cost of a malicious file low.
package struct YAMLLimits: Sendable, Hashable {
    /// The size of a file in bytes.
    package var bytes = 1 << 20
    /// The nesting depth of collections.
    package var depth = 64
    /// The number of keys, values and collections, with each alias counted like the nodes that it represents.
    package var nodes = 50_000
    /// The number of aliases of collections.
    package var aliases = 100
    /// The total bytes of text that aliases represent.
    package var aliasedBytes = 4 << 20
    /// The number of problems after which reading stops.
    package var problems = 1000
    /// The size of a scalar in bytes.
    package var scalarBytes = 256 << 10

    package init() {}
}
