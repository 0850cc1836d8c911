import PlaybookLanguage
import PlaybookRecord
import PlaybookReports
import Testing

@Suite struct PrometheusReportTests {
    private func value(_ name: String, _ text: String, _ label: String = "") -> String? {
        text.split(separator: "\n").first { $0.hasPrefix("etcd_playbook_\(name){") && $0.contains(label) }
            .flatMap { $0.split(separator: " ").last.map(String.init) }
    }

    private func run(_ verdict: Verdict, at seconds: Int64, _ steps: [StepRecord] = []) -> RunRecord {
        var record = SampleRecords.run(steps, verdict: verdict)
        record.run.ended = Timestamp(milliseconds: seconds * 1000)
        return record
    }

    private var snapshot: StepRecord {
        var step = SampleRecords.step(1, "Back up", "snapshot", .succeeded)
        step.outputs = [RecordedOutput(name: "bytes", value: .size(4096))]
        return step
    }

    @Test("A context's cluster with a new ID replaces its old series, and leaves those of other contexts")
    func restoredCluster() {
        var text: String?
        for (context, id) in [("production", "aaaa"), ("staging", "bbbb"), ("production", "cccc")] {
            var record = run(id == "cccc" ? .failed : .done, at: 100)
            record.context = context
            record.cluster?.id = id
            text = PrometheusReport.render(record, previous: text)
        }
        let successes = ["aaaa", "bbbb", "cccc"].map { value("last_success_timestamp_seconds", text ?? "", $0) }
        #expect(successes == [nil, "100.000", "100.000"], "\(text ?? "")")
    }

    @Test("An alert stays until a run resolves or accepts its condition, also if the record has a secret")
    func conditions() throws {
        var troubled = run(.done, at: 100)
        troubled.attention = [.quotaNearlyFull, .massDeletion].map { Attention($0, "a cause", help: "a step") }
        let previous = PrometheusReport.render(troubled, previous: nil)
        let redactor = Redactor()
        redactor.register(Secret(Array("Xr7pQ2mz".utf8)))
        for resolves in [false, true] {
            var record = run(.failed, at: 200)
            record.error = FailureRecord(kind: "failed", message: "Xr7pQ2mz was refused")
            let text = try ReportFormat.prometheus.render(
                record, redactor, previous: previous, resolvesConditions: resolves)
            #expect(value("attention", text, "quota-nearly-full") == (resolves ? "0" : "1"))
            #expect(value("attention", text, "mass-deletion") == "0")
        }
        var accepting = run(.failed, at: 300)
        accepting.raise([Attention(.quotaNearlyFull, "a cause", help: "a step")], accepting: [.quotaNearlyFull])
        #expect(value("attention", PrometheusReport.render(accepting, previous: previous), "quota-nearly-full") == "0")
    }

    @Test("A run tells when it ended, how, how long it took, what was given back and how large the snapshot is")
    func success() {
        let text = PrometheusReport.render(run(.done, at: 100, [snapshot, SampleRecords.defragmented]), previous: nil)
        #expect(value("last_run_timestamp_seconds", text) == "100.000")
        #expect(value("last_success_timestamp_seconds", text) == "100.000")
        #expect(value("last_exit_code", text) == "0")
        #expect(value("duration_seconds", text) == "3.400")
        #expect(value("step_failures", text) == "0")
        #expect(value("snapshot_size_bytes", text) == "4096")
        #expect(value("reclaimed_bytes", text, "member=\"m2\"") == "4276224")
        #expect(value("reclaimed_bytes", text, "member=\"m3\"") == "0")
        #expect(text.contains("{playbook=\"rolling\",cluster=\"cdf818194e3a8c32\"} 100.000\n"))
        #expect(PrometheusReport.mayReplace(text))
    }

    @Test("Each metric is introduced once, with its type, before its samples")
    func form() {
        let text = PrometheusReport.render(run(.done, at: 1, [snapshot, SampleRecords.defragmented]), previous: nil)
        var current = ""
        var introduced: Set<String> = []
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ")
            if line.hasPrefix("# HELP ") { #expect(introduced.insert(String(words[2])).inserted) }
            if line.hasPrefix("# TYPE ") { current = String(words[2]) }
            if !line.hasPrefix("#") { #expect(line.hasPrefix(current + "{")) }
        }
        #expect(introduced.count == 8 && text.hasSuffix("\n"))
    }

    @Test(
        "The time of the last success and the last snapshot's size outlive every other end of a run",
        arguments: Verdict.allCases.filter { $0 != .done })
    func failure(verdict: Verdict) {
        let good = PrometheusReport.render(run(.done, at: 100, [snapshot]), previous: nil)
        let bad = PrometheusReport.render(run(verdict, at: 200), previous: good)
        #expect(value("last_run_timestamp_seconds", bad) == "200.000")
        #expect(value("last_success_timestamp_seconds", bad) == "100.000")
        #expect(value("snapshot_size_bytes", bad) == "4096")
        #expect(value("last_exit_code", bad) == "\(verdict.exitCode)")
        let again = PrometheusReport.render(run(.done, at: 300), previous: bad)
        #expect(value("last_success_timestamp_seconds", again) == "300.000")
    }

    @Test("A run that never succeeded says 0, so that an alert on its age fires")
    func never() {
        #expect(
            value("last_success_timestamp_seconds", PrometheusReport.render(run(.failed, at: 5), previous: nil)) == "0")
    }

