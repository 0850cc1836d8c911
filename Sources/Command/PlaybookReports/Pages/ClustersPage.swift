import PlaybookLanguage
package import PlaybookRecord

extension Page {
    /// One command on several clusters: a row for each, then the cause of each failure. HTML and Markdown also have each
    /// cluster's own page, folded.
    package init(_ record: ClustersRecord) {
        self.init("Clusters")
        let rows = record.clusters.map(ClusterRow.init)
        add(.picture(Self.grid(rows)))
        let hasRuns = record.clusters.contains { $0.report?.kind == .run }
        var table = TextTable(titles: ["context", "result", "details"] + (hasRuns ? ["run"] : []))
        table.rows = rows.map {
            [.init($0.context), .init($0.word, $0.tone), .init($0.details)] + (hasRuns ? [.init($0.run)] : [])
        }
        add(.table(table))
        if rows.contains(where: \.hasLines) { gap() }
        for row in rows { addLines(of: row) }
        for row in rows where !row.parts.isEmpty { add(.details(row.context, row.parts)) }
        gap()
        let failed = record.clusters.count(where: \.hasFailed)
        let left = record.clusters.count { $0.exitCode == nil }
        let pending = record.clusters.count { $0.exitCode == Verdict.changesPending.exitCode }
        let open = record.clusters.count { !$0.hasFailed && $0.hasOpenSteps }
        // The worst news is the result, and the others follow it.
        let troubled = record.clusters.count { !$0.hasFailed && $0.report?.alerts.isEmpty == false }
        let counts = [
            (failed, "FAILED"), (troubled, troubled == 1 ? "needs attention" : "need attention"),
            (pending, "with pending changes"), (open, "with unknown or failing steps"),
        ]
        let news = counts.filter { $0.0 > 0 }.map { "\($0.0) of \(rows.count) \($0.1)" }
        var details = Array(news.dropFirst())
        if left > 0 { details.append("\(left) not started") }
        let warnings = rows.reduce(0) { $0 + $1.warnings.count }
        if warnings > 0 { details.append(HumanValue.count(warnings, "warning")) }
        details.append(hasRuns ? "for details, use etcd-playbook history RUN" : "for details, select one context")
        result = Result(
            subject: "Clusters", word: news.first ?? "\(rows.count - left) of \(rows.count) OK", details: details,
            tone: failed > 0 ? .badHead : left > 0 || !news.isEmpty || warnings > 0 ? .doubtfulHead : .good)
    }

    /// What is wrong with a cluster, and what to do. The table would cut these texts off.
    private mutating func addLines(of row: ClusterRow) {
        let label = "\(row.context): "
        func addRemedy(_ remedy: Remedy) {
            var own = Remedy(help: remedy.help, command: remedy.command)
            own.context = row.context
            add(.remedy(own))
        }
        for warning in row.warnings { prose("warning: " + warning, label: label, tone: .doubtful) }
        for cause in row.causes { prose(cause, label: label, tone: .bad) }
        if let remedy = row.remedy { addRemedy(remedy) }
        for finding in row.findings {
            prose(
                "\(finding.problem): \(finding.figures)", label: label,
                tone: finding.severity == .problem ? .bad : .doubtful)
            addRemedy(finding.remedy)
        }
        for entry in row.entries {
            prose(entry.headline, label: label, tone: .doubtful)
            if row.remedy == nil || !entry.code.isCondition { addRemedy(entry.remedy) }
        }
    }

    private static func grid(_ rows: [ClusterRow]) -> Markup {
        let tiles = rows.map { row -> Markup in
            "<li class=\"\(row.tone.markup)\"><b>\(row.context)</b> \(row.word)</li>\n"
        }
        return "<ul class=\"clusters\">\n\(Markup.joined(tiles))</ul>\n"
    }
}

