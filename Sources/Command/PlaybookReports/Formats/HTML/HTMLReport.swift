import PlaybookLanguage
package import PlaybookRecord

/// A record as a self-contained HTML page: no scripts, fonts, images or network.
package struct HTMLReport {
    let record: RunRecord
    let tree: StepTree
    /// The start of all anchors: a page can have several reports.
    let anchors: Markup

    private init(_ record: RunRecord, anchors: Markup = "") {
        self.record = record
        self.anchors = anchors
        tree = StepTree(record)
    }

    package static func render(_ record: RunRecord) -> String { HTMLReport(record).page.text }

    /// The report as a part of another page.
    static func body(of record: RunRecord, anchors: Markup) -> Markup {
        let report = HTMLReport(record, anchors: anchors)
        return report.head + report.main + report.foot
    }

    private var page: HTMLPage {
        HTMLPage(
            title: record.kind == .plan ? "Plan of \(record.name)" : "\(record.name): \(Ending.words(record))",
            header: head, main: main, footer: foot)
    }

    private var main: Markup {
        let findings = HTMLFindings.list(record.diagnostics.map { ShownFinding($0) })
        return messages + resumption + rehearsal + tiles + lanes + timeline + middle + guards + steps
            + section("Findings in the playbook", "findings", findings)
    }

    private var resumption: Markup {
        section("To resume the run", "resume", record.advisedResume.map { "<pre>\($0)</pre>\n" } ?? "")
    }

    private var rehearsal: Markup {
        let words = (record.rehearsal?.words ?? []).map { "<p>\($0)</p>\n" as Markup }
        return section("Copy of the cluster", "copy", .joined(words))
    }

    // A plan shows its changes first, a run its result.
    private var middle: Markup { record.kind == .plan ? changes + members : members + changes }

    // MARK: Head and foot

    private var head: Markup {
        let cluster = record.cluster.map { "cluster \($0.words)" } ?? record.absentCluster
        let tone = isPlanOnly && record.tone == .good ? "planned" : record.tone.markup
        return HTMLPage.header(
            "\(record.subject)\(origin) · \(record.run.started.minute) UTC · \(cluster)", record.name,
            .init(tone: tone, word: word, summary: record.summary))
    }

    /// Who started it, and on which host, if known.
    private var origin: String {
        (record.run.user.map { " by \($0)" } ?? "") + (record.run.host.map { " on \($0)" } ?? "")
    }

    private var messages: Markup {
        let error: Markup =
            record.error.map { failure in
                let help: Markup = failure.detachedHelp.map { "<p class=\"help\">\($0)</p>" } ?? ""
                return "<section class=\"message bad\"><h2>Error</h2><p>\(failure.message)</p>\(help)</section>\n"
            } ?? failures
        let warnings =
            (record.cluster?.alarms ?? []).map {
                "alarm \($0)" + (record.kind == .run ? " was active when the run began" : "")
            } + record.otherWarnings.map(\.text)
            + (record.rehearsal?.differences ?? []).map { "plan: \($0)" }
        guard !warnings.isEmpty else { return error + entries }
        let list = Markup.joined(warnings.map { "<li>\($0)</li>" })
        let title = HumanValue.count(warnings.count, "warning")
        return error + entries + "<section class=\"message doubtful\"><h2>\(title)</h2><ul>\(list)</ul></section>\n"
    }

    private var entries: Markup {
        .joined(
            (record.alerts + record.acceptedEntries).map { entry -> Markup in
                let cause: Markup = "<p>\(entry.message) (<code>\(entry.code.rawValue)</code>)</p>"
                guard !entry.accepted else { return "<section class=\"message\"><h2>Accepted</h2>\(cause)</section>\n" }
                let help: Markup = "<p class=\"help\">\(entry.remedy.detachedSentence)</p>"
                return "<section class=\"message doubtful\"><h2>Needs attention</h2>\(cause)\(help)</section>\n"
            })
    }

    /// The steps that made a run fail although it continued to its end.
    private var failures: Markup {
        let failed = tree.steps.filter(\.hasFailed)
        guard !failed.isEmpty else { return "" }
        let items = failed.prefix(Self.mostFailures).map { shown -> Markup in
            let reason = shown.step.error.map { ": \($0.message)" } ?? ""
            return """
                <li><a href="#\(anchor(shown.index))">step \(shown.step.number)</a>, "\(shown.title)"\(reason)</li>
                """
        }
        let count = HumanValue.count(failed.count, "step")
        let title = record.kind == .plan ? "\(count) will fail" : "\(count) failed"
        return "<section class=\"message bad\"><h2>\(title)</h2><ul>\(Markup.joined(items))</ul></section>\n"
    }

    private static let mostFailures = 10

    private var foot: Markup {
        let facts: [(String, String?)] = [
            ("Run", record.run.id), ("Playbook", record.playbook.path),
            ("Started", record.run.started.description), ("Ended", record.run.ended?.description),
            ("etcd user", record.run.etcdUser), ("Actor in CI", record.run.actor), ("Commit", record.run.commit),
            ("Verdict", "\(record.verdict.rawValue), exit code \(record.exitCode)"),
            ("SHA-256 of the playbook", record.playbook.digest),
        ]
        let rows = facts.compactMap { title, value -> Markup? in
            guard let value, !value.isEmpty else { return nil }
            return "<div><dt>\(title)</dt><dd>\(value)</dd></div>"
        }
        return "<footer><dl>\(Markup.joined(rows))</dl></footer>\n"
    }

    func section(_ title: String, _ id: Markup, _ body: Markup) -> Markup {
        HTMLPage.section(title, anchors + id, body)
    }

    // A plan has changed nothing yet, so its success is shown in a neutral colour.
    private var isPlanOnly: Bool { record.kind == .plan && [.done, .changesPending].contains(record.verdict) }

    private var word: String {
        if isPlanOnly { return record.isOffline ? "offline plan" : "plan" }
        let word = record.verdict.rawValue.replacing("-", with: " ")
        return record.kind == .plan && record.verdict == .failed ? "will fail" : word
    }
}
