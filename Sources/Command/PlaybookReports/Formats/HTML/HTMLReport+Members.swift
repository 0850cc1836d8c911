import PlaybookRecord

extension HTMLReport {
    /// The size of each member's database before and after the run, on one scale.
    var members: Markup {
        let all = MemberFigures.all(record)
        let largest = all.flatMap { [$0.before ?? 0, $0.after ?? 0] }.max() ?? 0
        guard !all.isEmpty else { return "" }
        let legend: Markup = """
            <p class="legend">Databases: <span class="used"></span> in use <span class="free"></span> free space in \
            the file</p>

            """
        let defragments = all.contains { $0.reclaimed != nil }
        // Without a change of the sizes, a full bar must mean a full database.
        let scale = defragments ? largest : max(largest, all.compactMap(\.quota).max() ?? 0)
        let list = all.map { member($0, scale, defragments) }
        return section(
            "Members", "members",
            "\(votes)\(largest > 0 ? legend : "")<ul class=\"members\">\n\(Markup.joined(list))</ul>\n")
    }

    /// The leader, and how many voters must be available.
    private var votes: Markup {
        guard let cluster = record.cluster else { return "" }
        let voters = cluster.members.count { !$0.isLearner }
        let leader = cluster.members.first { $0.id == cluster.leader }.map { $0.name.isEmpty ? $0.id : $0.name }
        let words = [
            leader.map { "leader \($0)" } ?? "no leader found", HumanValue.count(voters, "voter"),
            "quorum \(voters / 2 + 1)",
        ]
        // The run may have transferred the leadership since.
        let time = record.kind == .run ? "Before the run: " : ""
        return "<p class=\"votes\">\(time)\(words.joined(separator: " · "))</p>\n"
    }

    private func member(_ member: MemberFigures, _ largest: Int64, _ defragments: Bool) -> Markup {
        let health: Markup =
            member.isHealthy ? "" : "<p class=\"problem\">\(member.problem ?? "not healthy")</p>"
        return """
            <li>
            <div class="who"><b>\(member.label)</b> <span class="role \(Markup(member.role))">\(member.role)</span> \
            <code>\(member.id)</code>\(quota(member))</div>
            <div class="bars">\(before(member, largest))\(after(member, largest))</div>
            \(remark(member, defragments))\(health)
            </li>

            """
    }

    private func quota(_ member: MemberFigures) -> Markup {
        guard let quota = member.quota else { return "" }
        guard quota > 0 else { return " <span class=\"quota\">no quota</span>" }
        let share = member.before.map { ", \(Self.wholePercent($0, of: quota)) used" } ?? ""
        return " <span class=\"quota\">quota \(HumanValue.size(quota))\(share)</span>"
    }

    private func before(_ member: MemberFigures, _ largest: Int64) -> Markup {
        guard let size = member.before else { return "<p class=\"faint\">did not answer</p>" }
        let used = min(max(member.inUse ?? size, 0), max(size, 0))
        return bar(record.kind == .plan ? "now" : "before", used: used, free: size &- used, largest)
    }

    private func after(_ member: MemberFigures, _ largest: Int64) -> Markup {
        guard let size = member.after else { return "" }
        return bar(record.kind == .plan ? "expected" : "after", used: size, free: 0, largest)
    }

    private func bar(_ title: String, used: Int64, free: Int64, _ largest: Int64) -> Markup {
        let share = { (bytes: Int64) in Self.percent(largest > 0 ? Double(bytes) / Double(largest) : 0) }
        let size = HumanValue.size(used &+ free)
        let inUse = HumanValue.size(used)
        return """
            <span class="when">\(title)</span><div class="track"><div class="used" style="width:\(share(used))"></div>\
            <div class="free" style="width:\(share(free))"></div></div><span class="size">\(size == inUse ? size : "\(size), \(inUse) in use")</span>
            """
    }

    /// At most 100%, whatever the record says.
    private static func wholePercent(_ part: Int64, of whole: Int64) -> String {
        "\(Int(min(max(Double(part) / Double(whole), 0), 1) * 100))%"
    }

    private func remark(_ member: MemberFigures, _ defragments: Bool) -> Markup {
        let isPlan = record.kind == .plan
        guard let reclaimed = member.reclaimed else {
            let words = isPlan ? "not in this plan" : "not defragmented in this run"
            return defragments ? "<p class=\"faint\">\(words)</p>" : ""
        }
        let share = member.before.map { $0 > 0 ? " (\(Self.wholePercent(reclaimed, of: $0)))" : "" } ?? ""
        let time = member.blocked.map(isPlan ? HumanValue.downtime : HumanValue.duration)
        let size = HumanValue.size(reclaimed)
        let words =
            isPlan
            ? "reclaims about \(HumanValue.estimate(reclaimed))\(share)"
                + (time.map { ", unavailable for \($0)" } ?? "")
            : "reclaimed \(size)\(share)" + (time.map { ", unavailable for \($0)" } ?? "")
        return "<p class=\"good\">\(words)</p>"
    }
}
