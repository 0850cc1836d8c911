import PlaybookRecord
import PlaybookReports
import Testing

/// What a reviewer sees of a long plan.
@Suite struct LongPlanTests {
    private var brief: ReportStyle {
        var style = ReportStyle()
        style.isBrief = true
        return style
    }

    private func deletion(_ key: String, _ kind: EffectKind) -> EffectRecord {
        EffectRecord(Effect(key, .key(KeyText(Array(key.utf8))), before: "1 byte"), kind: kind, outcome: .planned)
    }

    private func additions(_ count: Int) -> [EffectRecord] {
        Array(repeating: SampleRecords.put(.planned), count: count)
    }

    /// A read of a marker, and a skipped block with one step, for each migration.
    private func migrations(_ count: Int) -> [StepRecord] {
        (0..<count).flatMap { index -> [StepRecord] in
            var marker = SampleRecords.step(3 * index + 1, "marker", "get", .planned)
            marker.id = "marker"
            var put = SampleRecords.step(3 * index + 3, "write \(index)", "put", .skipped)
            put.parent = 3 * index + 2
            put.error = FailureRecord(kind: "skipped", message: "its group is skipped")
            return [marker, SampleRecords.step(3 * index + 2, "migration \(index)", "block", .skipped), put]
        }
    }

    @Test("A list that is cut begins with the deletions, and counts the rest by kind")
    func deletionsFirst() throws {
        var step = SampleRecords.step(1, "sync", "sync", .planned)
        step.effects = additions(250) + [deletion("/single", .write), deletion("/gone", .destructive)]
        let plan = SampleRecords.plan([step])
        let texts = [TextReport.render(plan, style: brief), MarkdownReport.render(plan), HTMLReport.render(plan)]
        for (text, omitted) in zip(texts, [202, 52, 202]) {
            let places = try ["key /gone", "key /single", "key /a"].map {
                try #require(text.firstRange(of: $0)).lowerBound
            }
            #expect(places == places.sorted())
            #expect(text.contains("and \(omitted) more (\(omitted) additions)"))
        }
    }

    @Test("Deletions that cannot be folded leave some lines to each other kind")
    func noKindHidesAnother() {
        var step = SampleRecords.step(1, "sync", "sync", .planned)
        step.effects = additions(250) + [deletion("/single", .write)]
        step.effects += (0...60).map { deletion("/\($0)/\($0 + 100)", .destructive) }
        let text = TextReport.render(SampleRecords.plan([step]), style: brief)
        #expect(text.contains("key /single") && text.contains("key /a"))
        #expect(text.contains("and 262 more (17 irreversible changes, 245 additions); see --verbose"), "\(text)")
    }

    @Test("Markdown keeps the irreversible step that follows hundreds of others")
    func laterStep() {
        var steps = (1...300).map { SampleRecords.step($0, "add", "put", .planned) }
        for index in steps.indices { steps[index].effects = additions(1) }
        steps[299].effects = [deletion("/gone", .destructive)]
        let text = MarkdownReport.render(SampleRecords.plan(steps))
        #expect(text.contains("| 300. add |") && text.contains("key /gone") && text.contains("and 100 more steps"))
    }

    @Test("The verbose form has every effect and every step", arguments: [ReportFormat.text, .markdown])
    func verbose(format: ReportFormat) throws {
        var step = SampleRecords.step(601, "sync", "sync", .planned)
        step.effects = additions(250)
        let plan = SampleRecords.plan(migrations(200) + [step])
        let text = try format.render(plan, Redactor(), style: ReportStyle(isVerbose: true))
        #expect(text.ranges(of: "key /a").count == 250 && text.ranges(of: "migration ").count == 200)
    }

    @Test("200 applied migrations fit on a screen, and JSON keeps every step")
    func folded() throws {
        let plan = SampleRecords.plan(migrations(200))
        for text in [TextReport.render(plan, style: brief), MarkdownReport.render(plan)] {
            #expect(text.contains("steps 1 to 600") && text.contains("200 unchanged, 400 skipped"), "\(text)")
            #expect(!text.contains("migration "))
        }
        #expect(TextReport.render(plan, style: brief).split(separator: "\n").count < 24)
        #expect(try JSONReport.render(plan).ranges(of: "migration ").count == 200)
    }

    @Test("A step with an effect, a note, a warning or a result stays, and so does its group")
    func notFolded() {
        var steps = migrations(20)
        steps[2].effects = additions(1)
        steps[11].notes = ["a note"]
        steps[20].guards = [GuardVerdict("g", .warns, "a warning")]
        steps[29].status = .succeeded
        steps[29].outputs = [RecordedOutput(name: "answer", value: .integer(42))]
        let text = TextReport.render(SampleRecords.run(steps), style: brief)
        #expect(text.matches(of: /migration (\d+)/).map(\.1) == ["0", "3", "6", "9"], "\(text)")
        for part in ["key /a", "a note", "a warning", "answer: 42"] { #expect(text.contains(part)) }
    }

    @Test(
        "Only a plan whose steps are known and allowed is green",
        arguments: [
            (StepRecord.Status.planned, Verdict.done, true), (.undetermined, .done, false), (.failed, .done, false),
            (.planned, .changesPending, false),
        ])
    func green(status: StepRecord.Status, verdict: Verdict, isGreen: Bool) {
        let plan = SampleRecords.plan([SampleRecords.step(1, "a", "put", status)], verdict: verdict)
        let clusters = Page(ClustersRecord([.init(context: "a", exitCode: plan.exitCode, report: plan)]))
        for text in [MarkdownReport.render(plan), Page(PlansRecord([plan], skipped: [])).markdown, clusters.markdown] {
            #expect(text.hasPrefix("## ✅") == isGreen, "\(text)")
        }
        #expect(TextReport.render(plan, style: ReportStyle(usesColour: true)).contains("[32mPlan:") == isGreen)
        #expect(clusters.text().contains("OK") == isGreen)
    }
}