/// What the page says about one cluster.
private struct ClusterRow {
    let context: String
    var word: String
    var tone: ReportStyle.Tone
    var details = ""
    var run = ""
    var causes: [String] = []
    var remedy: Remedy?
    var warnings: [String] = []
    var findings: [Finding] = []
    var entries: [Attention] = []
    /// Its own page.
    var parts: [Page.Part] = []

    var hasLines: Bool { !(causes.isEmpty && warnings.isEmpty && findings.isEmpty && entries.isEmpty) }

    init(_ cluster: ClustersRecord.Cluster) {
        context = cluster.context
        word = cluster.exitCode.map { "exit code \($0)" } ?? "not started"
        tone = cluster.hasFailed ? .bad : cluster.exitCode == 0 && !cluster.hasOpenSteps ? .good : .doubtful
        if var report = cluster.report {
            report.offerCommands(in: context)
            add(report)
        }
        if let plans = cluster.plans {
            add(Page(plans))
            causes = plans.plans.compactMap { plan in plan.error.map { "\(plan.playbook.path): \($0.message)" } }
        }
        if let health = cluster.health {
            add(Page(health))
            causes =
                health.members.compactMap { member in member.problem.map { "\(member.name): \($0)" } } + health.alarms
            if let finding = health.divergence { causes.append("\(finding.problem). \(finding.figures)") }
            warnings = MessageSubjects(health.members).joining(
                health.warnings.filter { health.repeatedWarnings?.contains($0) != true })
            if !health.healthy { remedy = health.remedy }
        }
        if let diagnosis = cluster.diagnosis {
            add(Page(diagnosis))
            findings = diagnosis.findings
        }
        if let upgrade = cluster.upgrade {
            add(Page(upgrade))
            causes = upgrade.findings.filter { $0.severity == .blocker }.map { "\($0.problem). \($0.cure)" }
            warnings = upgrade.findings.filter { $0.severity == .warning }.map { "\($0.problem). \($0.cure)" }
        }
        if let usage = cluster.usage { add(Page(usage)) }
        if let lock = cluster.lock {
            parts = Page(lock).parts
            word = lock.isHeld ? "locked" : "not locked"
            details = lock.holder?.words ?? ""
        }
        guard let error = cluster.error ?? cluster.report?.error ?? cluster.health?.error ?? cluster.upgrade?.error
        else { return }
        if cluster.error != nil { word = error.kind }
        causes.insert(error.message, at: 0)
        remedy = error.remedy ?? error.help.map { Remedy(help: $0) }
    }

    private mutating func add(_ page: Page) {
        word = page.result?.word ?? word
        details = page.result?.details.joined(separator: "; ") ?? ""
        parts = page.parts
    }

    private mutating func add(_ report: RunRecord) {
        word = report.verdict.rawValue
        parts = [.report(report)]
        causes = report.error != nil ? [] : report.steps.filter { $0.status == .failed }.compactMap(\.error?.message)
        // In the report of another process, a note is only a text, which may repeat an entry.
        let all = (report.warnings + report.steps.flatMap(\.notes).filter(\.isWarning)).map(\.text)
        warnings = report.subjects.joining(
            all.filter { text in report.attention?.contains { text.hasSuffix($0.help) } != true })
        guard report.kind == .run else {
            word = report.verdict == .done ? "planned" : word
            details = report.error == nil ? PlanSummary.changes(of: report) : ""
            return
        }
        entries = report.alerts
        if report.verdict == .done, !entries.isEmpty {
            word = Ending.words(report)
            tone = .doubtful
        }
        let changed = report.steps.count(where: \.changed)
        run = report.run.id
        details =
            ([
                changed == 0 ? nil : HumanValue.count(changed, "step") + " changed it",
                report.run.seconds.map(HumanValue.duration),
            ])
            .compactMap(\.self).joined(separator: "; ")
    }
}

extension ClustersRecord.Cluster {
    /// Whether one of its plans has a step that is unknown, denied or failing.
    fileprivate var hasOpenSteps: Bool {
        report?.hasOpenSteps == true || plans?.plans.contains(where: \.hasOpenSteps) == true
    }
}
