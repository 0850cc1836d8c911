import PlaybookRecord

/// Each incident on its own time scale, with a lane for each member.
struct TimelinePicture {
    private let events: [TimelineEvent]

    private let members: [String]

    init(_ events: [TimelineEvent], members: [String]) {
        self.events = events
        self.members = Set(members + events.flatMap(\.members)).sorted()
    }

    var markup: Markup {
        var incidents: [[TimelineEvent]] = []
        for event in events where event.kind == .cause || event.kind == .symptom {
            let end = incidents.last?.map(\.last).max()
            if let end, event.first.since(end) <= .seconds(90) {
                incidents[incidents.count - 1].append(event)
            } else {
                incidents.append([event])
            }
        }
        let legend: Markup = """
            <p class="legend">Red is a cause, amber a symptom, blue an election, and grey a start or a stop. Times are in UTC.</p>

            """
        return incidents.isEmpty ? "" : Markup.joined(incidents.suffix(8).map(picture)) + legend
    }

    private func picture(of trouble: [TimelineEvent]) -> Markup {
        guard let began = trouble.first?.first, let ended = trouble.map(\.last).max() else { return "" }
        let margin = max(ended.since(began) / 5, .seconds(5))
        let first = began.adding(.zero - margin)
        let last = ended.adding(margin)
        let whole = last.since(first)
        let shown =
            trouble + events.filter { [.election, .restart].contains($0.kind) && (first...last).contains($0.first) }
        let lanes = (members + [nil]).map { (member: String?) -> Markup in
            let bars = shown.filter { member.map($0.members.contains) ?? $0.members.isEmpty }.map { event -> Markup in
                let kind: Markup = [.cause: "lost", .symptom: "away", .election: "leads"][event.kind] ?? ""
                return """
                    <div class="bar \(kind)" title="\(event.text)" style="left:\(HTMLReport.percent(event.first.since(first) / whole));\
                    width:\(HTMLReport.percent(min(event.last, last).since(event.first) / whole))"></div>
                    """
            }
            return
                "<li><span class=\"name\">\(member ?? "clients")</span><div class=\"track\">\(Markup.joined(bars))</div></li>\n"
        }
        let ticks = [0, 0.25, 0.5, 0.75, 1].map { share -> Markup in
            let time = LogTimes.text(first.adding(whole * share)).suffix(whole < .seconds(86_400) ? 8 : 14)
            return "<span style=\"left:\(HTMLReport.percent(share))\">\(String(time))</span>"
        }
        return """
            <h3>\(LogTimes.span(began, ended)): \((trouble.first { $0.kind == .cause } ?? trouble[0]).text)</h3>
            <ol class="timeline">
            \(Markup.joined(lanes))</ol>
            <div class="axis dates"><div>\(Markup.joined(ticks))</div></div>

            """
    }
}

/// The times of log lines, as people read them.
enum LogTimes {
    /// `2026-12-24 02:15:07`
    static func text(_ time: Timestamp) -> String { String(time.description.prefix(19)).replacing("T", with: " ") }

    /// `2026-12-24 02:15:07 to 02:16:00`; the second date only if it differs.
    static func span(_ first: Timestamp, _ last: Timestamp) -> String {
        let start = text(first)
        let end = text(last)
        return start == end ? start : "\(start) to \(start.prefix(10) == end.prefix(10) ? String(end.suffix(8)) : end)"
    }
}
