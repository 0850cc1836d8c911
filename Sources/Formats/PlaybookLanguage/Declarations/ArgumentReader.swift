package import YAMLSyntax

/// Reads one set of arguments and collects all findings. It is used only within one call and one task.
package final class ArgumentReader {
    package enum Pass: Sendable {
        /// Types and ranges, but no values.
        case check
        /// Values.
        case bind
    }

    package private(set) var scope: Scope
    package let pass: Pass
    package private(set) var findings: [Diagnostic] = []
    /// Names whose values are not known yet, in the order of their use.
    package private(set) var unknown: [String] = []
    /// All names in expressions, and all referenced secrets.
    package private(set) var mentions: Set<Mention> = []
    /// Counts the reasons why a value is incomplete: errors, and expressions without a value.
    private(set) var mark = 0
    /// How many entries of lists `for-each` has made so far.
    var repeatedEntries = 0
    /// What expressions may still produce; nil while a value without such limits is read.
    var sizeBudget: SizeBudget?
    let computedSize: ComputedSize

    package init(scope: Scope, pass: Pass) {
        self.scope = scope
        self.pass = pass
        computedSize = scope.computedSize ?? ComputedSize()
    }

    package func report(_ finding: Diagnostic) {
        if finding.isError { mark += 1 }
        guard !isFull else { return }
        findings.append(finding)
        if isFull { findings.append(.noFurther(at: finding.range)) }
    }

    /// Whether there are so many findings that checking stops.
    package var isFull: Bool { findings.count >= Diagnostic.soughtAtMost }

    /// Records that a value is missing, without an error.
    package func reportUnknown(_ names: [String]) {
        mark += 1
        for name in names where !unknown.contains(name) { unknown.append(name) }
    }

    /// Adds the names in an expression.
    func note(_ expression: Expression) { mentions.formUnion(expression.mentions) }

    /// Adds what else the arguments refer to, such as a secret.
    func note(_ mention: Mention) { mentions.insert(mention) }

    /// Reads one field of a record, and names it in the findings.
    func naming<Result>(field: String, _ read: () -> Result) -> Result {
        let before = findings.count
        let result = read()
        for index in findings.indices.dropFirst(before) {
            findings[index].message = "the field \"\(field)\": \(findings[index].message)"
        }
        return result
    }

    /// Reads a text from a file of its own. The failure of a step has no position, so a finding about a value says
    /// where it is.
    func naming<Result>(file: String, _ read: () -> Result) -> Result {
        let before = findings.count
        let result = read()
        for index in findings.indices.dropFirst(before) where pass == .bind {
            findings[index].message = "\(file), line \(findings[index].range.start.line): \(findings[index].message)"
        }
        return result
    }

    /// Adds the findings and names of another reader.
    func take(_ other: ArgumentReader) {
        for finding in other.findings { report(finding) }
        mentions.formUnion(other.mentions)
    }

    /// Reads with additional names in scope.
    func withScope<Result>(_ inner: Scope, _ read: () -> Result) -> Result {
        let outer = scope
        scope = inner
        defer { scope = outer }
        return read()
    }

    /// Reads a value that is not needed: only its names and secrets count, and its findings are dropped.
    func notingOnlyMentions(_ read: () -> Void) {
        let before = (findings: findings, unknown: unknown, mark: mark)
        read()
        findings = before.findings
        unknown = before.unknown
        mark = before.mark
    }

    /// Records an error that is reported elsewhere.
    package func passOver() { mark += 1 }

    /// A scalar that is not empty, or a finding.
    package func scalar(_ node: Node, wanted: String) -> Scalar? {
        guard let scalar = node.scalar, !scalar.isEmptyValue, !node.isFaulty else {
            reportKind(node, wanted: wanted)
            return nil
        }
        return scalar
    }

    package func reportKind(_ node: Node, wanted: String) {
        guard !node.isFaulty else { return passOver() }
        let isEmpty = node.isEmptyValue
        let onlyItem = wanted == "a mapping" ? nil : node.onlyItem
        report(
            Diagnostic(
                isEmpty ? .emptyValue : .wrongKind, at: node.range.firstLine,
                "expected \(wanted), found \(node.kindInWords)",
                help: wanted == "a list" ? node.helpForList : onlyItem.map { "write \($0), without brackets" },
                replacement: wanted == "a list" ? node.asList : onlyItem))
    }

    /// The finding for a node that should be a mapping with these keys.
    func reportNoMapping(_ node: Node, keys: [String], mainKey: String?) {
        guard !node.isFaulty else { return passOver() }
        let text = node.scalar.flatMap { $0.isEmptyValue || Bool(yaml: $0.text) != nil ? nil : $0.text }
        let written = mainKey.flatMap { key in text.map { "{\(key): \($0)}" } }
        report(
            Diagnostic(
                node.isEmptyValue ? .emptyValue : .wrongKind, at: node.range.firstLine,
                "expected a mapping, found \(node.kindInWords)", help: written.map { "write \($0)" },
                replacement: written, choices: keys.isEmpty ? nil : .init("known keys", keys)))
    }

    package func reportEmpty(_ name: String, at range: SourceRange) {
        report(
            Diagnostic(
                .emptyValue, at: range, "\"\(name)\" has no value",
                help: "write a value, or \"\" for an empty string, or remove the key"))
    }

    package func reportUnfit(at range: SourceRange, wanted: String) {
        report(Diagnostic(.wrongResultType, at: range, "the expression's value is not \(wanted)"))
    }

    /// The value of `${{ }}` in a Swift type.
    // Not generic, because a copy for each type takes seconds to compile and is not faster.
    @_semantics("optimize.sil.specialize.generic.never")
    func converted<Target: PlaybookValue>(_ value: Value, to type: Target.Type, at range: SourceRange) -> Target? {
        if let target = Target(value) { return target }
        report(
            Diagnostic(
                .invalidText, at: range, "the expression's value \(value.quotedText) is not allowed here",
                help: Target.shape.hint.map { "wanted: \($0)" }))
        return nil
    }

    /// Checks a number, or each number in a list, against the allowed range.
    func check(_ value: Value, within bounds: ClosedRange<Int64>, at range: SourceRange) {
        let number: Int64? =
            switch value {
            case .integer(let integer): integer
            case .size(let size): size.bytes
            default: nil
            }
        guard let number, !bounds.contains(number) else { return }
        let limits =
            bounds.upperBound == .max
            ? "at least \(bounds.lowerBound)" : "between \(bounds.lowerBound) and \(bounds.upperBound)"
        report(
            Diagnostic(.outOfRange, at: range, "\(value.text ?? "this") is out of range", help: "allowed: \(limits)"))
    }
}

