import PlaybookLanguage
package import PlaybookRecord

extension Page {
    /// The plans of a folder: a line for each playbook. HTML and Markdown also have each plan, folded.
    package init(_ record: PlansRecord) {
        self.init("Plans")
        let failed = record.plans.filter { ![.done, .changesPending].contains($0.verdict) }
        for plan in record.plans {
            let label = "\(plan.playbook.path): "
            if [.done, .changesPending].contains(plan.verdict) {
                prose(PlanSummary.changes(of: plan), label: label)
            } else {
                let reason = plan.error?.message ?? plan.diagnostics.first?.message
                prose(plan.verdict.rawValue + (reason.map { ": \($0)" } ?? ""), label: label, tone: .bad)
            }
        }
        for one in record.skipped { prose("skipped: \(one.reason)", label: "\(one.path): ", tone: .doubtful) }
        for plan in record.plans { add(.details(plan.playbook.path, [.report(plan)])) }
        gap()
        let count = record.plans.count
        let changing = record.plans.count { $0.changed == true }
        let isClear = record.skipped.isEmpty && record.plans.allSatisfy { $0.tone == .good }
        result = Result(
            subject: "Plans", word: failed.isEmpty ? "\(count) planned" : "\(failed.count) of \(count) FAILED",
            details: ["\(changing) would or may change the cluster"]
                + (record.skipped.isEmpty ? [] : ["\(record.skipped.count) skipped"]),
            tone: !failed.isEmpty ? .badHead : isClear ? .good : .doubtfulHead)
    }
}
