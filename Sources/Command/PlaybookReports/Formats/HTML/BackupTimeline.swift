import PlaybookRecord

/// The times that can be restored, with a lane for each history and one for the other backups.
struct BackupTimeline {
    private let record: MomentsRecord
    private let start: Timestamp
    private let end: Timestamp

    /// Nil if everything is of one instant.
    init?(_ record: MomentsRecord) {
        let times =
            record.backups.map(\.taken)
            + record.histories.flatMap { $0.snapshots.map(\.taken) + $0.spans.flatMap { [$0.from, $0.to] } }
        guard let start = times.min(), let end = times.max(), start < end else { return nil }
        self.record = record
        self.start = start
        self.end = end
    }

    var markup: Markup {
        var rows = record.histories.map { history -> Markup in
            let gaps = zip(history.spans, history.spans.dropFirst()).map { bar("gone", $0.to, $1.from) }
            let parts = history.spans.map { bar("added", $0.from, $0.to) } + gaps + history.snapshots.map(mark)
            return BarPicture.row(history.name, .joined(parts), "")
        }
        if !record.backups.isEmpty {
            let parts = record.overdue.map { bar("gone", $0.lowerBound, $0.upperBound) } + record.backups.map(mark)
            rows.append(BarPicture.row("backups", .joined(parts), ""))
        }
        let legend: [(kind: Markup, words: String)] =
            [("used", "snapshot")] + (record.histories.isEmpty ? [] : [("added", "any time")]) + [("gone", "gap")]
        return BarPicture.legend(legend) + """
            <ul class="shares times">
            \(Markup.joined(rows))</ul>
            <p class="ends"><span>\(start.minute)</span><span>\(end.minute) UTC</span></p>

            """
    }

    private func share(_ time: Timestamp) -> Double { time.since(start) / end.since(start) }

    private func mark(_ snapshot: MomentsRecord.Snapshot) -> Markup { bar("used", snapshot.taken, snapshot.taken) }

    private func bar(_ kind: Markup, _ from: Timestamp, _ to: Timestamp) -> Markup {
        let left = HTMLReport.percent(share(from))
        let width = HTMLReport.percent(share(to) - share(from))
        return "<div class=\"\(kind)\" title=\"\(from.minute)\" style=\"left:\(left);width:\(width)\"></div>"
    }
}

extension MomentsRecord {
    /// The pauses between backups that are over an hour, and half as long again as usual.
    var overdue: [ClosedRange<Timestamp>] {
        let times = backups.map(\.taken).sorted()
        let pauses = zip(times, times.dropFirst()).map { $0...$1 }
        let lengths = pauses.map { $0.upperBound.since($0.lowerBound) }.sorted()
        guard lengths.count >= 3 else { return [] }
        return pauses.filter {
            $0.upperBound.since($0.lowerBound) > max(lengths[lengths.count / 2] * 1.5, .seconds(3600))
        }
    }
}
