import PlaybookLanguage
package import PlaybookRecord

extension TextPage {
    /// The entries of a run, each with its next step. Accepted ones come first, so that the text ends with the others.
    mutating func addEntries(of record: RunRecord, withAccepted: Bool = true) {
        for entry in record.attention ?? [] where entry.accepted && withAccepted {
            prose(entry.headline, head: "accepted: ", tone: .faint)
        }
        for entry in record.alerts {
            advice(entry.headline, head: "attention: ", tone: .doubtfulHead)
            // A failure has its own advice, and that for a condition would often lead back to the failed command.
            guard record.error == nil || !entry.code.isCondition else { continue }
            let canPrint = entry.remedy?.command.map { style.invocation.parts(of: $0) != nil } ?? true
            add((canPrint ? entry.remedy : nil) ?? Remedy(help: entry.help))
        }
    }
}

extension MessageText {
    /// The entries of a run, for standard error.
    package static func entries(of record: RunRecord, withAccepted: Bool, style: ReportStyle) -> String {
        var page = TextPage(style.knowing(MemberNames(record)))
        page.addEntries(of: record, withAccepted: withAccepted)
        return page.text
    }
}

extension Attention {
    /// The cause, with the code that `explain` and `accept` take.
    var headline: String { "\(message) [\(code.rawValue)]" }
}

extension [Attention] {
    /// Their codes, each once.
    var codes: String { Set(map(\.code.rawValue)).sorted().joined(separator: ", ") }
}

extension RunRecord {
    /// The warnings that no entry repeats.
    var otherWarnings: [RunWarning] { warnings.filter { !hasEntry(for: $0) } }
}
