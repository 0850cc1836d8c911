import PlaybookLanguage
package import PlaybookRecord

/// A record as GitHub-flavoured Markdown, for a pull request, a ticket or a job's summary.
package struct MarkdownReport {
    let record: RunRecord
    /// Whether every step and every effect is listed.
    let isVerbose: Bool
    var text = ""

    private init(_ record: RunRecord, isVerbose: Bool = false) {
        self.record = record
        self.isVerbose = isVerbose
    }

    package static func render(_ record: RunRecord, isVerbose: Bool = false) -> String {
        var report = MarkdownReport(record, isVerbose: isVerbose)
        report.addHead()
        report.addSteps()
        report.addMembers()
        report.addChanges()
        report.addOutputs()
        report.addNotes()
        report.addGuards()
        report.addFindings()
        return report.text
    }

    /// Only the result, if there is no space for more.
    package static func renderShort(_ record: RunRecord) -> String {
        var report = MarkdownReport(record)
        report.addHead()
        return report.text
    }

    private mutating func addHead() {
        add("## \(record.tone.mark) \(record.subject) of \(MarkdownText.of(record.name))")
        add("**\(MarkdownText.of(record.summary))**")
        if let error = record.error {
            let help = error.detachedHelp.map { "<br>**Help:** \(MarkdownText.of($0))" } ?? ""
            add("> **Error:** \(MarkdownText.of(error.message))\(help)")
        }
        if let resume = record.advisedResume { add("To resume the run: \(MarkdownText.code(resume))") }
        for entry in record.alerts + record.acceptedEntries {
            let cause = "\(MarkdownText.of(entry.message)) (\(MarkdownText.code(entry.code.rawValue)))"
            let help = "<br>**Help:** \(MarkdownText.of(entry.remedy.detachedSentence))"
            add(entry.accepted ? "Accepted: \(cause)" : "> **Needs attention:** \(cause)\(help)")
        }
        for warning in record.otherWarnings { add("> **Warning:** \(MarkdownText.of(warning.text))") }
        add((record.rehearsal?.words ?? []).map(MarkdownText.of).joined(separator: " "))
        for difference in record.rehearsal?.differences ?? [] { add("> **Plan:** \(MarkdownText.of(difference))") }
        add(facts.map { "\($0): \($1)" }.joined(separator: "  \n"))
    }

    private var facts: [(String, String)] {
        var facts = [("Playbook", MarkdownText.code(record.playbook.path))]
        if let cluster = record.cluster {
            let id = cluster.name == cluster.id ? "" : ", ID \(MarkdownText.code(cluster.id))"
            facts.append(("Cluster", MarkdownText.code(cluster.name) + MarkdownText.of(cluster.details) + id))
        }
        facts.append((record.kind == .plan ? "Planned" : "Started", "\(record.run.started.minute) UTC"))
        facts.append(("Run", MarkdownText.code(record.run.id)))
        if let user = record.run.etcdUser { facts.append(("etcd user", MarkdownText.code(user))) }
        if let actor = record.run.actor { facts.append(("Actor", MarkdownText.code(actor))) }
        if let commit = record.run.commit { facts.append(("Commit", MarkdownText.code(commit))) }
        if let quorum = QuorumText(record), quorum.matters {
            facts.append((quorum.title, MarkdownText.of(quorum.detail)))
        }
        for alarm in record.cluster?.alarms ?? [] { facts.append(("Alarm", MarkdownText.of(alarm))) }
        return facts
    }

    mutating func add(_ paragraph: String) {
        guard !paragraph.isEmpty else { return }
        text += paragraph + (paragraph.hasSuffix("\n") ? "\n" : "\n\n")
    }
}

extension Timestamp {
    /// To the minute, for people: `2026-11-21 03:04`.
    var minute: String { String(description.prefix(16)).replacing("T", with: " ") }
}

