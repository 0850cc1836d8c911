import PlaybookRecord

/// An effect on one line: a sign, its subject, and the state before and after.
struct EffectText {
    let effect: EffectRecord
    let style: ReportStyle

    /// `+` creates, `-` deletes, `~` changes, `!` makes a member unavailable.
    var sign: String {
        if effect.kind == .blocking { return "!" }
        if case .memberStart = effect.change { return "+" }
        if case .rebuild = effect.change { return "~" }
        if case .revision = effect.change { return "-" }
        return switch (effect.before, effect.after) {
        case (nil, .some): "+"
        case (.some, nil): "-"
        case (.some, .some): "~"
        case (nil, nil): effect.kind == .destructive ? "-" : "~"
        }
    }

    var tone: ReportStyle.Tone {
        switch effect.kind {
        case .destructive: .bad
        case .blocking: .doubtful
        case .write, .file: .good
        }
    }

    var subject: String {
        // Reports are written afterwards, so use the past tense.
        if case .defragment(let member, _, _) = effect.change, effect.outcome == .done {
            return "\(member) was defragmented"
        }
        if case .restart(let member, let command, _) = effect.change, effect.outcome == .done {
            let away = effect.time?.seconds.map { ", unavailable for \(HumanValue.duration($0))" } ?? ""
            return "\(member) was restarted\(away)" + (command.isEmpty ? "" : ": \(CommandWords.line(command))")
        }
        if case .revision(let revision) = effect.change { return "revisions before \(revision)" }
        // A member without a name is already called "member ID".
        if case .memberRemove(let member) = effect.change, member.name.isEmpty { return "\(member)" }
        return effect.change.facts.subject()
    }

    /// The state before and after it; nil if the subject says enough.
    var values: String? {
        // The estimate is in the subject, and the measured sizes are in the table of the step.
        if case .defragment(_, _, let reclaimed) = effect.change, reclaimed != nil { return nil }
        let known = [effect.before, effect.after].compactMap { $0.map(withoutSubject) }.filter { !$0.isEmpty }
        return known.isEmpty ? nil : known.joined(separator: " \(style.arrow) ")
    }

    /// "without a password" for "a user without a password": the subject is "user app".
    private func withoutSubject(_ state: String) -> String {
        // "m4, learner at URL": only the name is new.
        if case .memberAdd(_, let isLearner) = effect.change,
            let rest = state.firstRange(of: ", " + StoredPhrase.memberAt(isLearner: isLearner))
        {
            return String(state[..<rest.lowerBound])
        }
        if case .revision(let first) = effect.change, style.isBrief {
            return state.replacing(StoredPhrase.historyStart(first), with: "the cluster is at revision")
        }
        if case .alarm = effect.change, style.isBrief, effect.after == nil { return "" }
        guard case .auth = effect.change else { return state }
        // The permissions of a new role follow on their own lines.
        if state == StoredPhrase.newRole { return "" }
        for noun in [StoredPhrase.user, StoredPhrase.role] where state == noun || state.hasPrefix(noun + " ") {
            return String(state.dropFirst(noun.count + 1))
        }
        return state
    }

    var words: String {
        subject + (values.map { ": \($0)" } ?? "") + (effect.isIrreversible ? " (irreversible)" : "")
    }

    /// The outcome, unless it is the expected one.
    var remark: (String, ReportStyle.Tone)? {
        switch effect.outcome {
        case .done, .planned: nil
        case .refused: ("refused", .bad)
        case .failed: (effect.isMadeInParts ? "failed, applied in part or not at all" : "failed, not applied", .bad)
        case .unknown: ("OUTCOME UNKNOWN: it may have been applied", .doubtfulHead)
        case .notReached: ("not reached", .faint)
        }
    }
}

/// The effects of a record under one title. A run lists what it changed apart from what it did not come to.
struct ListedChanges {
    let title: String
    /// Whether they were made; nil in a plan.
    private let areMade: Bool?

