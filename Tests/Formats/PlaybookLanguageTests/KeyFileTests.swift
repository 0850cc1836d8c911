import Foundation
import PlaybookLanguage
import Testing

@Suite("Files of keys")
struct KeyFileTests {
    static let odd: [[UInt8]] = [
        Array("plain".utf8), [], [0], [0xFF, 0xFE], Array("a\nb".utf8), Array("a\r\nb\u{85}".utf8), Array("true".utf8),
        Array("~".utf8), Array("\"quoted\\ '".utf8), Array("${{ run.id }}".utf8), Array("ü😀\u{2028}".utf8),
        Array(" # no comment: [".utf8), Array("\u{FEFF}x".utf8), Array("\t".utf8), Array("\u{1F}\u{7F}".utf8),
        Array("- a\n- b\n\n".utf8), Array("%YAML".utf8),
    ]

    @Test("JSON is read with any whitespace, and only if it is complete", arguments: ["", " ", "\r\n  "])
    func whitespace(space: String) throws {
        let words = #"[ { "key" : "a" , "value" : "\"1\n" } , { "key" : "b" , "value" : "" } ]"#.split(separator: " ")
        func read(_ words: [Substring]) throws -> KeyPairs {
            try KeyFile.read(Array(words.joined(separator: space).utf8), name: "keys.json")
        }
        #expect(try read(words) == [.init(key: [0x61], value: [0x22, 0x31, 0x0A]), .init(key: [0x62], value: [])])
        #expect(throws: UnreadableKeys.self) { try read(Array(words.dropLast())) }
        #expect(throws: UnreadableKeys.self) { try read(words + words) }
    }

    @Test("What is written in JSON or YAML is read back byte for byte", arguments: odd)
    func roundTrip(bytes: [UInt8]) throws {
        let pair = KeyFile.Pair(key: [0x6B] + bytes, value: bytes)
        let json = "[\n" + KeyFile.json(pair) + ",\n" + KeyFile.json(pair) + "\n]\n"
        #expect(try KeyFile.read(Array(json.utf8), name: "x") == [pair, pair])
        for isYAML in [true, false] {
            var appended: [UInt8] = []
            KeyFile.append(pair, isYAML: isYAML, to: &appended)
            #expect(String(decoding: appended, as: UTF8.self) == (isYAML ? KeyFile.yaml(pair) : KeyFile.json(pair)))
        }
        let yaml = KeyFile.yaml(pair) + KeyFile.yaml(pair)
        #expect(try KeyFile.read(Array(yaml.utf8), name: "x") == [pair, pair])
    }

    @Test("A long file gives the same pairs, and the place of what is wrong", arguments: [true, false])
    func long(isYAML: Bool) throws {
        let pairs = (0..<9_000).map { number in
            KeyFile.Pair(key: Array("key/\(number)".utf8), value: Self.odd[number % Self.odd.count])
        }
        let text =
            isYAML ? pairs.map(KeyFile.yaml).joined() : "[\n\(pairs.map(KeyFile.json).joined(separator: ",\n"))\n]\n"
        #expect(Array(try KeyFile.read(Array(text.utf8), name: "x")) == pairs)
        let wrong = text.replacing("\"key/8000\"", with: "[]")
        let error = #expect(throws: UnreadableKeys.self) { try KeyFile.read(Array(wrong.utf8), name: "x") }
        #expect(error?.reason.hasPrefix(isYAML ? "16001:8: expected text" : "8002:8: expected text") == true)
        #expect(throws: UnreadableKeys.self) { try KeyFile.read(Array(text.utf8.dropLast(2)), name: "x") }
    }

