import PlaybookLanguage
package import PlaybookRecord

/// The result of `validate` as GitHub-flavoured Markdown.
package enum MarkdownFindings {
    /// - Parameter strict: whether to treat warnings as errors.
    package static func render(_ record: ValidationRecord, strict: Bool = false) -> String {
        var text = renderShort(record, strict: strict)
        var table = MarkdownTable(titles: ["playbook", "name", "steps", "errors", "warnings"], numbers: [2, 3, 4])
        for file in record.files {
            table.rows.append([
                MarkdownText.code(file.path), MarkdownText.of(file.name ?? ""), file.steps.map { "\($0)" } ?? "",
                "\(file.errors)", "\(file.warnings)",
            ])
        }
        text += table.text
        guard !record.diagnostics.isEmpty else { return text }
        return text + "\n" + record.diagnostics.map { line(ShownFinding($0, strict: strict)) }.joined()
    }

    /// Only the result, if there is no space for more.
    package static func renderShort(_ record: ValidationRecord, strict: Bool = false) -> String {
        let title = record.verdict == .done ? "Playbooks are valid" : "Playbooks are not valid"
        let summary = ValidationSummary(record: record, strict: strict).text
        return "## \(record.verdict.tone.mark) \(title)\n\n**\(MarkdownText.of(summary))**\n\n"
    }

    /// One item of a list.
    static func line(_ shown: ShownFinding) -> String {
        let help = shown.help.map { " – \(MarkdownText.of($0))" } ?? ""
        return "- \(MarkdownText.code(shown.location)) \(shown.severity) \(shown.finding.code.id): "
            + "\(MarkdownText.of(shown.finding.message))\(help)\n"
    }
}
