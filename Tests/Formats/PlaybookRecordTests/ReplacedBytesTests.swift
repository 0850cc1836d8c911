import PlaybookLanguage
import PlaybookRecord
import Testing

@Suite struct ReplacedBytesTests {
    @Test(
        "A text is replaced although it is only a part of a character",
        arguments: [("${{\u{301}", "${{", "X\u{301}"), ("\u{600}${{", "${{", "\u{600}X"), ("a\r\n", "\n", "a\rX")])
    func replaced(text: String, old: String, expected: String) {
        #expect(Array(text.replacingBytes(of: old, with: "X").utf8) == Array(expected.utf8))
    }

    @Test("A hidden text stays out of a journal, whatever follows it")
    func hidden() throws {
        let json = try Redactor().json(["https://hook/abc\u{301}"], hiding: ["https://hook/abc"])
        #expect(json.line == "[\"***\u{301}\"]")
    }

    @Test("A placeholder of a member's command is filled, whatever follows it")
    func placeholder() throws {
        #expect(try MemberCommand(["ssh", "{host}\u{301}"]).filled(with: ["host": "a"]) == ["ssh", "a\u{301}"])
    }
}
