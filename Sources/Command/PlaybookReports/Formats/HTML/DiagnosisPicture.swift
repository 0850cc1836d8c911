import Glibc
import PlaybookRecord

/// The members with their links, and the time of their reads during the observation. Those at fault are marked.
struct DiagnosisPicture {
    private let record: DiagnosisRecord
    private let culprits: Set<String>

    init(_ record: DiagnosisRecord) {
        self.record = record
        culprits = Set(record.problems.flatMap(\.members))
    }

    var markup: Markup {
        """
        <div class="diagnosis"><div><h2>Members and links</h2>\(network)</div>
        <div><h2>Time of a read</h2>\(latencies)</div></div>

        """
    }

    private var network: Markup {
        let members = record.members
        let positions = members.indices.map { index -> (x: Int, y: Int) in
            let angle = 2 * Double.pi * Double(index) / Double(members.count)
            return members.count == 1 ? (150, 125) : (150 + Int(100 * sin(angle)), 135 - Int(92 * cos(angle)))
        }
        let far = Set(record.findings.filter { $0.cause == .slowLink }.flatMap(\.members))
        let alone = Set(record.findings.filter { $0.cause == .noLink && $0.members.count == 1 }.flatMap(\.members))
        var shapes: [Markup] = []
        for (index, one) in members.enumerated() {
            for (second, other) in members.enumerated().dropFirst(index + 1) {
                let pair = [one.name, other.name]
                let hasLeader = one.role == .leader || other.role == .leader
                let isBroken = one.missingLinks.contains(other.id) || hasLeader && pair.contains(where: alone.contains)
                let kind: Markup =
                    isBroken
                    ? "broken"
                    : !one.responds || !other.responds
                        ? "unseen" : hasLeader && pair.contains(where: far.contains) ? "slow" : ""
                let from = positions[index]
                let to = positions[second]
                shapes.append(
                    "<line class=\"\(kind)\" x1=\"\(from.x)\" y1=\"\(from.y)\" x2=\"\(to.x)\" y2=\"\(to.y)\"/>")
            }
        }
        for (member, position) in zip(members, positions) {
            let name = member.name.count > 9 ? "…" + member.name.suffix(8) : member.name
            let kind: Markup = culprits.contains(member.name) ? "culprit" : ""
            shapes.append(
                """
                <g class="\(kind)"><title>\(member.name)</title><circle cx="\(position.x)" cy="\(position.y)" r="34"/>\
                <text x="\(position.x)" y="\(position.y - 1)">\(name)</text>\
                <text class="small" x="\(position.x)" y="\(position.y + 13)">\(member.responds ? member.role.rawValue : "no answer")</text></g>
                """)
        }
        return """
            <svg viewBox="0 0 300 \((positions.map(\.y).max() ?? 0) + 42)" role="img" aria-label="The members and their links">\
            \(Markup.joined(shapes))</svg>
            <p class="legend"><span class="lost"></span> at fault, or broken <span class="away"></span> slow link</p>
            """
    }

    private var latencies: Markup {
        let top = max(record.members.flatMap(\.reads).max() ?? 0, 0.1)
        let rows = record.members.map { member -> Markup in
            // A long observation has more values than the page has room for.
            let size = max((member.reads.count + 59) / 60, 1)
            let bars = stride(from: 0, to: member.reads.count, by: size).map { start -> Markup in
                let part = member.reads[start..<min(start + size, member.reads.count)]
                let hasFailed = part.contains { $0 < 0 }
                let time = part.max() ?? 0
                let kind: Markup = hasFailed ? "lost" : time > 0.1 ? "away" : "leads"
                let title = hasFailed ? "failed" : HumanValue.duration(time)
                guard hasFailed || time > 0 else { return "<i class=\"none\"></i>" }
                return
                    "<i class=\"\(kind)\" title=\"\(title)\" style=\"height:\(HTMLReport.percent(hasFailed ? 1 : time / top))\"></i>"
            }
            let kind: Markup = culprits.contains(member.name) ? "bad" : ""
            return "<li><b class=\"\(kind)\">\(member.name)</b><div>\(Markup.joined(bars))</div></li>\n"
        }
        return """
            <ol class="reads">\(Markup.joined(rows))</ol>
            <p class="legend">\(HumanValue.duration(record.seconds.rounded())) from left to right; full height is \
            \(HumanValue.duration(top)). <span class="away"></span> over 100ms <span class="lost"></span> failed</p>
            """
    }
}
