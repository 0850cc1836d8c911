package import PlaybookRecord

extension Page {
    /// Each finding with its remedies, the figures of the members, and what was excluded.
    package init(_ record: DiagnosisRecord) {
        self.init("Diagnosis", title: record.cluster.map { "Cluster \($0)" })
        gap()
        for finding in record.findings {
            let tone: ReportStyle.Tone = finding.severity == .problem ? .badHead : .doubtfulHead
            prose(finding.problem, label: "\(finding.severity.rawValue)[\(finding.cause.rawValue)]: ", tone: tone)
            prose(finding.figures, indent: 2)
            for symptom in finding.symptoms { prose(symptom, label: "symptom: ", tone: .faint, indent: 2) }
            let now = finding.now.split(separator: "\n").map(String.init)
            prose(now.first ?? "", label: "now: ", tone: .quoted, indent: 2)
            if now.count > 1 { add(.lines(Array(now.dropFirst()))) }
            prose(finding.later, label: "later: ", tone: .quoted, indent: 2)
            gap()
        }
        if record.seconds > 0 {
            add(.picture(DiagnosisPicture(record).markup))
            add(.table(Self.figures(record), indent: 2))
            gap()
        }
        if !record.excluded.isEmpty {
            prose(record.excluded.map(\.rawValue).joined(separator: ", ") + ".", label: "Not the cause: ")
        }
        for words in record.unchecked { prose(words + ".", label: "Not checked: ") }
        let (problems, notes) = (record.problems.count, record.findings.count - record.problems.count)
        let time = record.seconds > 0 ? ["observed for \(HumanValue.duration(record.seconds.rounded()))"] : []
        result = Result(
            subject: "Diagnosis", word: problems == 0 ? "no problem found" : HumanValue.count(problems, "problem"),
            details: (notes > 0 ? [HumanValue.count(notes, "note")] : []) + time, tone: problems == 0 ? .good : .badHead
        )
    }

    private static func figures(_ record: DiagnosisRecord) -> TextTable {
        let culprits = Set(record.problems.flatMap(\.members))
        let rows = record.members.map { member -> [TextTable.Cell] in
            let numbers = [
                member.logSync.map(HumanValue.duration), member.commit.map(HumanValue.duration),
                member.paused.map { "\(Int($0))%" }, member.read.map(HumanValue.duration),
                member.sends.map { HumanValue.size($0) + "/s" }, member.watchers.map { "\($0)" },
            ]
            let role = TextTable.Cell(
                member.responds ? member.role.rawValue : "NO ANSWER", member.responds ? nil : .badHead)
            return [.init(member.name, culprits.contains(member.name) ? .badHead : nil), role]
                + numbers.map { .init($0 ?? "-", isNumber: true) }
        }
        return TextTable(
            titles: ["member", "role", "log sync", "commit", "paused", "read", "sends", "watchers"], rows: rows)
    }
}