    static func lists(of record: RunRecord) -> [ListedChanges] {
        guard record.kind == .run else { return [ListedChanges(title: "What would change", areMade: nil)] }
        return [
            ListedChanges(title: "What changed", areMade: true),
            ListedChanges(title: "What was not applied", areMade: false),
        ]
    }

    func effects(of step: StepRecord) -> [EffectRecord] {
        step.effects.filter { areMade == nil || $0.mayBeMade == areMade }
    }
}

extension EffectRecord {
    /// Whether it needs more than one call, so that some may have succeeded before one failed.
    var isMadeInParts: Bool { if case .keysWritten = change { true } else { false } }

    /// Whether it was applied, at least in part, or whether that is unknown.
    fileprivate var mayBeMade: Bool {
        switch outcome {
        case .done, .unknown: true
        case .failed: isMadeInParts
        case .planned, .refused, .notReached: false
        }
    }
}

/// The number of effects of each kind.
enum EffectCount {
    /// "3 members unavailable in turn, 2 changes, 1 of them irreversible"; nil for none.
    static func words(_ effects: [EffectRecord]) -> String? {
        let writes = effects.count { $0.shownKind == .write }
        let counted = [EffectKind.blocking, .write, .destructive, .file].compactMap { kind -> String? in
            let count = effects.count { $0.shownKind == kind }
            guard count > 0 else { return nil }
            // As in the result of the plan, the irreversible changes are among the changes.
            if kind == .write { return words(count + effects.count(where: \.isIrreversible), kind) }
            return kind == .destructive && writes > 0 ? "\(count) of them irreversible" : words(count, kind)
        }
        return counted.isEmpty ? nil : counted.joined(separator: ", ")
    }

    private static func words(_ count: Int, _ kind: EffectKind) -> String {
        switch kind {
        case .blocking: HumanValue.count(count, "member") + " unavailable" + (count == 1 ? "" : " in turn")
        case .destructive: HumanValue.count(count, "irreversible change")
        case .write: HumanValue.count(count, "change")
        case .file: HumanValue.count(count, "file")
        }
    }
}

/// A guard that was checked for a step; equal results are counted together.
struct CheckedGuard {
    var verdict: GuardVerdict
    var count = 1

    /// In the order in which they were first checked.
    static func all(of step: StepRecord) -> [CheckedGuard] {
        var checks: [CheckedGuard] = []
        var positions: [GuardVerdict: Int] = [:]
        for verdict in step.guards {
            if let position = positions[verdict] {
                checks[position].count += 1
            } else {
                positions[verdict] = checks.count
                checks.append(CheckedGuard(verdict: verdict))
            }
        }
        return checks
    }

    /// "guard no-corruption refuses"
    var words: String { "guard \(verdict.name) \(verdict.ruling.rawValue)" }

    var tone: ReportStyle.Tone {
        switch verdict.ruling {
        case .holds: .good
        case .warns: .doubtful
        case .refuses: .bad
        }
    }

    /// "12 guards checked: all hold"
    static func summary(_ checks: [CheckedGuard]) -> String {
        let sum = { (ruling: GuardVerdict.Ruling) in
            checks.filter { $0.verdict.ruling == ruling }.reduce(0) { $0 + $1.count }
        }
        let all = HumanValue.count(checks.reduce(0) { $0 + $1.count }, "guard") + " checked: "
        guard sum(.warns) + sum(.refuses) > 0 else { return all + "all hold" }
        let parts = [
            ("refuses", "refuse", sum(.refuses)), ("warns", "warn", sum(.warns)), ("holds", "hold", sum(.holds)),
        ]
        return all + parts.filter { $0.2 > 0 }.map { "\($0.2) \($0.2 == 1 ? $0.0 : $0.1)" }.joined(separator: ", ")
    }
}

extension EffectRecord {
    /// A rebuild needs the same confirmation as a deletion, but it keeps the old data.
    fileprivate var shownKind: EffectKind { if case .rebuild = change { .write } else { kind } }

    var isIrreversible: Bool { shownKind == .destructive }
}
