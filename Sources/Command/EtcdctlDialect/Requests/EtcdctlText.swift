import EtcdClient
import PlaybookLanguage

/// Numbers, strings and tables, written as etcdctl 3.5 writes them.
enum EtcdctlText {
    /// A lease ID has 16 digits. The ID of a member or a cluster is filled up with spaces in a sentence.
    static func padded(_ hexadecimal: String, with filler: Character = " ") -> String {
        String(repeating: filler, count: max(0, 16 - hexadecimal.count)) + hexadecimal
    }

    static func lease(_ id: Int64) -> String { padded(String(id, radix: 16), with: "0") }

    /// A range of keys: `[a, b)`.
    static func interval(_ range: KeyRange) -> String {
        let end = range.rangeEnd == [0] ? "<open ended>" : String(decoding: range.rangeEnd, as: UTF8.self) + ")"
        return "[\(String(decoding: range.key, as: UTF8.self)), \(end)"
    }

    /// In units of 1,000, with one decimal below 10: `4.1 kB`, `20 kB`.
    static func size(_ bytes: Int64) -> String {
        guard bytes >= 1000 else { return "\(bytes) B" }
        var value = Double(bytes) / 1000
        var units = ["kB", "MB", "GB", "TB", "PB", "EB"][...]
        while value >= 1000 {
            value /= 1000
            units.removeFirst()
        }
        let tenths = Int((value * 10).rounded())
        let whole = Int((Double(tenths) / 10).rounded(.toNearestOrEven))
        return (tenths < 100 ? "\(tenths / 10).\(tenths % 10)" : "\(whole)") + " " + units[units.startIndex]
    }

    /// As Go writes a short duration: `1.25ms`.
    static func duration(_ time: Duration) -> String {
        let microseconds = (time / .microseconds(1)).rounded()
        return time < .seconds(1) ? "\(microseconds / 1e3)ms" : "\(microseconds / 1e6)s"
    }

    /// As a string literal of Go.
    static func quoted(_ bytes: some Collection<UInt8>) -> String {
        var text = ""
        var rest = Array(bytes)[...]
        while let first = rest.first {
            let length = max(1, (~first).leadingZeroBitCount)
            let scalar = String(validating: rest.prefix(length), as: UTF8.self)?.unicodeScalars.first
            text += scalar.map(escaped) ?? "\\x" + Hexadecimal.encode([first])
            rest = rest.dropFirst(scalar == nil ? 1 : length)
        }
        return "\"\(text)\""
    }

    private static let escapes: [Unicode.Scalar: String] = [
        "\u{7}": "a", "\u{8}": "b", "\t": "t", "\n": "n", "\u{B}": "v", "\u{C}": "f", "\r": "r", "\"": "\"", "\\": "\\",
    ]

    private static func escaped(_ scalar: Unicode.Scalar) -> String {
        if let letter = escapes[scalar] { return "\\" + letter }
        switch scalar.properties.generalCategory {
        case _ where scalar == " ": return " "
        case .control, .format, .privateUse, .unassigned, .spaceSeparator, .lineSeparator, .paragraphSeparator:
            let (letter, count) = scalar.isASCII ? ("x", 2) : scalar.value < 0x10000 ? ("u", 4) : ("U", 8)
            return "\\" + letter + padded(String(scalar.value, radix: 16), with: "0").suffix(count)
        default: return String(scalar)
        }
    }

    /// The lines of `-w table`: the titles are centred, and the cells aligned to the right.
    static func table(_ titles: [String], _ rows: [[String]]) -> [String] {
        let widths = titles.indices.map { column in ([titles] + rows).map { $0[column].count }.max() ?? 0 }
        func line(_ cells: [String], isCentred: Bool) -> String {
            let padded = zip(cells, widths).map { cell, width -> String in
                let free = width - cell.count
                let left = isCentred ? free / 2 : free
                return String(repeating: " ", count: left) + cell + String(repeating: " ", count: free - left)
            }
            return "| " + padded.joined(separator: " | ") + " |"
        }
        let rule = "+" + widths.map { String(repeating: "-", count: $0 + 2) + "+" }.joined()
        return [rule, line(titles, isCentred: true), rule] + rows.map { line($0, isCentred: false) } + [rule]
    }
}
