import ClusterReading
import PlaybookEngine
import Testing

@Suite("The part of a value that differs")
struct ValueDiffTests {
    private func field(_ number: UInt8, _ bytes: some Collection<UInt8>) -> [UInt8] {
        [number << 3 | 2, UInt8(bytes.count)] + bytes
    }

    private func object(_ kind: String, _ value: String) -> [UInt8] {
        let entry = field(1, "mode".utf8) + field(2, value.utf8)
        let body = field(1, field(1, "app".utf8) + field(12, entry)) + field(2, entry)
        return Array("k8s\0".utf8) + field(1, field(2, kind.utf8)) + field(2, body)
    }

    private func lines(_ old: [UInt8], _ new: [UInt8]) -> [String] {
        ValueDiff.lines(from: old, to: new, isSecret: false, showsBytes: true) { $0.replacing("hunter2", with: "***") }
    }

    @Test("Objects of Kubernetes show their fields, and a Secret only its names, under any key")
    func objects() {
        #expect(
            lines(object("ConfigMap", "blue"), object("ConfigMap", "hunter2")) == [
                "- metadata.annotations.mode: blue", "- data.mode: blue", "+ metadata.annotations.mode: ***",
                "+ data.mode: ***",
            ])
        #expect(lines(object("Deployment", "a"), object("Deployment", "b")).last == "+ 2.2: b")
        #expect(lines(object("Secret", "a"), object("Secret", "b")) == ["~ data.mode (hidden)"])
    }

    @Test("An edited item beside an inserted one keeps its other fields, and a limit is named")
    func aligned() {
        #expect(
            lines(Array(#"[{"a":1,"b":2}]"#.utf8), Array(#"[{"a":7,"b":8},{"a":1,"b":3}]"#.utf8)) == [
                "+ 0.a: 7", "+ 0.b: 8", "- 0.b: 2", "+ 1.b: 3",
            ])
        let rows = (0..<3000).map { Array("\($0)\n".utf8) }
        #expect(
            lines(Array(rows.joined()), Array(rows.reversed().joined())) == [
                "  ... not compared: too many lines have changed"
            ])
    }

    @Test("A difference at the end of JSON, of a long text or of bytes is shown")
    func late() {
        #expect(
            lines(Array(#"{"a":1,"b":[{"c":2}]}"#.utf8), Array(#"{"b":[{"c":"2"}],"a":1}"#.utf8)) == [
                "- b.0.c: 2", #"+ b.0.c: "2""#,
            ])
        let text = Array(String(repeating: "a\n", count: 5000).utf8)
        let bytes = [UInt8](repeating: 0xFF, count: 900)
        #expect(lines(text + [0x31], text + [0x32]) == ["  a", "  a", "- 1", "+ 2"])
        #expect(lines(bytes + [0x31], bytes + [0x32]) == ["- from byte 900 of 901: 1", "+ from byte 900 of 901: 2"])
    }
}