extension MarkdownReport {
    mutating func addSteps() {
        guard !record.steps.isEmpty else { return }
        var table = MarkdownTable(titles: ["", "step", "action", "result", "time"], numbers: [4])
        let rows = StepRow.all(of: StepTree(record).steps, folds: !isVerbose)
        // If the table is cut, the steps that fail or make irreversible changes stay in it.
        let byUrgency = rows.indices.filter { rows[$0].isUrgent } + rows.indices.filter { !rows[$0].isUrgent }
        table.rows = byUrgency.prefix(mostRows).sorted().map { Self.cells(rows[$0]) }
        add("### Steps")
        add(table.text)
        addRest(byUrgency.dropFirst(mostRows).reduce(0) { $0 + rows[$1].count }, "step")
    }

    private static func cells(_ row: StepRow) -> [String] {
        switch row {
        case .folded(let folded): return ["", folded.title, "", folded.result, ""]
        case .step(let shown):
            let indent = String(repeating: "&emsp;", count: shown.depth)
            let reason = shown.error.map { ": \($0.message)" } ?? ""
            return [
                mark(shown.step), indent + "\(shown.step.number). \(MarkdownText.of(shown.title))",
                action(of: shown), MarkdownText.of(shown.result + reason), shown.time ?? "",
            ]
        }
    }

    private static func action(of shown: ShownStep) -> String {
        shown.step.playbook == nil ? MarkdownText.code(shown.step.action) : MarkdownText.of(shown.action ?? "")
    }

    mutating func addMembers() {
        let members = MemberFigures.all(record)
        let isRun = record.kind == .run
        guard members.contains(where: { $0.before != nil }), isRun || !changesOnlyKeys else { return }
        var table = MarkdownTable(
            titles: ["member", "role", "before", "in use", isRun ? "after" : "expected"], numbers: [2, 3, 4])
        let showsTimes = members.contains { $0.blocked != nil }
        if showsTimes {
            table.titles += isRun ? ["reclaimed", "unavailable for"] : ["reclaims", "unavailable for"]
        }
        table.numbers.formUnion([5, 6])
        for member in members {
            let size = { (bytes: Int64?) in bytes.map(HumanValue.size) ?? "–" }
            var row = [
                MarkdownText.of(member.label), member.role, size(member.before), size(member.inUse), size(member.after),
            ]
            if showsTimes {
                row += [
                    size(member.reclaimed),
                    member.blocked.map(isRun ? HumanValue.duration : HumanValue.downtime) ?? "–",
                ]
            }
            table.rows.append(row)
        }
        add("### Databases of the members")
        add(table.text)
    }

    private var changesOnlyKeys: Bool {
        let changes = record.steps.flatMap(\.effects).map(\.change)
        return !changes.isEmpty
            && changes.allSatisfy { change in
                switch change {
                case .key, .keys, .keysWritten: true
                default: false
                }
            }
    }

    mutating func addChanges() {
        for list in ListedChanges.lists(of: record) { add(list) }
    }

    private mutating func add(_ listed: ListedChanges) {
        let steps = record.steps.map { step in
            let effects = listed.effects(of: step)
            return isVerbose
                ? effects.map { EffectLine(record: $0, step: step.number) }
                : JoinedEffects.lines(of: effects, in: step.number)
        }
        let changes = isVerbose ? Array(steps.joined()) : AlikeEffects.list(steps, most: mostRows)
        guard !changes.isEmpty else { return }
        add("### \(listed.title)")
        var list = ""
        let shown = ShownEffects(lines: changes, most: mostRows)
        for line in shown.indices.map({ changes[$0] }) {
            let effect = line.record
            let location = "step \(line.step)\(line.spansSteps ? " and later ones" : "")"
            let words = EffectText(effect: effect, style: .plain)
            let remark = words.remark.map { " – \(MarkdownText.of($0.0))" } ?? ""
            list += "- `\(words.sign)` \(MarkdownText.of(words.words))\(remark) (\(location))\n"
            guard let lines = effect.details(isVerbose: isVerbose)?.map(VisibleText.of) else { continue }
            list += MarkdownText.block(lines, language: "diff").map { "  \($0)\n" }.joined()
        }
        add(list)
        add(shown.restInJSON ?? "")
    }

