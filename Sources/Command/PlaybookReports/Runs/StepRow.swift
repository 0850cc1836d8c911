import PlaybookRecord

/// A row in a list of steps. In a long list, the steps that have nothing to say share a row, so that the others stand out.
enum StepRow {
    case step(ShownStep)
    case folded(FoldedSteps)

    /// - Parameter folds: false to give every step its row.
    static func all(of steps: [ShownStep], folds: Bool = true) -> [StepRow] {
        guard folds else { return steps.map(StepRow.step) }
        let steps = FoldedIterations.folding(steps[...])
        guard steps.count > mostUnfolded else { return withoutStepsOfSkippedGroups(steps).map(StepRow.step) }
        let quiet = quietness(of: steps)
        var rows: [StepRow] = []
        var start = 0
        while start < steps.count {
            let end = max(quiet[start...].firstIndex(of: false) ?? steps.count, start + 1)
            rows.append(end - start > 1 ? .folded(FoldedSteps(steps: steps[start..<end])) : .step(steps[start]))
            start = end
        }
        return rows
    }

    /// In a long list, such a group and its steps are quiet, and share a row anyway.
    private static func withoutStepsOfSkippedGroups(_ steps: [ShownStep]) -> [ShownStep] {
        var shown: [ShownStep] = []
        for step in steps {
            if let last = shown.last, last.step.status == .skipped, last.depth < step.depth {
                shown[shown.count - 1].hidesInnerSteps = true
            } else {
                shown.append(step)
            }
        }
        return shown
    }

    /// For each step, whether it may be folded. A group stays as the heading of any step in it that does.
    private static func quietness(of steps: [ShownStep]) -> [Bool] {
        var quiet = steps.map(\.isQuiet)
        var groups: [Int] = []
        for (index, shown) in steps.enumerated() {
            while let last = groups.last, steps[last].depth >= shown.depth { groups.removeLast() }
            if !quiet[index] { for group in groups { quiet[group] = false } }
            if shown.isGroup { groups.append(index) }
        }
        return quiet
    }

    /// So many steps fit on a screen.
    private static let mostUnfolded = 20
}

/// Consecutive steps that are unchanged or skipped, and have no result, note or warning.
struct FoldedSteps {
    let steps: ArraySlice<ShownStep>

    /// "steps 1 to 800"
    var title: String {
        let numbers = steps.map(\.step.number)
        guard let first = numbers.min(), let last = numbers.max() else { return "" }
        return first == last ? "step \(first)" : "steps \(first) to \(last)"
    }

    /// "200 unchanged, 600 skipped"
    var result: String {
        let skipped = steps.count { $0.step.status == .skipped }
        let counts = [(steps.count - skipped, "unchanged"), (skipped, "skipped")]
        return counts.filter { $0.0 > 0 }.map { "\($0.0) \($0.1)" }.joined(separator: ", ")
    }
}

extension ShownStep {
    fileprivate var isQuiet: Bool {
        guard [.planned, .succeeded, .skipped].contains(step.status), !step.changed, step.effects.isEmpty else {
            return false
        }
        guard folded == nil else { return false }
        let hasRemark = doubt != nil || !notes.isEmpty || step.guards.contains { $0.ruling != .holds }
        return !hasRemark && (feedsLaterSteps || mainOutputs(isAlone: false, isVerbose: false).isEmpty)
    }

    /// Whether it is a read that lists no keys, and that later steps refer to, such as that of a migration's marker.
    private var feedsLaterSteps: Bool {
        step.presentation.answer == .keysAndValues && step.id != nil
            && ShownOutput(pairsOf: step, isWhole: false) == nil
    }
}
