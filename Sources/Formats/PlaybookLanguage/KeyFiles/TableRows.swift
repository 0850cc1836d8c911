/// Splits a table into its rows. Empty rows are skipped.
struct TableRows {
    struct Cell {
        var text: [UInt8] = []
        var isQuoted = false
        /// Whether spaces before the cell were dropped as layout.
        var hasSpaceBefore = false
        /// Whether spaces after the cell were dropped as layout.
        var hasSpaceAfter = false
        /// How many characters the cell takes in the file, with its quotes and spaces. Only counted for layout.
        var width = 0

        /// Whether nothing but layout is written.
        var isAbsent: Bool { text.isEmpty && !isQuoted }

        /// The text of a header, in lower case.
        var title: String {
            String(decoding: text, as: UTF8.self).lowercased().split(separator: " ").joined(separator: " ")
        }

        var hasOuterSpace: Bool {
            guard !isQuoted, let first = text.first, let last = text.last else { return false }
            return first.isBlank || last.isBlank
        }
    }

    struct Row {
        var line: Int
        var cells: [Cell]

        /// The number of cells, without empty ones at the end after the second.
        var filledCount: Int { max(min(cells.count, 2), (cells.lastIndex { !$0.text.isEmpty } ?? 0) + 1) }

        func problem(_ text: String) -> UnreadableKeys { UnreadableKeys(line: line, text) }
    }

    private let text: [UInt8]
    private let separator: UInt8
    /// Whether spaces around cells are layout.
    private let isSpaced: Bool
    private var position = 0
    private var line = 1

    /// Before the separator in the first line of some tables, as in `sep=;`.
    static let mark = Array("sep=".utf8)

    init(_ text: [UInt8], separator: UInt8, isSpaced: Bool) {
        self.text = text
        self.separator = separator
        self.isSpaced = isSpaced
        guard text.starts(with: Self.mark) else { return }
        position = text.firstIndex(of: 0x0A).map { $0 + 1 } ?? text.count
        line = 2
    }

    /// The next row; nil after the last one.
    mutating func next() throws(UnreadableKeys) -> Row? {
        while position < text.count {
            var row = Row(line: line, cells: [])
            repeat { row.cells.append(try cell(row)) } while take(separator)
            endLine()
            if row.cells.contains(where: { !$0.title.isEmpty }) { return row }
        }
        return nil
    }

    private mutating func cell(_ row: Row) throws(UnreadableKeys) -> Cell {
        let start = position
        let hasSpaceBefore = skipLayout()
        var cell = take(Self.quote) ? try quotedCell(row) : plainCell()
        cell.hasSpaceBefore = hasSpaceBefore
        cell.hasSpaceAfter = skipLayout()
        guard isCellEnd else {
            throw row.problem("there is text after the closing quote; double each quote inside a quoted value")
        }
        if isSpaced { cell.width = text[start..<position].count { !UTF8.isContinuation($0) } }
        return cell
    }

    private mutating func plainCell() -> Cell {
        let start = position
        while !isCellEnd { position += 1 }
        if isSpaced { position = start + text[start..<position].withoutLastBlanks.count }
        return Cell(text: Array(text[start..<position]))
    }

    private mutating func quotedCell(_ row: Row) throws(UnreadableKeys) -> Cell {
        var cell = Cell(isQuoted: true)
        while position < text.count {
            // Two quotes stand for one.
            if take(Self.quote), position == text.count || text[position] != Self.quote { return cell }
            if text[position] == 0x0A { line += 1 }
            cell.text.append(text[position])
            position += 1
        }
        throw row.problem("a closing quote is missing")
    }

    /// Takes the spaces that are layout, and tells whether there were any.
    private mutating func skipLayout() -> Bool {
        let start = position
        while isSpaced, !isCellEnd, text[position].isBlank { position += 1 }
        return position > start
    }

    private var isCellEnd: Bool { position == text.count || text[position] == separator || isLineEnd }

    private var isLineEnd: Bool { text[position] == 0x0A || text[position] == 0x0D }

    private mutating func endLine() {
        _ = take(0x0D)
        _ = take(0x0A)
        line += 1
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        guard position < text.count, text[position] == byte else { return false }
        position += 1
        return true
    }

    private static let quote = UInt8(ascii: "\"")
}
