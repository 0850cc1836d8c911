import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// A finding as every report describes it.
struct ShownFinding {
    let finding: Diagnostic
    /// Whether it makes the playbook invalid; with `--strict`, warnings do, too.
    let isError: Bool

    init(_ finding: Diagnostic, strict: Bool = false) {
        self.finding = finding
        isError = strict || finding.isError
    }

    var severity: String { isError ? "error" : "warning" }
    /// `backup.yaml:4:5`
    var location: String { "\(finding.path):\(finding.range.start)" }
    /// How to fix it.
    var help: String? { finding.help ?? finding.replacement.map { "write \($0)" } }

    /// The words that would be valid, with their title.
    var choices: (title: String, names: String)? {
        guard let choices = finding.choices, !choices.names.isEmpty else { return nil }
        // After "did you mean", a long list would only hide the answer.
        if finding.replacement != nil, choices.names.count > 30 { return nil }
        return (choices.title, choices.names.joined(separator: ", "))
    }

    /// What is wrong, how to fix it, and what would be valid, each on its own line.
    var words: String {
        [finding.message, help, choices.map { "\($0.title): \($0.names)" }].compactMap { $0 }.joined(separator: "\n")
    }

    /// `backup.yaml:4:5: error[EP0101]: unknown key`, with the help below it.
    var text: String {
        "\(location): \(severity)[\(finding.code.id)]: \(finding.message)" + (help.map { "\n  help: \($0)" } ?? "")
    }
}

/// The lines of playbooks, to show findings in them.
struct FindingSources {
    private let sources: [String: SourceText]
    // A finding must not copy a secret from the playbook into a log, even if the secret is only on the same line.
    private let secrets: [Diagnostic]

    init(_ sources: [SourceText], _ findings: [Diagnostic]) {
        self.sources = Dictionary(sources.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
        secrets = findings.filter(\.isAboutSecret)
    }

    func contains(_ path: String) -> Bool { sources[path] != nil }

    /// The line at `range`; nil if the text of the file is unknown.
    func excerpt(_ range: SourceRange, in path: String, room: Int, _ style: ReportStyle) -> SourceExcerpt? {
        guard let line = sources[path]?.line(range.start.line) else { return nil }
        let hidden = secrets.filter { $0.path == path }.map(\.range)
        return SourceExcerpt(line, range, hiding: hidden, room: room, style)
    }
}

extension Diagnostic {
    /// Whether the value at its position is a secret.
    fileprivate var isAboutSecret: Bool { code == .literalSecret || code == .literalSecretAllowed }
}

/// The part of a source line that is shown, with the position of the mark in display columns.
struct SourceExcerpt {
    var text: String
    /// How many columns are before the mark.
    var offset: Int
    /// `^^^^`, at least one.
    var mark: String

    /// - Parameter hiding: the part that is replaced by asterisks.
    init(_ line: Substring, _ range: SourceRange, hiding: [SourceRange], room: Int, _ style: ReportStyle) {
        let hidden = hiding.filter { $0.start.line == range.start.line }
        let (part, first) = Self.part(of: line, around: range.start.column - 1)
        let cells = part.enumerated().map { index, scalar in
            hidden.contains { Self.covers($0, first + index + 1) } ? "*" : Self.cell(scalar, style)
        }
        let start = min(max(range.start.column - 1 - first, 0), cells.count)
        let last = range.end.line == range.start.line ? range.end.column - 1 - first : cells.count
        let end = min(max(last, start), cells.count)
        let widths = cells.map { DisplayWidth.of($0) }
        let window = Self.window(widths, around: start, room: room - 2 * style.ellipsis.count)
        let head = first + window.lowerBound > 0 ? style.ellipsis : ""
        let isCut = window.upperBound < cells.count || part.endIndex < line.endIndex
        text = head + cells[window].joined() + (isCut ? style.ellipsis : "")
        offset = head.count + widths[window.lowerBound..<max(start, window.lowerBound)].reduce(0, +)
        let marked = widths[start..<max(start, min(end, window.upperBound))].reduce(0, +)
        mark = String(repeating: "^", count: max(marked, 1))
    }

    /// A line may be a megabyte long, so only the part that can be shown is processed, with the number of code points
    /// before it.
    private static func part(of line: Substring, around column: Int) -> (Substring.UnicodeScalarView, first: Int) {
        let reach = 500
        let scalars = line.unicodeScalars
        guard line.utf8.count > 4 * reach, column > reach,
            let start = scalars.index(scalars.startIndex, offsetBy: column - reach, limitedBy: scalars.endIndex)
        else { return (scalars.prefix(3 * reach), 0) }
        return (scalars[start...].prefix(2 * reach), column - reach)
    }

    private static func covers(_ range: SourceRange, _ column: Int) -> Bool {
        column >= range.start.column && (range.end.line > range.start.line || column < range.end.column)
    }

    private static func cell(_ scalar: Unicode.Scalar, _ style: ReportStyle) -> String {
        scalar == "\t" ? style.tabMark : VisibleText.of(String(scalar))
    }

    /// The characters that fit into `room`, including some before the mark.
    private static func window(_ widths: [Int], around start: Int, room: Int) -> Range<Int> {
        guard widths.reduce(0, +) > room else { return 0..<widths.count }
        var first = start
        var before = 0
        while first > 0, before + widths[first - 1] <= room / 3 {
            first -= 1
            before += widths[first]
        }
        var last = first
        var used = 0
        while last < widths.count, used + widths[last] <= room {
            used += widths[last]
            last += 1
        }
        return first..<last
    }
}
