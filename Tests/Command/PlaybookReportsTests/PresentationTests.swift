import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import PlaybookReports
import Testing

@Suite struct PresentationTests {
    private let record = SampleRecords.run([SampleRecords.defragmented])

    @Test("JSON has no presentation, and the catalog restores it")
    func readBack() throws {
        let json = try JSONReport.render(record, Redactor())
        #expect(!json.contains("presentation"))
        let decoded = try JSONDecoder().decode(RunRecord.self, from: Data(json.utf8))
        #expect(Catalog.all.addingPresentations(to: decoded).steps[0].presentation.has(.reclaimsSpace))
    }

    @Test("Redaction keeps the presentation, even if a secret is a part of it")
    func redacted() throws {
        let redactor = Redactor()
        redactor.register(Secret(Array("hunter22".utf8)))
        redactor.register(Secret(Array("reclaimsSpace".utf8)))
        var record = record
        record.warnings = ["hunter22"]
        record.steps[0].presentation = ActionPresentation(traits: [.reclaimsSpace], verboseOutputs: ["hunter22"])
        let clean = try redactor.redact(record)
        #expect(clean.warnings == ["***"])
        #expect(clean.steps[0].presentation == record.steps[0].presentation)
    }

    @Test("A report follows the presentation, whatever the action is called")
    func renamed() {
        let metrics = PrometheusReport.render(record, previous: nil)
        var record = record
        record.steps[0].action = "shrink"
        #expect(PrometheusReport.render(record, previous: nil) == metrics)
        record.steps[0].presentation = .standard
        #expect(PrometheusReport.render(record, previous: nil) != metrics)
    }

    @Test("A presentation names only outputs that its action has")
    func outputs() {
        for action in Catalog.all.actions {
            let name = action.name
            let unknown = action.presentation.verboseOutputs.subtracting(action.declaration.outputs.map(\.name))
            #expect(unknown.isEmpty, "\(name)")
        }
    }
}
