import Foundation
import PlaybookEngine
import Testing

@Suite("The table of faults")
struct FaultTableTests {
    @Test("docs/tasks/upgrading.md shows the list that the tool uses")
    func page() throws {
        let path = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../../docs/tasks/upgrading.md"
        )
        .path
        let page = try String(contentsOfFile: path, encoding: .utf8)
        #expect(page.contains(ServerFault.table), "the table must be:\n\(ServerFault.table)")
    }
}
