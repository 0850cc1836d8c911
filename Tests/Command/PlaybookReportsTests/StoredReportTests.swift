import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookRecord
import PlaybookReports
import Testing

/// The first release wrote these files.
@Suite("Files of version 1")
struct StoredReportTests {
    private static func data(_ name: String) throws -> Data {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../StoredFiles/version-1/\(name)")
        return try Data(contentsOf: file.standardizedFileURL)
    }

    private static func storedRun() throws -> RunRecord {
        Catalog.all.addingPresentations(to: try JSONDecoder().decode(RunRecord.self, from: data("kept.json")))
    }

    @Test("A saved plan is read, and is the plan that it was")
    func plan() throws {
        let saved = try JSONDecoder().decode(SavedPlan.self, from: Self.data("kept.plan"))
        #expect(saved.plan.playbook.name == "kept")
        #expect(saved.plan.cluster?.members.map(\.name) == ["m1"])
        #expect(saved.plan.steps.flatMap(\.effects).count >= 8)
        #expect(saved.savedPlan == 1 && saved.review == nil)
        #expect(TextReport.render(Catalog.all.addingPresentations(to: saved.plan)).contains("m1"))
    }

    @Test("A JSON report is read, and told in every format")
    func report() throws {
        let record = try Self.storedRun()
        #expect(record.verdict == .failed)
        let text = TextReport.render(record, style: ReportStyle(isVerbose: true))
        #expect(text.contains("leader") && text.contains("healthy") && text.contains("kept/rescued"))
        for format in ReportFormat.ofRuns { #expect(!(try format.render(record, Redactor())).isEmpty) }
    }

    @Test("A metrics file keeps the time of the last success")
    func metrics() throws {
        var record = try Self.storedRun()
        record.playbook.name = "good"
        let previous = String(decoding: try Self.data("good.prom"), as: UTF8.self)
        #expect(PrometheusReport.mayReplace(previous))
        let text = PrometheusReport.render(record, previous: previous)
        let success = "etcd_playbook_last_success_timestamp_seconds{playbook=\"good\",cluster=\"d1cfaf999eb97a2a\"} "
        #expect(text.contains(success + "1798030596.796\n"))
        #expect(text.contains("etcd_playbook_last_exit_code{playbook=\"good\",cluster=\"d1cfaf999eb97a2a\"} 1\n"))
    }
}