extension ArgumentReader {
    /// Reports shell syntax in a path, but not in the values of its expressions.
    func checkPath(_ node: Node, mayBeObject: Bool = false) {
        for item in node.items ?? [] { checkPath(item, mayBeObject: mayBeObject) }
        guard let scalar = node.scalar else { return }
        let texts = Template.texts(of: scalar)
        let problem = texts.lazy.compactMap { ShellSyntax.problem(in: $0, at: .playbook) }.first
        if let problem = problem ?? texts.first.flatMap({ ScalarProblem.address($0, mayBeObject: mayBeObject) }) {
            report(problem.diagnostic(at: node.range.firstLine))
        }
    }

    /// The path with the home folder instead of a leading `~` or `~user`; `nil` after reporting an unknown user.
    func expandingHome(_ path: String, at range: SourceRange, mayBeObject: Bool = false) -> String? {
        guard pass == .bind, let expand = scope.expandHome else { return path }
        if let problem = ScalarProblem.address(path, mayBeObject: mayBeObject) {
            report(problem.diagnostic(at: range.firstLine))
            return nil
        }
        do { return try expand(path) } catch {
            report(
                Diagnostic(
                    .invalidText, at: range.firstLine, error.reason,
                    help: "write ./\(path) if the file name begins with ~"))
            return nil
        }
    }

