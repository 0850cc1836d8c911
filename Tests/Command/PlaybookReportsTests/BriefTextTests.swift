import PlaybookRecord
import PlaybookReports
import Testing

@Suite struct BriefTextTests {
    private func style(_ typed: String = "do get") -> ReportStyle {
        var style = ReportStyle()
        style.isBrief = true
        style.invocation = Invocation(typed.split(separator: " ").map(String.init))
        style.invocation.isSingleStep = true
        return style
    }

    private func refusal(_ failure: FailureRecord) -> RunRecord {
        SampleRecords.run([SampleRecords.step(1, "delete", "delete", .notReached)], verdict: .refused, error: failure)
    }

    @Test("The next command gets the connection flags, before the command of a step")
    func flags() {
        var style = style()
        style.invocation.connection = [["--endpoints", "a:1"], ["--cacert", "a$b"]]
        var failure = FailureRecord(kind: "failed", message: "m")
        failure.remedy = Remedy(command: ["do", "restart", "--", "ssh"])
        let text = TextReport.render(refusal(failure), style: style)
        #expect(text.hasSuffix("\nnext: etcd-playbook do restart --endpoints a:1 --cacert 'a$b' -- ssh\n"), "\(text)")
    }

    @Test(
        "A command that may have a secret is not repeated for its confirmation",
        arguments: [
            "do txn then=s3cr", "run a --set b=s3cr", "del a --user r:s3cr", "del a --password s3cr", "do x -- s3cr",
            "del a --user=r:s3cr", "del a --forward s3cr",
        ])
    func notRepeated(typed: String) {
        let failure = FailureRecord(kind: "refused", message: "m", help: "add --confirm", next: .confirm)
        let text = TextReport.render(refusal(failure), style: style(typed))
        #expect(!text.contains("s3cr") && text.hasSuffix("help: add --confirm\n"), "\(text)")
    }

    @Test("Whoever is asked for --confirm sees the warnings of the guards")
    func warnedBeforeConfirmation() {
        var record = refusal(FailureRecord(kind: "refused", message: "m", help: "add --confirm", next: .confirm))
        record.steps[0].guards = [GuardVerdict("removable", .warns, "a link is unknown")]
        #expect(TextReport.render(record, style: style()).contains("warning: a link is unknown"))
    }

    @Test("A command that could reach another cluster gives way to the help, without the words that introduce it")
    func withheld() {
        var style = style("resume last")
        var failure = FailureRecord(kind: "unreachable", message: "m", help: "log in")
        style.invocation.connection = nil
        failure.remedy = Remedy(help: "run the command below", command: ["health"])
        #expect(
            MessageText.error(failure, style: style) == "error: m\nhelp: log in\n")
    }

    @Test("A remedy is redacted in text, and is no part of JSON")
    func remedy() throws {
        var failure = FailureRecord(kind: "refused", message: "m")
        failure.remedy = Remedy(help: "plainer Xk29fQ7z")
        let redactor = Redactor()
        redactor.register(Secret(Array("Xk29fQ7z".utf8)))
        #expect(try ReportFormat.text.render(refusal(failure), redactor, style: style()).contains("plainer ***"))
        #expect(try !ReportFormat.json.render(refusal(failure), redactor).contains("plainer"))
    }

    @Test(
        "A value is text without secrets or control characters, unless it is binary",
        arguments: [
            ("a\n b\n", "k\n  a\n   b\n"), ("\u{1B}Xk29\nfQ7z", "k  \\u{1B}***\n"), ("k8s\0", "k  hex:6b387300\n"),
        ])
    func values(value: String, expected: String) throws {
        var step = SampleRecords.step(1, "get", "get", .succeeded)
        step.outputs = [
            RecordedOutput(name: "keys", value: .list([.text("k")])),
            RecordedOutput(name: "values", value: .list([.text("\(KeyText(Array(value.utf8)))")])),
        ]
        let redactor = Redactor()
        redactor.register(Secret(Array("Xk29\nfQ7z".utf8)))
        #expect(try ReportFormat.text.render(SampleRecords.run([step]), redactor, style: style()) == expected)
    }

    @Test("Only messages that say the same are joined")
    func merged() {
        let a = MemberReference(id: "8211f1d0f64f3269", name: "a")
        let b = MemberReference(id: "91bc3c398fb3c146", name: "b")
        let subjects = MessageSubjects(members: [a, b], urls: ["https://etcd-0:2379", "https://etcd-0:23790"])
        #expect(subjects.joining(["\(b) is down", "\(a) is down"]) == ["\(a) and \(b) are down"])
        #expect(subjects.joining(["no etcd-0:23790", "no etcd-0:2379"]) == ["no etcd-0:2379 and etcd-0:23790"])
        let different = ["\(a) cannot reach \(b)", "\(b) cannot reach \(a)", "\(a) fills 80%", "\(b) fills 90%"]
        #expect(subjects.joining(different) == different)
        // These only look like members and addresses.
        let keys = [
            "job (0123abcd) has a lease", "job (4567abcd) has a lease", "db.a:5432 is kept", "db.b:5432 is kept",
        ]
        #expect(subjects.joining(keys) == keys)
    }
}
