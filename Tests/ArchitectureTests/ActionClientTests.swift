import Foundation
import Testing

@Suite("Clients of actions")
struct ActionClientTests {
    // The compiler keeps the run's client inside `ChangeExecutor`. It cannot stop an action from opening a second connection.
    @Test("No action names the type of an unguarded client")
    func unguarded() throws {
        let files = try Repository.files("Sources/Playbooks/PlaybookActions", endings: [".swift"])
        #expect(!files.isEmpty)
        let pattern = #"(?<!import )\b(with)?Etcd(V2)?Client\b"#
        #expect(files.filter { $0.text.range(of: pattern, options: .regularExpression) != nil }.map(\.path) == [])
    }
}
