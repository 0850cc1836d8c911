import PlaybookLanguage
import Testing

@Suite("The reader of JSON")
struct JSONParserTests {
    @Test(
        "It reads what RFC 8259 allows",
        arguments: [
            (" {\r\n\t\"b\" : [ ] , \"a\":{ } } ", #"{"b":[],"a":{}}"#),
            ("[-0, 1.50, 2E+3, 4e-5, true, false, null]", "[-0,1.50,2E+3,4e-5,true,false,null]"),
            (#""\"\\\/\b\f\n\r\t""#, #""\"\\/\u0008\u000c\n\r\t""#),
            (#""\u00E9\ud83d\ude80é""#, #""é🚀é""#),
        ])
    func valid(text: String, line: String) throws {
        #expect(try JSONParser.parse(Array(text.utf8)).line == line)
    }

    @Test(
        "It says where anything else stops being JSON",
        arguments: [
            ("", 0), ("[1,]", 3), (#"{"a":1,}"#, 7), ("{a:1}", 1), ("[01]", 2), ("[1.]", 3), ("[+1]", 1), ("[1e]", 3),
            ("'a'", 0), ("\"a\nb\"", 2), (#""\x""#, 2), (#""\u12""#, 2), ("\"a", 2), ("{} {}", 3), ("[NaN]", 1),
            ("[1] // one", 4), (String(repeating: "[", count: 100_000), 201),
        ])
    func invalid(text: String, offset: Int) {
        let failure = #expect(throws: JSONParser.Failure.self) { try JSONParser.parse(Array(text.utf8)) }
        #expect(failure?.offset == offset)
    }
}
