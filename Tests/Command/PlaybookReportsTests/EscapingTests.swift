import PlaybookRecord
import PlaybookReports
import Testing

/// Swift takes a sign and the combining mark after it for one character. The programs that read reports do not.
@Suite struct EscapingTests {
    private static let mark = "\u{301}"

    private func named(_ name: String) -> RunRecord {
        var record = SampleRecords.run([])
        record.playbook = PlaybookIdentity(name: name, path: name, digest: "00")
        return record
    }

    private func has(_ text: String, _ part: String) -> Bool { text.utf8.firstRange(of: part.utf8) != nil }

    @Test(
        "A label of a metric is escaped, and is read back by the next run",
        arguments: [
            ("a\"\(mark)", "a\\\"\(mark)"), ("a\\\(mark)", "a\\\\\(mark)"), ("a\r\nb", "a\r\\nb"), (mark, mark),
        ])
    func prometheus(name: String, escaped: String) throws {
        let text = PrometheusReport.render(named(name), previous: nil)
        #expect(has(text, "{playbook=\"\(escaped)\","), "\(text)")
        let samples = try #require(PrometheusSample.parse(text))
        #expect(!samples.isEmpty && samples.allSatisfy { $0["playbook"] == name })
    }

    @Test("A property of a workflow command ends nowhere else")
    func workflowCommand() {
        let text = GitHubReport.render(named("a,\(Self.mark):\(Self.mark)%\(Self.mark)"))
        #expect(has(text, "title=a%2C\(Self.mark)%3A\(Self.mark)%25\(Self.mark)::"), "\(text)")
    }

    @Test("Markdown has no code span that ends early, and no link")
    func markdown() {
        let text = MarkdownReport.render(
            named("`\(Self.mark)<b> http://\(Self.mark)a www.\(Self.mark)a GH-1\(Self.mark)"))
        for part in ["<b>", "://", "www.", "GH-1"] { #expect(!has(text, part), "\(text)") }
    }

    @Test("A fence is longer than the backticks of a value")
    func fence() {
        var step = SampleRecords.step(1, "put", "put", .planned)
        step.effects = [SampleRecords.put(.planned)]
        step.effects[0].diff = ["+ \u{600}````\(Self.mark)"]
        #expect(has(MarkdownReport.render(SampleRecords.plan([step])), "  `````diff\n"))
    }

    @Test("HTML, XML and JSON escape their signs", arguments: [ReportFormat.html, .junit, .json])
    func markup(format: ReportFormat) throws {
        let text = try format.render(HostileRecords.everywhere("x\"\(Self.mark)<\(Self.mark)"), Redactor())
        #expect(!has(text, "x\""))
        #expect(has(text, format == .json ? "x\\\"\(Self.mark)" : "x&quot;\(Self.mark)&lt;\(Self.mark)"))
    }

    @Test("The name that confirms a plan is one word for a shell")
    func confirmation() {
        var record = SampleRecords.plan([])
        record.playbook.name = "a'\(Self.mark); b"
        record.confirmation = .name
        #expect(has(TextReport.render(record), "--confirm 'a'\\''\(Self.mark); b'"))
    }
}