    @Test(
        "What a person writes is read, and what is wrong is told with its place",
        arguments: [
            ("- {key: a, value: 1}", nil), ("- {key: {hex: 00ff}, value: {base64: AAE=}}", nil), ("[]", nil),
            ("- {key: “a”, value: b}", "1:9: these quotes are part of the value"),
            ("- {key: a, value: “b”}", "1:19: these quotes are part of the value"),
            ("- {key: a, value: b\u{A0}}", "1:20: the character U+00A0 looks like a space, but is part of this value"),
            ("- {key: a, value: \"“b”\"}", nil), ("- {key: null, value: b}", "1:9: the key must not be empty"),
            ("- {key: a}", "1:3: value is missing"), ("- {value: a}", "1:3: key is missing"),
            ("- {key: \"\", value: a}", "1:9: the key must not be empty"),
            ("key: a", "1:1: this is a single pair; make it the item of a list with \"- \""),
            ("- {key: a, value: b, ttl: c}", "1:22: unknown key \"ttl\"; allowed are key, value and lease"),
            (
                "- {key: a, value: b, lease: long}",
                "1:29: expected a lease ID in hexadecimal, such as 694d71ddacfda227, or 0 for none"
            ),
            ("- {key: {base64: '!'}, value: b}", "1:9: this is neither base64 nor hex"),
            ("- {key: [a], value: b}", "1:9: expected text, {base64: …} or {hex: …}"),
            ("- a", "1:3: expected a mapping"),
            ("", "it is empty"), ("- {key: a, value: b", "1:3"),
        ] as [(String, String?)])
    func written(text: String, reason: String?) {
        do throws(UnreadableKeys) {
            _ = try KeyFile.read(Array(text.utf8), name: "x")
            #expect(reason == nil)
        } catch {
            #expect(reason.map { error.reason.hasPrefix($0) } == true || text.isEmpty, "\(error.reason)")
        }
    }

    @Test(
        "A null is an empty value, and its word in quotes a text",
        arguments: [
            ("null", ""), ("~", ""), ("NULL", ""), ("", ""), ("{base64: null}", ""), ("\"null\"", "null"), ("'~'", "~"),
        ])
    func nulls(written: String, value: String) throws {
        let pairs = try KeyFile.read(Array("- key: a\n  value: \(written)\n".utf8), name: "x")
        #expect(pairs == [KeyFile.Pair(key: Array("a".utf8), value: Array(value.utf8))])
    }

