import PlaybookRecord

extension HTMLReport {
    // MARK: What changed

    /// All effects with the state before and after them.
    var changes: Markup {
        let lists = ListedChanges.lists(of: record)
        let bodies = lists.map { list in tree.steps.flatMap { rows(of: $0, in: list) } }
        guard bodies.contains(where: { !$0.isEmpty }) else {
            let isKnown =
                !record.steps.isEmpty && record.cluster != nil && !record.steps.contains { $0.status == .undetermined }
            let words = record.kind == .plan ? "Nothing would change." : "Nothing was changed."
            return isKnown ? section(lists[0].title, "changes", "<p>\(words)</p>\n") : ""
        }
        let ids: [Markup] = ["changes", "not-applied"]
        return .joined(
            zip(lists, zip(ids, bodies)).filter { !$1.1.isEmpty }.map { list, body in
                section(list.title, body.0, "<ul class=\"changes\">\n\(Markup.joined(body.1))</ul>\n")
            })
    }

    private func rows(of shown: ShownStep, in list: ListedChanges) -> [Markup] {
        let all = list.effects(of: shown.step)
        let effects = ShownEffects(all)
        let link: Markup = "<a href=\"#\(anchor(shown.index))\">step \(shown.step.number)</a>"
        let rest = effects.restInJSON.map { words -> Markup in
            "<li><span class=\"sign\"></span><div class=\"faint\">\(words)</div>\(link)</li>\n"
        }
        return effects.indices.map { row(all[$0], link) } + [rest].compactMap { $0 }
    }

    private func row(_ effect: EffectRecord, _ link: Markup) -> Markup {
        let text = EffectText(effect: effect, style: .plain)
        let values: Markup = text.values.map { "<span class=\"values\">\($0)</span>" } ?? ""
        let remark: Markup = text.remark.map { " <em>\($0.0)</em>" } ?? ""
        let warning: Markup = effect.isIrreversible ? " <em>irreversible</em>" : ""
        let lines = (effect.details() ?? []).map { line -> Markup in
            "<span class=\"\(line.hasPrefix("+") ? "good" : line.hasPrefix("-") ? "bad" : "faint")\">\(VisibleText.of(line))</span>\n"
        }
        let diff: Markup = lines.isEmpty ? "" : "<pre>\(Markup.joined(lines))</pre>"
        return """
            <li class="\(Markup(effect.kind.rawValue))"><span class="sign">\(text.sign)</span><div>\
            <span class="subject">\(text.subject)</span> \(values)\(warning)\(remark)\(diff)</div>\(link)</li>

            """
    }

    // MARK: Guards

    var guards: Markup {
        let all = tree.steps.flatMap { shown in CheckedGuard.all(of: shown.step).map { (shown: shown, check: $0) } }
        guard !all.isEmpty else { return "" }
        let rows = all.map { shown, check -> Markup in
            let sign = [.holds: "✓", .warns: "!", .refuses: "✗"][check.verdict.ruling] ?? ""
            let count: Markup = check.count > 1 ? " <small>\(check.count) times</small>" : ""
            return """
                <tr><td><a href="#\(anchor(shown.index))">\(shown.step.number)</a></td>\
                <td class="\(check.tone.markup)">\(sign) \(check.verdict.ruling.rawValue)</td>\
                <td><code>\(check.verdict.name)</code>\(count)</td><td>\(check.verdict.detail)</td></tr>

                """
        }
        let isOpen: Markup = all.contains { $0.check.verdict.ruling != .holds } ? " open" : ""
        return section(
            "Guards", "guards",
            """
            <details\(isOpen)><summary>\(CheckedGuard.summary(all.map(\.check)))</summary>
            <div class="scroll"><table><thead><tr><th>step</th><th>ruling</th><th>guard</th>\
            <th>what was seen</th></tr></thead>
            <tbody>
            \(Markup.joined(rows))\
            </tbody></table></div></details>

            """)
    }

    // MARK: Steps

    var steps: Markup { section("Steps", "steps", .joined(StepRow.all(of: tree.steps).map(cards))) }

    private func cards(_ row: StepRow) -> Markup {
        switch row {
        case .step(let shown): return card(shown)
        case .folded(let folded):
            return """
                <details class="step"><summary><b>\(folded.title)</b> <span class="result">\(folded.result)</span>\
                </summary>
                \(Markup.joined(folded.steps.map(card)))</details>

                """
        }
    }

    private func card(_ shown: ShownStep) -> Markup {
        let body = details(shown)
        let attributes: Markup = """
            class="step \(shown.sign.tone.markup)\(Self.indent(shown))" id="\(anchor(shown.index))"
            """
        let time: Markup = shown.time.map { "<span class=\"time\">\($0)</span>" } ?? ""
        let action: Markup = shown.action.map { " <code>\($0)</code>" } ?? ""
        let head: Markup = """
            \(Self.mark(shown))<b>\(shown.step.number). \(shown.title)</b>\(action) \
            <span class="result">\(shown.result)</span>\(time)
            """
        guard !body.source.isEmpty else { return "<div \(attributes)>\(head)</div>\n" }
        // Why a step is uncertain or changes nothing is part of a plan.
        let isOpen: Markup = shown.step.hasFailed || record.kind == .plan ? " open" : ""
        return """
            <details \(attributes)\(isOpen)><summary>\(head)</summary>
            \(body)</details>

            """
    }

    private func details(_ shown: ShownStep) -> Markup {
        let error: Markup =
            shown.error.map { failure in
                let help: Markup = failure.detachedHelp.map { "<p class=\"help\">\($0)</p>" } ?? ""
                return "<p class=\"\(shown.isCalm ? "because" : "error")\">\(failure.message)</p>\(help)\n"
            } ?? ""
        let notes = shown.remarks.map { "<p class=\"note\">\($0.description)</p>\n" as Markup }
        return error + consequence(shown) + .joined(shown.outputs.map(output)) + .joined(notes)
    }

    /// Why a failure did not end the run.
    private func consequence(_ shown: ShownStep) -> Markup {
        guard shown.step.hasFailed, !shown.isGroup, shown.isRescued || shown.isContinued else { return "" }
        return shown.isRescued
            ? "<p class=\"because\">The rescue steps of its group ran after this failure, and the run continued.</p>\n"
            : "<p class=\"because\">The run continued after this failure, as the playbook allows.</p>\n"
    }

    private func output(_ output: ShownOutput) -> Markup {
        switch output.content {
        case .text(let text): return "<p><span class=\"key\">\(output.title)</span> \(text)</p>\n"
        case .command(let lines):
            return "<p class=\"key\">\(output.title)</p>\n<pre>\(lines.joined(separator: "\n"))</pre>\n"
        case .table(let table, let rest):
            let more: Markup = rest.map { "<p class=\"faint\">\($0)</p>" } ?? ""
            return "<p class=\"key\">\(output.title)</p>\n\(HTMLPage.table(table))\(more)\n"
        }
    }
}