    @Test("A run that reached no cluster, or could not read its playbook, keeps the labels of the last")
    func unreachable() {
        let good = PrometheusReport.render(run(.done, at: 100), previous: nil)
        var lost = run(.unreachable, at: 200)
        lost.cluster = nil
        lost.playbook.name = ""
        let bad = PrometheusReport.render(lost, previous: good)
        #expect(bad.split(separator: "\n").count == good.split(separator: "\n").count)
        #expect(bad.contains("last_run_timestamp_seconds{playbook=\"rolling\",cluster=\"cdf818194e3a8c32\"} 200.000"))
        // The other way round nothing of the run without a cluster stays.
        lost.playbook.name = "rolling"
        let first = PrometheusReport.render(lost, previous: nil)
        #expect(first.contains("cluster=\"\""))
        #expect(!PrometheusReport.render(run(.done, at: 300), previous: first).contains("cluster=\"\""))
        // The same for a run that could not read its playbook, once a run succeeds.
        lost.playbook.name = ""
        let unnamed = PrometheusReport.render(lost, previous: nil)
        #expect(unnamed.contains("playbook=\"\""))
        let failed = PrometheusReport.render(run(.failed, at: 300), previous: unnamed)
        #expect(!PrometheusReport.render(run(.done, at: 400), previous: failed).contains("playbook=\"\""))
    }

    @Test("Series of another playbook in the file stay, and a name with quotes is read back")
    func others() {
        var odd = run(.done, at: 100)
        odd.playbook.name = "a \"b\\c\"\nd},e=\"f"
        let first = PrometheusReport.render(odd, previous: nil)
        let both = PrometheusReport.render(run(.failed, at: 200), previous: first)
        #expect(both.contains("playbook=\"a \\\"b\\\\c\\\"\\nd},e=\\\"f\""))
        #expect(both.split(separator: "\n").count { $0.hasPrefix("etcd_playbook_last_exit_code{") } == 2)
        odd.run.ended = Timestamp(milliseconds: 300_000)
        odd.verdict = .failed
        let third = PrometheusReport.render(odd, previous: both)
        #expect(value("last_success_timestamp_seconds", third, "b\\\\c") == "100.000")
    }

    private func series(_ text: String) -> Set<Substring> {
        Set(text.split(separator: "\n").filter { !$0.hasPrefix("#") }.compactMap { $0.split(separator: " ").first })
    }

    // node_exporter reads the files of a folder as one text, and drops one of two equal series.
    @Test("A playbook that is scheduled twice has series of its own in each file; those of the first file stay")
    func scheduledTwice() {
        let nightly = PrometheusReport.render(run(.done, at: 100, [snapshot]), previous: nil)
        let folder = MetricsFolder(file: "hourly.prom", others: ["node_x 1\n" + nightly])
        let first = PrometheusReport.render(run(.done, at: 200, [snapshot]), previous: nil, folder: folder)
        #expect(series(nightly).isDisjoint(with: series(first)) && series(first).count == series(nightly).count)
        #expect(
            first.contains("{playbook=\"rolling\",cluster=\"cdf818194e3a8c32\",file=\"hourly.prom\"} 200.000\n"))
        let failed = PrometheusReport.render(run(.failed, at: 300), previous: first, folder: folder)
        #expect(value("last_success_timestamp_seconds", failed) == "200.000")
        #expect(value("snapshot_size_bytes", failed) == "4096")
        let again = PrometheusReport.render(
            run(.done, at: 400, [snapshot]), previous: nightly, folder: .init(file: "nightly.prom", others: [failed]))
        #expect(series(again) == series(nightly))
    }

    @Test("Two files that the first release wrote with equal series differ after the next run")
    func equalFiles() {
        let old = PrometheusReport.render(run(.done, at: 100), previous: nil)
        let new = PrometheusReport.render(
            run(.failed, at: 200), previous: old, folder: .init(file: "a.prom", others: [old]))
        #expect(series(new).isDisjoint(with: series(old)))
        #expect(value("last_success_timestamp_seconds", new) == "100.000")
    }

    @Test("Files of other playbooks and other clusters change no labels")
    func otherFiles() {
        var other = run(.done, at: 100)
        other.playbook.name = "backup"
        var elsewhere = run(.done, at: 100)
        elsewhere.cluster?.id = "1"
        let others = [other, elsewhere].map { PrometheusReport.render($0, previous: nil) } + ["hello", ""]
        let text = PrometheusReport.render(
            run(.done, at: 200), previous: nil, folder: .init(file: "a.prom", others: others))
        #expect(text == PrometheusReport.render(run(.done, at: 200), previous: nil))
    }

    // node_exporter skips a metric in a second file if its help text differs, as between releases of this program.
    @Test("The help texts are those of the release that has introduced them")
    func helpTexts() {
        let text = PrometheusReport.render(run(.done, at: 1, [snapshot, SampleRecords.defragmented]), previous: nil)
        let texts = text.split(separator: "\n").filter { $0.hasPrefix("# HELP ") }
            .map { $0.split(separator: " ", maxSplits: 3).last ?? "" }
        #expect(
            texts == [
                "When the last run ended.", "When a run last succeeded; 0 if no run has succeeded yet.",
                "The exit code of the last run.", "How long the last run took.",
                "How many steps of the last run did not succeed.", "The size of the last snapshot that was taken.",
                "Bytes that a member returned to its file system in the last run.",
                "Whether the last run found this trouble, and the playbook does not accept it.",
            ])
    }

    @Test("A file that holds something else is not ours to replace", arguments: ["up 1\n", "hello", "node_x{} 1"])
    func foreign(text: String) { #expect(!PrometheusReport.mayReplace(text)) }
}
