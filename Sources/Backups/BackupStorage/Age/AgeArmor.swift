/// Decodes the text form of an encrypted file, which `age --armor` writes.
///
/// It is the strict PEM of RFC 7468, as the specification of age demands. Only white space around it, and CRLF at the
/// end of lines, may differ.
struct AgeArmor {
    private enum Part {
        case before, body
        /// A line was short or padded, so it was the last one of the body.
        case lastLine
        case after
    }
    private static let first = Array("-----BEGIN AGE ENCRYPTED FILE-----".utf8)
    private static let last = Array("-----END AGE ENCRYPTED FILE-----".utf8)
    private static let columns = 64

    private var part = Part.before
    /// The incomplete line, and its number.
    private var line: [UInt8] = []
    private var number = 1

    /// Whether a file with these first bytes is armored.
    static func begins(_ start: [UInt8]) -> Bool { start.drop(while: \.isSpace).starts(with: first) }

    /// The encrypted bytes in this text, as far as its lines are complete.
    mutating func add(_ text: [UInt8]) throws(AgeProblem) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest: ArraySlice<UInt8> = text[...]
        bytes.reserveCapacity(text.count)
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            line += rest[..<end]
            try endLine(into: &bytes)
            rest = rest[(end + 1)...]
        }
        line += rest
        guard line.count <= 64 << 10 else { throw .armor(line: number) }
        return bytes
    }

    /// Throws if the last line is missing.
    mutating func finish() throws(AgeProblem) {
        var bytes: [UInt8] = []
        guard (try? endLine(into: &bytes)) != nil, part == .after else { throw .damaged }
    }

    private mutating func endLine(into bytes: inout [UInt8]) throws(AgeProblem) {
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        guard let next = part(afterLineInto: &bytes) else { throw .armor(line: number) }
        part = next
        number += 1
        line.removeAll(keepingCapacity: true)
    }

    /// Nil if the line is not allowed here.
    private func part(afterLineInto bytes: inout [UInt8]) -> Part? {
        switch part {
        case .before where line.allSatisfy(\.isSpace), .after where line.allSatisfy(\.isSpace): return part
        case .before: return line.drop(while: \.isSpace).elementsEqual(Self.first) ? .body : nil
        case .body where isLast, .lastLine where isLast: return .after
        case .lastLine, .after: return nil
        case .body:
            let padding = line.suffix(2).reversed().prefix { $0 == UInt8(ascii: "=") }.count
            guard (1...Self.columns).contains(line.count), line.count.isMultiple(of: 4),
                bytes.append(unpaddedBase64: line.dropLast(padding))
            else { return nil }
            return line.count == Self.columns && padding == 0 ? .body : .lastLine
        }
    }

    private var isLast: Bool { line.starts(with: Self.last) && line.dropFirst(Self.last.count).allSatisfy(\.isSpace) }
}

extension UInt8 {
    fileprivate var isSpace: Bool { self == 0x20 || (0x09...0x0D).contains(self) }
}
