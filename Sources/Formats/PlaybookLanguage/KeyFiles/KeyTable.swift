import YAMLSyntax

/// Reads a table with the columns key and value, as spreadsheets save it (RFC 4180): in UTF-8 or UTF-16, separated by
/// commas, semicolons or tabs. With a header, it can have other columns too.
enum KeyTable {
    static func pairs(in bytes: [UInt8], name: String) throws(UnreadableKeys) -> [KeyFile.Pair] {
        let text = PlainText.utf8(bytes)
        guard !text.isEmpty else { throw UnreadableKeys("it is empty") }
        guard String(validating: text, as: UTF8.self) != nil else {
            throw UnreadableKeys("it is not valid UTF-8; save the table as \"CSV UTF-8\"")
        }
        var separators = [",", ";", "\t"].map { UInt8(ascii: $0) }
        if name.lowercased().contains(".tsv") { separators = [UInt8(ascii: "\t")] }
        if text.starts(with: TableRows.mark) { separators = [text.dropFirst(TableRows.mark.count).first ?? 0x2C] }
        let tables = separators.map { Table(text, separator: $0) }
        if let table = tables.first(where: { $0.header != nil }) { return try table.pairsWithAnyLayout() }
        // Without a header, the separator is the one that gives each row two columns.
        if let pairs = try only(tables.compactMap { try? $0.pairs() }) { return pairs }
        if let table = tables.first(where: { $0.spaced.header != nil }) { return try table.pairsWithAnyLayout() }
        if let pairs = try only(tables.compactMap { $0.spacedPairs(among: separators) }) { return pairs }
        let likely = tables.max { $0.firstCount < $1.firstCount } ?? Table(text, separator: 0x2C)
        _ = try likely.pairsWithAnyLayout()
        throw .unclearSeparator
    }

    private static func only(_ readings: [[KeyFile.Pair]]) throws(UnreadableKeys) -> [KeyFile.Pair]? {
        guard readings.count <= 1 else { throw .unclearSeparator }
        return readings.first
    }
}

/// A text whose cells have this separator.
private struct Table {
    let text: [UInt8]
    let separator: UInt8
    /// Whether spaces around cells are layout.
    let isSpaced: Bool
    /// The first row, if it names the columns key and value.
    private(set) var header: TableRows.Row?

    init(_ text: [UInt8], separator: UInt8, isSpaced: Bool = false) {
        self.text = text
        self.separator = separator
        self.isSpaced = isSpaced
        var rows = rows
        if let row = try? rows.next(), Self.names.isSubset(of: row.cells.map(\.title)) { header = row }
    }

    private static let names: Set = ["key", "value"]

    private var rows: TableRows { TableRows(text, separator: separator, isSpaced: isSpaced) }

    /// The same table, with the spaces around its cells as layout.
    var spaced: Table { Table(text, separator: separator, isSpaced: true) }

    /// How often the separator occurs in the first line.
    var firstCount: Int { text.prefix { $0 != 0x0A }.count { $0 == separator } }

    /// The pairs as they are written, or else without the spaces that all rows have.
    func pairsWithAnyLayout() throws(UnreadableKeys) -> [KeyFile.Pair] {
        do throws(UnreadableKeys) { return try pairs() } catch {
            let layout = TableLayout(spaced.rows)
            guard layout.isConsistent else { throw layout.problem ?? error }
            return try spaced.pairs()
        }
    }

    /// The pairs of a table with spaces; nil if a key has another separator, as in `/a;one, two`.
    func spacedPairs(among separators: [UInt8]) -> [KeyFile.Pair]? {
        guard let pairs = try? pairsWithAnyLayout() else { return nil }
        return pairs.contains { $0.key.contains { $0 != separator && separators.contains($0) } } ? nil : pairs
    }

    func pairs() throws(UnreadableKeys) -> [KeyFile.Pair] {
        var rows = rows
        var pairs: [KeyFile.Pair] = []
        if header != nil { _ = try rows.next() }
        let columns = (key: try column("key") ?? 0, value: try column("value") ?? 1)
        while let row = try rows.next() {
            try expectCells(in: row, upTo: max(columns.key, columns.value))
            let key = row.cells[columns.key]
            let value = row.cells[columns.value]
            if header == nil, pairs.isEmpty, value.title == "value" {
                throw row.problem(
                    "name the columns key and value; if this row is a pair, add a row with these names before it")
            }
            guard Self.names != [key.title, value.title] else {
                throw row.problem("the row with the names of the columns must be the first one, and occur once")
            }
            guard !key.text.isEmpty else { throw row.problem("the key must not be empty") }
            if let cell = [key, value].first(where: \.hasOuterSpace) {
                throw row.problem(
                    "\"\(String(decoding: cell.text, as: UTF8.self))\" starts or ends with a space; remove it, or put the "
                        + "text in quotes")
            }
            pairs.append(KeyFile.Pair(key: key.text, value: value.text))
        }
        return pairs
    }

    /// The place of a column; nil without a header.
    private func column(_ name: String) throws(UnreadableKeys) -> Int? {
        guard let header else { return nil }
        let positions = header.cells.indices.filter { header.cells[$0].title == name }
        guard positions.count == 1 else {
            throw header.problem("several columns are named \(name); rename all but one")
        }
        return positions.first
    }

    private func expectCells(in row: TableRows.Row, upTo last: Int) throws(UnreadableKeys) {
        let quoting = "put a value that contains a separator in quotes"
        guard let header, header.filledCount > 2 else {
            guard row.filledCount != 2 else { return }
            let naming = header == nil ? ", or add a first row that names the columns key and value" : ""
            let advice = row.filledCount > 2 ? "; \(quoting)\(naming)" : ""
            throw row.problem("expected a key and a value, found \(row.filledCount) columns\(advice)")
        }
        // An empty cell counts too: a separator in a value can have pushed it out of the last column.
        guard row.cells.count <= header.cells.count else {
            throw row.problem("found \(row.cells.count) columns, but the header has \(header.cells.count); \(quoting)")
        }
        guard row.cells.count > last else {
            throw row.problem("the row ends before the column \(header.cells[last].title); add the missing cells")
        }
    }
}

extension UnreadableKeys {
    fileprivate static let unclearSeparator = UnreadableKeys(
        "the separator can be a comma, a semicolon or a tab; add a first row with key and value")
}
