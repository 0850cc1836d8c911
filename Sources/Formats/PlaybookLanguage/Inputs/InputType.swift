import YAMLSyntax

/// The type of an input.
package enum InputType: Sendable, Hashable {
    case single(Kind)
    case list(Kind)
    /// A list of records with these fields.
    case records([InputDeclaration])

    package enum Kind: String, Sendable, CaseIterable {
        case string, integer, number, boolean, duration, size, percent, path, url
    }

    package var valueType: ValueType {
        switch self {
        case .single(let kind): return kind.valueType
        case .list(let kind): return .list(kind.valueType)
        case .records(let fields):
            let types = Dictionary(fields.map { ($0.name, $0.fieldType) }) { first, _ in first }
            return .list(.record(RecordType(types)))
        }
    }

    /// Reads a value from the command line or the environment. A list is `[a, b]`, or `a,b`.
    package func parse(_ text: String) throws(ScalarProblem) -> Value {
        if case .single(let kind) = self { return try kind.parse(text) }
        guard !text.isEmpty else { return .list([]) }
        guard case .list(let kind) = self else { return try parseRecords(text) }
        var values: [Value] = []
        for item in try Self.items(of: text) { values.append(try kind.parse(item)) }
        return .list(values)
    }

    private func parseRecords(_ text: String) throws(ScalarProblem) -> Value {
        let document = Self.document(text)
        guard document.problems.isEmpty, let root = document.root, root.items != nil else {
            throw ScalarProblem(
                .wrongType, "this is not a list of records",
                help: "write [{name: a}, {name: b}], or put the list in a file for --inputs")
        }
        let reader = ArgumentReader(scope: Scope(), pass: .check)
        if let value = InputValueReader(reader: reader).read(root, as: self) { return value }
        let finding = reader.findings.first
        throw ScalarProblem(.wrongType, finding?.message ?? "the list is not valid", help: finding?.help)
    }

    private static func document(_ text: String) -> YAMLDocument {
        var options = YAMLOptions.strict
        options.seesTypography = false
        return YAMLDocument.parse(text, name: "", options: options)
    }

    private static func items(of text: String) throws(ScalarProblem) -> [String] {
        guard text.hasPrefix("[") else {
            return text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        let document = document(text)
        let scalars = document.root?.items?.map { $0.scalar?.text } ?? [nil]
        let items = scalars.compactMap { $0 }
        guard document.problems.isEmpty, items.count == scalars.count else {
            throw ScalarProblem(.wrongType, "\"\(text)\" is not a list", help: "write [a, b] or a,b")
        }
        return items
    }
}

extension InputType: CustomStringConvertible {
    package var description: String {
        switch self {
        case .single(let kind): kind.rawValue
        case .list(let kind): "list of \(kind.rawValue)"
        case .records: "list of records"
        }
    }
}

extension InputType.Kind {
    package var valueType: ValueType {
        switch self {
        case .string, .path, .url: .string
        case .integer: .integer
        case .number: .number
        case .boolean: .bool
        case .duration: .duration
        case .size: .size
        case .percent: .percent
        }
    }

    /// Reads a value that has no expression.
    func read(_ node: Node, by reader: ArgumentReader) -> Value? {
        switch self {
        case .string: Literal<String>.read(node, by: reader)?.printed
        case .path: Literal<PathText>.read(node, by: reader)?.printed
        case .url: Literal<URLText>.read(node, by: reader)?.printed
        case .integer: Literal<Int64>.read(node, by: reader)?.printed
        case .number: Literal<Double>.read(node, by: reader)?.printed
        case .boolean: Literal<Bool>.read(node, by: reader)?.printed
        case .duration: Literal<PlaybookDuration>.read(node, by: reader)?.printed
        case .size: Literal<ByteSize>.read(node, by: reader)?.printed
        case .percent: Literal<Percent>.read(node, by: reader)?.printed
        }
    }

    func parse(_ text: String) throws(ScalarProblem) -> Value {
        let scalar = Scalar(text, style: .plain, start: .start)
        return switch self {
        case .string: .string(text)
        case .path: try PathText.parse(Scalar(text, style: .doubleQuoted, start: .start)).value
        case .url: try URLText.parse(scalar).value
        case .integer: try Int64.parse(scalar).value
        case .number: try Double.parse(scalar).value
        case .boolean: try Bool.parse(scalar).value
        case .duration: try PlaybookDuration.parse(scalar).value
        case .size: try ByteSize.parse(scalar).value
        case .percent: try Percent.parse(scalar).value
        }
    }
}

/// Any text without shell syntax, but not empty: a name that a playbook appends to an empty folder would be in the root
/// of the file system.
private struct PathText: TextArgument {
    let text: String

    static var expected: String { "a path such as /var/backups" }
    static var placeholder: PathText { PathText(unchecked: "") }

    static func parse(_ scalar: Scalar) throws(ScalarProblem) -> PathText {
        guard let path = PathText(text: try String.parse(scalar)) else {
            throw ScalarProblem(.invalidText, "\"\(scalar.text)\" is not \(expected)")
        }
        if let problem = ShellSyntax.problem(in: path.text, at: .input) ?? .address(path.text, mayBeObject: true) {
            throw problem
        }
        return path
    }

    private init(unchecked text: String) { self.text = text }

    init?(text: String) {
        guard !text.isEmpty else { return nil }
        self.text = text
    }
}

/// Text that starts like a URL and has no whitespace.
private struct URLText: TextArgument {
    let text: String

    static var expected: String { "a URL such as https://example.org/" }
    static var placeholder: URLText { URLText(unchecked: "") }

    private init(unchecked text: String) { self.text = text }

    /// The message does not quote the text, which may contain a token.
    static func parse(_ scalar: Scalar) throws(ScalarProblem) -> URLText {
        guard let url = URLText(text: try String.parse(scalar)) else {
            throw ScalarProblem(.invalidText, "this is not \(expected)")
        }
        return url
    }

    init?(text: String) {
        let text = WebhookURL.trimmed(text)
        guard let scheme = text.firstRange(of: "://")?.lowerBound, scheme != text.startIndex,
            text[..<scheme].allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "+") }),
            !text.hasSuffix("://"), !text.contains(where: \.isWhitespace)
        else { return nil }
        self.text = text
    }
}
