package import PlaybookLanguage
package import YAMLSyntax

/// Findings as text: position, message, the line with a mark, and the help.
package struct DiagnosticText {
    private let style: ReportStyle
    private let sources: FindingSources
    private var page: TextPage

    /// - Parameter sources: the texts of the files; findings in other files are shown without their line.
    package static func render(
        _ diagnostics: [Diagnostic], sources: [SourceText], style: ReportStyle = .plain, strict: Bool = false
    ) -> String {
        var renderer = DiagnosticText(
            style: style, sources: FindingSources(sources, diagnostics), page: TextPage(style))
        for (path, findings) in Dictionary(grouping: diagnostics, by: \.path).sorted(by: { $0.key < $1.key }) {
            let shown = Diagnostic.shown(findings)
            for finding in shown.findings { renderer.add(ShownFinding(finding, strict: strict)) }
            guard shown.hidden > 0 else { continue }
            renderer.page.line("and \(shown.hidden) more findings in \(VisibleText.line(path)), not shown")
        }
        return renderer.page.text
    }

    private mutating func add(_ shown: ShownFinding) {
        let finding = shown.finding
        let tone: ReportStyle.Tone = shown.isError ? .badHead : .doubtfulHead
        // Flags and environment variables have no lines.
        let isWhole = !sources.contains(finding.path) && finding.range == .fileStart
        let location = VisibleText.line(isWhole ? finding.path : shown.location)
        let code = "[\(finding.code.id)]:"
        page.add(style.paint(location, .strong) + ": " + style.paint(shown.severity, tone) + code + " ")
        page.phrases(
            [(finding.message, .strong)], from: DisplayWidth.of("\(location): \(shown.severity)\(code) "), indent: 2)
        add(finding.range, in: finding.path, tone)
        if let help = shown.help { page.prose(help, head: "help: ", tone: .quoted, indent: 2) }
        for note in finding.notes { add(note, in: finding.path) }
        if let (title, names) = shown.choices { page.prose(names, head: "= \(title): ", tone: .faint, indent: 2) }
        page.line()
    }

    private mutating func add(_ note: Diagnostic.Note, in path: String) {
        guard let range = note.range else {
            page.prose(note.message, head: "note: ", tone: .quoted, indent: 2)
            return
        }
        page.prose("\(path):\(range.start): \(note.message)", head: "note: ", tone: .quoted, indent: 2)
        add(range, in: path, .quoted)
    }

    private mutating func add(_ range: SourceRange, in path: String, _ tone: ReportStyle.Tone) {
        let gutter = "\(range.start.line)"
        guard let excerpt = sources.excerpt(range, in: path, room: style.width - gutter.count - 4, style) else {
            return
        }
        page.line(" " + style.paint("\(gutter) |", .faint) + " " + excerpt.text)
        page.line(
            " " + style.paint(TextPage.spaces(gutter.count) + " |", .faint) + " " + TextPage.spaces(excerpt.offset)
                + style.paint(excerpt.mark, tone))
    }
}
