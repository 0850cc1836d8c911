import PlaybookLanguage
import Testing

@Suite("Files of keys as people and spreadsheets write them")
struct WrittenKeyFileTests {
    private static func read(_ bytes: [UInt8], _ name: String) throws(UnreadableKeys) -> [String] {
        try KeyFile.read(bytes, name: name).map { pair in
            "\(String(decoding: pair.key, as: UTF8.self))=\(String(decoding: pair.value, as: UTF8.self))"
        }
    }

    @Test(
        "A mapping gives the text that is written",
        arguments: [
            ("/a: b", ["/a=b"]), (#"{"/a": "b", "/c": 1.10}"#, ["/a=b", "/c=1.10"]),
            (
                "on: yes\nno: 007\nday: 2024-05-01\nhex: 0x1F\nbig: 1e3\nflag: true",
                [
                    "on=yes", "no=007", "day=2024-05-01", "hex=0x1F", "big=1e3", "flag=true",
                ]
            ),
            ("/config:\n  shop:\n    mode: green\n  limit: 7", ["/config/shop/mode=green", "/config/limit=7"]),
            ("/config/: {/mode: a}", ["/config/mode=a"]), ("/: {a: b}", ["/a=b"]), ("a: ''", ["a="]),
            ("a: |\n  one\n  two\n", ["a=one\ntwo\n"]), ("a: {base64: Yg==}\nc: {hex: 64}", ["a=b", "c=d"]),
            ("header: x\ncount: 2", ["header=x", "count=2"]), ("{}", []),
            ("a: {key: b, value: c}", ["a/key=b", "a/value=c"]),
        ] as [(String, [String])])
    func mapping(text: String, pairs: [String]) throws {
        #expect(try Self.read(Array(text.utf8), "x.yaml") == pairs)
    }

    @Test(
        "What could mean two things is an error with its place",
        arguments: [
            ("a:", "1:1: \"a\" has no value; write \"\" for an empty string"), ("a: ~", "1:1: \"a\" has no value"),
            ("a: null", "1:1: \"a\" has no value"), ("x: {a: {}}", "1:8: \"a\" has no keys"),
            ("a: [b]", "1:4: a value must be text, not a list"), ("key: a\nvalue: b", "1:1: this is a single pair"),
            ("'': a", "1:1: the key must not be empty"), ("a: 1\na: 2", "2:1"),
            ("key,value\n/a,b", "1:1: expected a mapping"),
        ])
    func unclear(text: String, reason: String) {
        let error = #expect(throws: UnreadableKeys.self) { try Self.read(Array(text.utf8), "x.yaml") }
        #expect(error?.reason.hasPrefix(reason) == true, "\(error?.reason ?? "")")
    }

    static let pairs = ["/a=1", "/b=x,y;z", "/c=", "/d=say \"hi\"\nthere"]

    @Test(
        "A table is read with each separator, line end and encoding, with a header and without",
        arguments: [",", ";", "\t"], ["\n", "\r\n"])
    func table(separator: String, end: String) throws {
        let rows = ["/a,1", "/b,\"x,y;z\"", "/c,", "/d,\"say \"\"hi\"\"\nthere\""].map { row in
            row.hasPrefix("/b") ? row.replacing("/b,", with: "/b\(separator)") : row.replacing(",", with: separator)
        }
        for header in ["key\(separator)value", "Key\(separator)VALUE", nil] {
            let text = ([header].compactMap(\.self) + rows).map { $0 + end }.joined()
            let plain: [UInt8] = Array(text.utf8)
            let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
            let wide: [UInt8] = [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            for bytes in [plain, mark + plain, plain.dropLast(end.utf8.count), wide] {
                #expect(try Self.read(bytes, "keys.csv") == Self.pairs)
            }
        }
    }

    @Test(
        "What is wrong in a table is told with its line",
        arguments: [
            ("/a,b,c", "line 1: expected a key and a value, found 3 columns"),
            ("key,value\n/a", "line 2: expected a key"),
            ("key,value\n\n,b", "line 3: the key must not be empty"), ("/a;b,c", "the separator can be a comma"),
            ("name,value\n/a,b", "line 1: name the columns key and value"),
            ("/c,d\n/a, b", "line 2: \" b\" starts or ends with a space"),
            ("/a,\"b", "line 1: a closing quote is missing"),
            ("/a,\"b\"c", "line 1: there is text after the closing quote"), ("", "it is empty"),
            ("My keys,\nkey,value\n/a,b", "line 2: the row with the names of the columns must be the first"),
        ])
    func wrongTable(text: String, reason: String) {
        let error = #expect(throws: UnreadableKeys.self) { try Self.read(Array(text.utf8), "keys.csv") }
        #expect(error?.reason.hasPrefix(reason) == true, "\(error?.reason ?? "")")
    }

    @Test("A table in another encoding is refused, and empty cells and rows are left out")
    func otherTables() throws {
        #expect(throws: UnreadableKeys.self) { try Self.read([0x61, 0x2C, 0xFC], "keys.csv") }
        #expect(try Self.read(Array("value,key,,\nb,/a,,\n,,,\n".utf8), "KEYS.CSV") == ["/a=b"])
        #expect(try Self.read(Array("sep=;\n/a;b,c\n   \n".utf8), "keys.csv") == ["/a=b,c"])
        #expect(try Self.read(Array("/a\tb,c;d\n".utf8), "keys.tsv") == ["/a=b,c;d"])
        #expect(try Self.read(Array("key;value\n/a;b\n".utf8), "s3://bucket/keys.csv.zst") == ["/a=b"])
    }
}
