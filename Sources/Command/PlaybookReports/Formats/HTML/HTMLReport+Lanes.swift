import PlaybookRecord

extension HTMLReport {
    /// A lane for each member of a rolling change; empty if no member was away.
    var lanes: Markup {
        guard let picture = MemberLanes(record) else { return "" }
        func bar(_ span: MemberLanes.Span, _ kind: Markup, _ words: String) -> Markup {
            let left = span.start / picture.seconds
            let width = (span.end - span.start) / picture.seconds
            let title = "\(words) for \(HumanValue.duration(span.end - span.start))"
            return """
                <div class="bar \(kind)" role="img" title="\(title)" aria-label="\(title)" \
                style="left:\(Self.percent(left));width:\(Self.percent(width))"></div>
                """
        }
        let rows = picture.lanes.map { lane -> Markup in
            let bars =
                lane.leading.map { bar($0, "leads", "leader") }
                + lane.away.map { bar($0.span, $0.isOver ? "away" : "lost", "unavailable") }
            let away = lane.away.reduce(0) { $0 + $1.span.end - $1.span.start }
            let isKnown = lane.away.allSatisfy { $0.isOver && $0.span.end > $0.span.start }
            let time = lane.away.isEmpty ? "" : isKnown ? HumanValue.duration(away) : "unknown"
            return """
                <li><span class="name">\(lane.name)</span><div class="track">\(Markup.joined(bars))</div>\
                <span class="time">\(time)</span></li>

                """
        }
        let isOpen = picture.lanes.contains { !$0.away.allSatisfy(\.isOver) }
        let open: Markup = isOpen ? " <span class=\"lost\"></span> not seen to come back" : ""
        return section(
            "Member downtime", "lanes",
            """
            <p class="legend"><span class="away"></span> unavailable <span class="leads"></span> leader\(open)</p>
            <ol class="timeline lanes">
            \(Markup.joined(rows))\
            </ol>
            \(Self.axis(picture.seconds))

            """)
    }
}
