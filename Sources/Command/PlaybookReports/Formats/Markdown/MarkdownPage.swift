import PlaybookRecord

extension Page {
    /// GitHub-flavoured Markdown, for a pull request, a ticket or a job's summary.
    package var markdown: String {
        let mark = result.map { "\($0.tone.mark) " } ?? ""
        let head = ["## \(mark)\(MarkdownText.of(title ?? name))"]
        let summary = result.map { ["**\(MarkdownText.of($0.sentence))**"] } ?? []
        return (head + summary + parts.compactMap(Self.markdown)).joined(separator: "\n\n") + "\n"
    }

    private static func markdown(_ part: Part) -> String? {
        switch part {
        case .gap, .picture: nil
        case .next(let remedy): markdown(.lines([remedy.sentence]))
        case .remedy(let remedy): "**help:** " + MarkdownText.of(remedy.detachedSentence)
        case .lines(let lines): MarkdownText.block(lines.map(VisibleText.line)).joined(separator: "\n")
        case .details(let title, let parts):
            (["<details><summary>\(MarkdownText.of(title))</summary>"] + parts.compactMap(markdown) + ["</details>"])
                .joined(separator: "\n\n")
        case .heading(let title): "### \(MarkdownText.of(title))"
        case .prose(let prose):
            (prose.label.isEmpty ? "" : "**\(MarkdownText.of(prose.label))** ") + MarkdownText.of(prose.text)
        case .list(let items): items.map { "- \(MarkdownText.of($0))" }.joined(separator: "\n")
        case .facts(let facts, _, _):
            facts.map { "- \(MarkdownText.of($0.title)): \(MarkdownText.of($0.text))" }.joined(separator: "\n")
        case .table(let table, _): MarkdownTable(table).text.trimmingLastLineBreak
        case .command(let words): block(command: words)
        case .report(let record): MarkdownReport.render(record).trimmingLastLineBreak
        }
    }

    private static func block(command words: [String]) -> String {
        let code = words.map { VisibleText.line(CommandWords.quoted($0)) }.joined(separator: " \\\n    ")
        return MarkdownText.block([code], language: "sh").joined(separator: "\n")
    }
}

extension MarkdownTable {
    init(_ table: TextTable) {
        self.init(
            titles: table.titles.map(MarkdownText.of), numbers: table.numbers,
            rows: table.rows.map { row in row.map { MarkdownText.of($0.text) } })
    }
}

extension ReportStyle.Tone {
    /// The icon of a result.
    var mark: String {
        switch self {
        case .good: "✅"
        case .bad, .badHead: "❌"
        case .doubtful, .doubtfulHead: "⚠️"
        case .strong, .faint, .quoted: ""
        }
    }
}

extension String {
    fileprivate var trimmingLastLineBreak: String { String(reversed().drop { $0 == "\n" }.reversed()) }
}

/// Escapes text for Markdown.
enum MarkdownText {
    /// The text on one line, without markup, links or mentions, and safe in a table cell.
    static func of(_ text: String) -> String {
        let escaped = VisibleText.line(text).unicodeScalars.map { scalar -> String in
            switch scalar {
            case "\\", "`", "*", "_", "[", "]", "|", "~": "\\\(scalar)"
            case "&": "&amp;"
            case "<": "&lt;"
            case ">": "&gt;"
            case "#", "@": "\(scalar)\(gap)"
            default: String(scalar)
            }
        }.joined()
        return escaped.replacingBytes(of: "://", with: ":\(gap)//").replacingBytes(of: "www.", with: "www\(gap).")
            .replacing(/([Gg][Hh])-([0-9])/.matchingSemantics(.unicodeScalar)) { "\($0.1)\(gap)-\($0.2)" }
    }

    /// An invisible separator. GitHub links `#12`, `GH-12` and `@team`, and notifies the team, after it has resolved
    /// backslashes and entities, so that these do not prevent it.
    private static let gap = "<!-- -->"

    /// As inline code, for ids and paths that readers may want to copy.
    static func code(_ text: String) -> String {
        let line = VisibleText.line(text)
        guard !line.isEmpty, !line.utf8.contains(where: { "`|\\".utf8.contains($0) }) else { return of(text) }
        return "`\(line)`"
    }

    /// The lines of a block of code. Its fence is longer than every row of backticks in it, so that none of them ends it.
    static func block(_ lines: [String], language: String = "") -> [String] {
        let rows = lines.flatMap { line in line.utf8.split { $0 != UInt8(ascii: "`") } }
        let fence = String(repeating: "`", count: max((rows.map(\.count).max() ?? 0) + 1, 3))
        return [fence + language] + lines + [fence]
    }
}

/// A table; its cells are already Markdown.
struct MarkdownTable {
    var titles: [String]
    /// Which columns contain numbers.
    var numbers: Set<Int> = []
    var rows: [[String]] = []

    var text: String {
        let rule = titles.indices.map { numbers.contains($0) ? "---:" : "---" }
        return ([titles, rule] + rows).map { "| " + $0.joined(separator: " | ") + " |\n" }.joined()
    }
}