    /// What the text shows as the outputs of the steps. All of them together have at most `mostRows` lines.
    mutating func addOutputs() {
        let steps = StepTree(record).steps
        let outputs = (isVerbose ? steps : FoldedIterations.folding(steps[...])).flatMap { shown in
            shown.mainOutputs(isAlone: record.steps.count == 1, isVerbose: isVerbose).map { (shown.step.number, $0) }
        }
        guard !outputs.isEmpty else { return }
        add("### Outputs")
        let widest = isVerbose ? Int.max : 500
        func cut(_ line: String) -> String { line.count > widest ? line.prefix(widest) + "…" : line }
        var room = mostRows
        for (index, (step, output)) in outputs.enumerated() {
            guard room > 0 else { return addRest(outputs.count - index, "output") }
            let title = "**\(MarkdownText.of(output.title))** (step \(step))"
            switch output.content {
            case .text(let text):
                add("\(title): \(MarkdownText.of(cut(text)))")
                room -= 1
            case .command(let lines):
                add(title)
                add(MarkdownText.block(lines.prefix(room).map { VisibleText.line(cut($0)) }).joined(separator: "\n"))
                addRest(lines.count - room, "line")
                room -= lines.count
            case .table(let table, let rest):
                var shown = MarkdownTable(table)
                shown.rows = table.rows.prefix(room).map { row in row.map { MarkdownText.of(cut($0.text)) } }
                add(title)
                add(shown.text)
                if table.rows.count > room { addRest(table.rows.count - room, "row") } else { add(rest ?? "") }
                room -= table.rows.count
            }
        }
    }

    mutating func addNotes() {
        let steps = StepTree(record).steps
        let notes = (isVerbose ? steps : FoldedIterations.folding(steps[...])).flatMap { shown in
            shown.remarks.map { note in
                let text = isVerbose ? note.description : SecretPatterns.summarising(note)
                return "- \(MarkdownText.of(text)) (step \(shown.step.number))\n"
            }
        }
        guard !notes.isEmpty else { return }
        add("### Notes")
        add(notes.prefix(mostRows).joined())
        addRest(notes.count - mostRows, "note")
    }

    mutating func addGuards() {
        let guards = record.steps.flatMap { step in CheckedGuard.all(of: step).map { (step: step.number, check: $0) } }
        guard !guards.isEmpty else { return }
        var table = MarkdownTable(titles: ["", "guard", "step", "what was seen"])
        for (step, check) in guards.prefix(mostRows) {
            table.rows.append([
                check.tone.mark, MarkdownText.of(check.verdict.name), "\(step)", MarkdownText.of(check.verdict.detail),
            ])
        }
        add("<details><summary>\(CheckedGuard.summary(guards.map(\.check)))</summary>")
        add(table.text)
        addRest(guards.count - mostRows, "guard")
        add("</details>")
    }

    mutating func addFindings() {
        guard !record.diagnostics.isEmpty else { return }
        add("### Findings in the playbook")
        add(record.diagnostics.prefix(mostRows).map { MarkdownFindings.line(ShownFinding($0)) }.joined())
        addRest(record.diagnostics.count - mostRows, "finding")
    }

    private mutating func addRest(_ count: Int, _ what: String) { add(HumanValue.rest(count, what) ?? "") }

    private static func mark(_ step: StepRecord) -> String {
        switch step.status {
        case .succeeded: "✅"
        case .failed, .refused: "❌"
        case .unknown, .rescued: "⚠️"
        case .undetermined, .may: "❔"
        case .planned: step.effects.isEmpty ? "" : "🔸"
        case .skipped, .notReached: "⏭️"
        case .running: "⏳"
        }
    }

    // GitHub limits a job's summary to one mebibyte, and more rows would not be useful.
    private var mostRows: Int { isVerbose ? .max : 200 }
}

extension StepRow {
    /// Whether its step fails, has an irreversible effect, or grants everything.
    fileprivate var isUrgent: Bool {
        guard case .step(let shown) = self else { return false }
        return shown.hasFailed || shown.step.effects.contains { $0.kind == .destructive || $0.grantsEverything }
    }

    /// The number of its steps.
    fileprivate var count: Int { if case .folded(let folded) = self { folded.steps.count } else { 1 } }
}