    @Test(
        "What looks nearly like the output of export is read as any other file",
        arguments: [
            (#"{"key":"a","value":"b\u0063\/\t"}"#, "bc/\t"), (#"{"key":"a","value":null}"#, ""),
            (#"{"key":"a","value":{"hex":"62"}}"#, "b"), (#"{"value":"b","key":"a"}"#, "b"),
            (#"{"key":"a","value":"b"},"#, "b"), (#"{"key":"a","value":"b"}{"key":"c","value":"d"}"#, nil),
            ("{\"key\":\"a\",\"value\":\"b\"}\n{\"key\":\"c\",\"value\":\"d\"}", nil), (#"{"key":"a","value":"b"#, nil),
            (#"{"key":"a"}"#, nil), (#"{"key":"","value":"b"}"#, nil), (#"{"key":"a","value":"b","lease":"x"}"#, nil),
        ] as [(String, String?)])
    func nearlyExported(text: String, value: String?) {
        let pairs = try? KeyFile.read(Array("[\n\(text)\n]\n".utf8), name: "x")
        #expect(pairs == value.map { [KeyFile.Pair(key: Array("a".utf8), value: Array($0.utf8))] })
    }

    @Test("A file in UTF-16 is read, with characters that JSON escapes in two halves")
    func wide() throws {
        let text = #"[{"key": "é", "value": "\ud83d\ude00"}]"#
        let bytes: [UInt8] = [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        #expect(try KeyFile.read(bytes, name: "x") == [.init(key: Array("é".utf8), value: Array("😀".utf8))])
    }

    @Test("The JSON output of etcdctl get is read; it omits empty values")
    func etcdctl() throws {
        let header = #""header":{"cluster_id":14841639068965178418,"revision":4}"#
        let output =
            #"{\#(header),"kvs":[{"key":"YQ==","version":1,"value":"AP8="},{"key":"Yg==","lease":7}],"count":2}"#
        let pairs = try KeyFile.read(Array(output.utf8), name: "x")
        #expect(
            pairs == [.init(key: Array("a".utf8), value: [0, 0xFF]), .init(key: Array("b".utf8), value: [], lease: 7)])
        #expect(try KeyFile.read(Array("{\(header)}".utf8), name: "x") == [])
    }

    @Test(
        "Output of etcdctl without values, and what only looks like it, is refused",
        arguments: [
            (#"{"kvs": [{"key": "YQ=="}]}"#, "--keys-only"), (#"{"kvs": [{"value": "YQ=="}]}"#, "key is missing"),
            (#"{"kvs": [{"key": "a b!", "value": ""}]}"#, "1:18: key is not base64"),
            (#"{"kvs": 1}"#, "expected a list"),
        ])
    func otherOutput(text: String, reason: String) {
        let failure = #expect(throws: UnreadableKeys.self) { try KeyFile.read(Array(text.utf8), name: "x") }
        #expect(failure?.reason.contains(reason) == true, "\(failure?.reason ?? "")")
    }

    @Test(
        "Characters that JSON escapes in two halves are read",
        arguments: [
            (#""\ud83d\ude00""#, "😀"), (#""\uD83D\uDE00-\ud83d\ude00\u00fc""#, "😀-😀ü"), (#""\\\ud83d\ude00""#, #"\😀"#),
            (#"'\ud83d\ude00'"#, #"\ud83d\ude00"#), (#""\\ud83d\\ude00""#, #"\ud83d\ude00"#), (#""\ud83d""#, nil),
            (#""\ude00\ud83d""#, nil), (#""\ud83d\u00fc""#, nil), (#""\ud83"#, nil), (#""\ud83d\"#, nil),
        ] as [(String, String?)])
    func surrogates(text: String, value: String?) {
        let pairs = try? KeyFile.read(Array(#"[{"key": "k", "value": \#(text)}]"#.utf8), name: "x")
        #expect(pairs?.first?.value == value.map { Array($0.utf8) })
    }

    @Test(
        "The lease of a key is read from the files of export and etcdctl, however they are laid out",
        arguments: [
            "[\n{\"key\":\"a\",\"value\":\"b\",\"lease\":\"694d71ddacfda227\"}\n]\n",
            "- key: \"a\"\n  value: \"b\"\n  lease: \"694d71ddacfda227\"\n",
            "- {lease: 694d71ddacfda227, key: a, value: b}",
            #"{"kvs": [{"key": "YQ==", "value": "Yg==", "lease": 7587846144093168167}]}"#,
            #"{"kvs": [{"key": "YQ==", "value": "Yg==", "lease": "7587846144093168167"}]}"#,
        ])
    func lease(text: String) throws {
        let pair = KeyFile.Pair(key: Array("a".utf8), value: Array("b".utf8), lease: 0x694d_71dd_acfd_a227)
        #expect(Array(try KeyFile.read(Array(text.utf8), name: "x")) == [pair])
    }

    @Test("A large file is read in one go")
    func large() throws {
        let pairs = (0..<3_000).map {
            KeyFile.Pair(key: Array("key/\($0)".utf8), value: [UInt8](repeating: 0x61, count: 300))
        }
        let text = "[" + pairs.map(KeyFile.json).joined(separator: ",\n") + "]"
        #expect(Array(try KeyFile.read(Array(text.utf8), name: "x")) == pairs)
    }

    @Test("A file that is longer than one part gives the same pairs, and what is wrong in it is an error")
    func parts() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "etcd-playbook-\(UUID()).keys").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let pairs = (0..<200).map { number in
            KeyFile.Pair(
                key: Array("key/\(1000 + number)".utf8), value: Self.odd[number % Self.odd.count],
                lease: [0, 1, .max, 0, -7][number % 5])
        }
        let texts = [
            "[\n\(pairs.map(KeyFile.json).joined(separator: ",\n"))\n]\n", pairs.map(KeyFile.yaml).joined(),
        ]
        func read(_ text: String, partSize: Int) throws -> [KeyFile.Pair] {
            try text.write(toFile: path, atomically: true, encoding: .utf8)
            var file = KeyFileReader(path: path, largestWhole: 100, partSize: partSize)
            var found: [KeyFile.Pair] = []
            while let part = try file.next() { found += part }
            return found
        }
        for text in texts {
            for partSize in [1, 50, 997, 1 << 20] { #expect(try read(text, partSize: partSize) == pairs) }
            for wrong in [
                String(text.dropLast(2)), text + "x", text.replacing("key/1100", with: "key/1000"),
                text.replacing("\"key/1150\"", with: "null"),
            ] {
                #expect(throws: UnreadableKeys.self) { try read(wrong, partSize: 997) }
            }
        }
    }
}
