import PlaybookLanguage
package import PlaybookRecord
package import YAMLSyntax

/// The result of `validate` as an HTML page, with each finding at its line.
package struct HTMLFindings {
    private let record: ValidationRecord
    private let summary: ValidationSummary
    private let sources: FindingSources

    /// - Parameters:
    ///   - sources: the texts of the files; findings in other files are shown without their line.
    ///   - version: of this program.
    ///   - strict: whether to treat warnings as errors.
    package static func render(
        _ record: ValidationRecord, sources: [SourceText], version: String, strict: Bool = false
    ) -> String {
        let report = HTMLFindings(
            record: record, summary: ValidationSummary(record: record, strict: strict),
            sources: FindingSources(sources, record.diagnostics))
        return report.page(version).text
    }

    private func page(_ version: String) -> HTMLPage {
        let name = name
        let summary = summary
        let verdict = HTMLPage.Verdict(
            tone: record.verdict == .done ? "good" : "bad", word: summary.word, summary: summary.text)
        return HTMLPage(
            title: "\(name): \(summary.word)",
            header: HTMLPage.header("Validation · etcd-playbook \(version)", name, verdict),
            main: tiles + playbooks + .joined(paths.enumerated().map { section($0.element, $0.offset) }))
    }

    private var name: String {
        guard record.files.count == 1, let file = record.files.first else {
            return HumanValue.count(record.files.count, "playbook")
        }
        return file.name ?? file.path
    }

    /// The files with findings, the requested playbooks first.
    private var paths: [String] {
        var paths: [String] = []
        let found = Set(record.diagnostics.map(\.path))
        for path in record.files.map(\.path) + record.diagnostics.map(\.path)
        where found.contains(path) && !paths.contains(path) { paths.append(path) }
        return paths
    }

    // MARK: The playbooks

    private var tiles: Markup {
        HTMLPage.tiles([
            ("playbooks", "\(record.files.count)", ""), ("not valid", "\(summary.invalid)", ""),
            ("errors", "\(summary.errors)", ""), ("warnings", "\(summary.warnings)", ""),
        ])
    }

    private var playbooks: Markup {
        let paths = paths
        let rows = record.files.map { file -> Markup in
            let isInvalid = summary.isInvalid(file)
            let tone: Markup = isInvalid ? "bad" : file.warnings > 0 ? "doubtful" : "good"
            let link: Markup =
                paths.firstIndex { ([file.path] + (file.otherPaths ?? [])).contains($0) }.map {
                    "<a href=\"#file-\($0 + 1)\">\(file.path)</a>"
                }
                ?? Markup(file.path)
            return """
                <tr><td class="\(tone)">\(isInvalid ? "✗ not valid" : "✓ valid")</td><td>\(link)</td>\
                <td>\(file.name ?? "")</td><td class="number">\(file.steps.map { "\($0)" } ?? "")</td>\
                <td class="number">\(file.errors)</td><td class="number">\(file.warnings)</td></tr>

                """
        }
        guard !rows.isEmpty else { return "" }
        return HTMLPage.section(
            "Playbooks", "playbooks",
            """
            <div class="scroll"><table><thead><tr><th></th><th>file</th><th>name</th><th class="number">steps</th>\
            <th class="number">errors</th><th class="number">warnings</th></tr></thead>
            <tbody>
            \(Markup.joined(rows))\
            </tbody></table></div>

            """)
    }

    private func section(_ path: String, _ index: Int) -> Markup {
        let found = record.diagnostics.filter { $0.path == path }.map { ShownFinding($0, strict: summary.strict) }
        let hidden = record.files.first { $0.path == path }?.notShown ?? 0
        let rest: Markup = hidden > 0 ? "<p class=\"faint\">and \(hidden) more, not shown</p>\n" : ""
        return HTMLPage.section(path, "file-\(index + 1)", Self.list(found, sources) + rest)
    }
}

extension HTMLFindings {
    /// Findings with the lines that `sources` has; without them, each shows its file.
    static func list(_ findings: [ShownFinding], _ sources: FindingSources? = nil) -> Markup {
        guard !findings.isEmpty else { return "" }
        return "<ul class=\"findings\">\n\(Markup.joined(findings.map { item($0, sources) }))</ul>\n"
    }

    private static func item(_ shown: ShownFinding, _ sources: FindingSources?) -> Markup {
        let finding = shown.finding
        let help: Markup = shown.help.map { "<p class=\"help\">\($0)</p>" } ?? ""
        let choices: Markup = shown.choices.map { "<p class=\"faint\">\($0.title): \($0.names)</p>" } ?? ""
        let notes = finding.notes.map { note -> Markup in
            let location: Markup = note.range.map { " <code>\("\($0.start)")</code>" } ?? ""
            return "<p class=\"note\">\(note.message)\(location)</p>\(excerpt(note.range, finding.path, sources))"
        }
        return """
            <li><p><span class="\(shown.isError ? "bad" : "doubtful")">\(shown.severity)</span> \
            <code>\(finding.code.id)</code> <b>\(finding.message)</b> \
            <code>\(sources == nil ? shown.location : "\(finding.range.start)")</code></p>\
            \(excerpt(finding.range, finding.path, sources))\(help)\(choices)\(Markup.joined(notes))</li>

            """
    }

    /// The line, with a mark below the position.
    private static func excerpt(_ range: SourceRange?, _ path: String, _ sources: FindingSources?) -> Markup {
        guard let range, let excerpt = sources?.excerpt(range, in: path, room: columns, .plain) else { return "" }
        let gutter = "\(range.start.line)"
        let margin = TextPage.spaces(gutter.count)
        return """
            <pre><i>\(gutter) |</i> \(excerpt.text)
            <i>\(margin) |</i> \(TextPage.spaces(excerpt.offset))<b>\(excerpt.mark)</b></pre>
            """
    }

    private static let columns = 120
}