    /// The same for the value of an argument.
    func expandingHome<Value: ArgumentValue>(
        in value: Value, at range: SourceRange, mayBeObject: Bool = false
    ) -> Value? {
        // The cast unwraps an optional.
        guard let holder = value as? any PathHolder else { return value }
        guard let changed = holder.withPath({ expandingHome($0, at: range, mayBeObject: mayBeObject) }) else {
            return nil
        }
        return changed as? Value
    }
}

/// An argument that can hold a path.
protocol PathHolder {
    /// The same argument with another path; `nil` if there is no other.
    func withPath(_ change: (String) -> String?) -> Self?
}

extension String: PathHolder {
    func withPath(_ change: (String) -> String?) -> String? { change(self) }
}

extension Literal: PathHolder where Wrapped == String {
    func withPath(_ change: (String) -> String?) -> Literal? { change(value).map { Literal($0) } }
}

extension ScalarProblem {
    /// The problem with an address such as `gs://bucket/name`, which would become a folder named `gs:` on this host.
    ///
    /// - Parameter mayBeObject: whether `s3://BUCKET/NAME` is accepted.
    package static func address(_ path: String, mayBeObject: Bool = false) -> ScalarProblem? {
        guard let colon = path.firstIndex(of: ":"), path[colon...].hasPrefix("://"),
            path[..<colon].first?.isLetter == true,
            path[..<colon].allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0)) })
        else { return nil }
        let scheme = path[..<colon].lowercased()
        guard scheme != "s3" || !mayBeObject else { return nil }
        let expected =
            mayBeObject
            ? "this must be a path on this host, s3://BUCKET/NAME, or rclone:REMOTE:PATH"
            : "this must be the path of a file or directory on this host"
        let help =
            switch scheme {
            case "file": "write the path without file://"
            case "gs" where mayBeObject:
                "Google Cloud Storage also speaks S3: write s3://, and set AWS_ENDPOINT_URL_S3=https://storage.googleapis.com"
            default:
                mayBeObject
                    ? "define other storage with rclone config, and write rclone:REMOTE:PATH"
                    : "write a path; another program can copy the file"
            }
        return ScalarProblem(.invalidText, "\"\(scheme)://\" starts a URL, and \(expected)", help: help)
    }
}

extension Value {
    fileprivate var quotedText: String { text.map { "\"\($0)\"" } ?? "of type \(type)" }
}

extension Node {
    /// The node in brackets, if it is a short text that they do not change.
    fileprivate var asList: String? {
        guard let scalar, !scalar.isEmptyValue, scalar.isPlain, scalar.text.utf8.count <= 80,
            !scalar.text.contains(where: { ",[]{}".contains($0) })
        else { return nil }
        return "[\(scalar.text)]"
    }

    /// The text of a list's only item.
    fileprivate var onlyItem: String? {
        guard let items, items.count == 1, let scalar = items[0].scalar, scalar.isPlain, !scalar.isEmptyValue else {
            return nil
        }
        return scalar.text
    }

    fileprivate var helpForList: String? {
        if entries != nil { return "start each item with \"- \"" }
        guard scalar != nil, !isEmptyValue else { return nil }
        return asList.map { "write \($0)" } ?? "put it in brackets: [ ]"
    }
}

extension ArgumentShape {
    /// What to write if certain words or a certain form are expected.
    fileprivate var hint: String? {
        switch self {
        case .choice(let words): words.joined(separator: ", ")
        case .text(let expected, _): expected
        default: nil
        }
    }
}

extension SourceRange {
    /// The part of the range on its first line, because a mark below several lines shows nothing.
    package var firstLine: SourceRange {
        end.line == start.line ? self : SourceRange(at: start)
    }
}
