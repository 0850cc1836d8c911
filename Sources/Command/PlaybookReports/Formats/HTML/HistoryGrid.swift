import PlaybookRecord

/// The runs of each cluster on each of the last days that have any.
struct HistoryGrid {
    private let runs: [JournalSummary]
    private let clusters: [String]
    private let days: [String]

    /// Nil if it would have only one cell.
    init?(_ runs: [JournalSummary]) {
        self.runs = runs
        clusters = Set(runs.map(\.clusterName)).sorted()
        days = Array(Set(runs.map(Self.day)).sorted().suffix(14))
        guard clusters.count * days.count > 1 else { return nil }
    }

    private static func day(of run: JournalSummary) -> String { String("\(run.started)".prefix(10)) }

    var markup: Markup {
        let rows = clusters.map { cluster -> [TextTable.Cell] in
            let own = runs.filter { $0.clusterName == cluster }
            return [.init(cluster)] + days.map { day in Self.cell(own.filter { Self.day(of: $0) == day }) }
        }
        return HTMLPage.table(TextTable(titles: ["cluster"] + days.map { String($0.suffix(5)) }, rows: rows)) + "\n"
    }

    private static func cell(_ runs: [JournalSummary]) -> TextTable.Cell {
        let failed = runs.count(where: \.hasFailed)
        guard failed == 0 else { return .init(runs.count == 1 ? "✗ failed" : "✗ \(failed) of \(runs.count)", .bad) }
        guard runs.allSatisfy(\.alerts.isEmpty) else { return .init("! attention", .doubtful) }
        guard !runs.contains(where: { $0.state == JournalSummary.running }) else { return .init("running") }
        return runs.isEmpty ? .init("-", .faint) : .init(runs.count == 1 ? "✓" : "✓ \(runs.count)", .good)
    }
}
