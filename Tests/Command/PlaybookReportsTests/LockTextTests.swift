import PlaybookRecord
import PlaybookReports
import Testing

@Suite("The lock of a run, for people")
struct LockTextTests {
    @Test("Nothing that stands in the key moves the cursor: anybody may have written it")
    func hostileHolder() throws {
        var holder = LockHolder(run: "r\u{1B}[2J", playbook: "p\u{9B}31m", person: JournalPerson())
        holder.user = "u\u{7}"
        holder.host = "h\u{202E}"
        holder.step = "1\n, \"s\""
        let text = Page(LockRecord(key: "/k\u{1B}/lock", isHeld: true, holder: holder)).text()
        #expect(!text.unicodeScalars.contains { $0 != "\n" && $0.properties.generalCategory == .control })
        #expect(!text.contains("\u{202E}"))
        #expect(text.split(separator: "\n").count == 7, "\(text)")
        #expect(text.contains("run     r\\u{1B}[2J\n"))
        #expect(text.contains("playbook p\\u{9B}31m\n"), "\(text)")
    }
}
