import PlaybookLanguage
import PlaybookRecord
import PlaybookReports
import Testing

@Suite struct OfferedCommandTests {
    private func style(_ connection: [[String]]?) -> ReportStyle {
        var style = ReportStyle()
        style.isBrief = true
        style.invocation.connection = connection
        return style
    }

    /// A run that names the command in a warning, in a note and in its help.
    private func record(naming command: RepairCommand) -> RunRecord {
        var step = SampleRecords.step(1, "a", "put", .succeeded)
        step.started = Timestamp(milliseconds: 1)
        step.notes = ["then use \(command), if you can"]
        let failure = FailureRecord(kind: "failed", message: "m", help: "use \(command); or wait")
        var record = SampleRecords.run([step], verdict: .failed, error: failure)
        record.warnings = ["run \(command)"]
        return record
    }

    private func commands(in text: String) -> [Substring] { text.matches(of: /etcd-playbook .*/).map(\.output) }

    @Test("A command in a note, a warning or a help gets the connection flags", arguments: RepairCommand.allCases)
    func connected(command: RepairCommand) {
        let text = TextReport.render(record(naming: command), style: style([["--endpoints", "a:1"]]))
        let line = "\(command)\(command == .breakLock ? " RUN_ID" : "") --endpoints a:1"
        #expect(commands(in: text).map(String.init) == [line, line, line], "\(text)")
    }

    @Test("Without flags the sentence stays, and a command that could reach another cluster is only named")
    func unconnected() {
        let record = record(naming: .rebuild)
        #expect(TextReport.render(record, style: style([])).contains("help: use etcd-playbook do rebuild; or wait"))
        let text = TextReport.render(record, style: style(nil))
        #expect(commands(in: text) == [] && text.contains("help: use \"do rebuild\"; or wait"), "\(text)")
    }

    @Test("A document only names the command", arguments: [ReportFormat.markdown, .html])
    func documents(format: ReportFormat) throws {
        let document = try format.render(record(naming: .disarmAlarm), Redactor())
        #expect(document.contains("do alarm-disarm") && !document.contains("etcd-playbook do"))
    }

    @Test("A command in the stored help of an earlier run keeps its arguments")
    func storedArguments() {
        let remedy = Remedy(help: "clear the alarm", command: RepairCommand.disarmAlarm.words + ["alarm=NOSPACE"])
        var record = SampleRecords.run([SampleRecords.defragmented])
        // A run of 0.8.0 has the same words among its warnings.
        var earlier = record
        earlier.warnings = [RunWarning("the alarm is active; \(remedy.sentence)")]
        record.attention = [Attention(.noSpaceAlarm, "the alarm is active", help: remedy.sentence)]
        for record in [record, earlier] {
            let text = TextReport.render(record, style: style([["--context", "prod"]]))
            #expect(commands(in: text) == ["etcd-playbook do alarm-disarm alarm=NOSPACE --context prod"], "\(text)")
        }
    }

    @Test("Among several clusters, a command gets the context of its own cluster")
    func severalClusters() {
        var failed = ClustersRecord.Cluster(context: "b", exitCode: 1)
        failed.error = FailureRecord(kind: "failed", message: "m", help: Remedy.neverStarted("1f").sentence)
        var finding = Finding(.quota, [], "full", figures: "f", now: "n", later: "l")
        finding.remedy = .noSpace
        var diagnosed = ClustersRecord.Cluster(context: "c", exitCode: 1)
        diagnosed.diagnosis = DiagnosisRecord()
        diagnosed.diagnosis?.findings = [finding]
        let text = Page(ClustersRecord([failed, diagnosed])).text()
        #expect(
            commands(in: text) == [
                "etcd-playbook do member-remove member=id:1f --context b",
                "etcd-playbook run space-recovery --context c",
            ], "\(text)")
    }

    @Test(
        "The short form names the cluster if the change needs a confirmation",
        arguments: [(EffectKind.destructive, true), (.blocking, true), (.write, false)], [true, false])
    func namedCluster(change: (kind: EffectKind, isNamed: Bool), isSingleStep: Bool) {
        var step = SampleRecords.step(1, "a", "delete", .succeeded)
        step.effects = [SampleRecords.put(.done)]
        step.effects[0].kind = change.kind
        var record = SampleRecords.run([step])
        record.cluster?.context = "prod"
        var style = style([])
        style.invocation.isSingleStep = isSingleStep
        let text = TextReport.render(record, style: style)
        #expect(text.hasPrefix("Cluster prod, etcd 3.4.23, 3 members\n") == change.isNamed, "\(text)")
    }
}
