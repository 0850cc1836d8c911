import PlaybookRecord

extension TextPage {
    /// Every refusal and failure: the cause, what it means, what was changed, the safe next step, and an override.
    ///
    /// - Parameter reference: the command that explains what failed, for a failure that knows no better next command.
    mutating func add(_ failure: FailureRecord, changes: String? = nil, reference: [String]? = nil, indent: Int = 0) {
        var remedy = failure.remedy ?? Remedy(lifting: failure.help, style)
        var cause = failure.message
        if style.isVerbose {
            // The original words name the override.
            if failure.remedy != nil { (remedy.help, remedy.override) = (failure.help ?? remedy.help, nil) }
        } else {
            if let plain = remedy.cause { cause.replace(remedy.message, with: plain) }
            if style.isBrief { cause = Self.withoutGuard(cause) }
            if style.invocation.isSingleStep { cause.replace(#/^step 1, "[^"]*": /#, with: "") }
        }
        if let command = remedy.command, style.invocation.parts(of: command) == nil {
            // The plainer help leads up to that command.
            (remedy.command, remedy.help) = (nil, failure.help ?? remedy.help)
        }
        let mention = /etcd-playbook (resume|history|snapshot|context|explain|init|lock|usage|health|diagnose|run|do)\b/
        if remedy.command == nil, failure.needsCommand,
            !(cause + (remedy.help ?? "")).contains(mention)
        {
            remedy.command = reference
        }
        let label = failure.kind == "refused" ? "refused: " : "error: "
        prose(cause, head: label, tone: .badHead, indent: indent)
        for case let sentence? in [remedy.meaning, changes] { prose(sentence, indent: indent + label.count) }
        add(remedy, indent: indent)
    }

    mutating func add(_ remedy: Remedy, label: String = "help: ", indent: Int = 0) {
        if let help = remedy.help { prose(help, head: label, tone: .quoted, indent: indent) }
        if remedy.command != [], let parts = remedy.command.flatMap(style.invocation.parts) {
            var rows: [String] = []
            for part in parts.map(VisibleText.line) {
                // In a log, a command stays on one line, because each line may get a prefix.
                if let last = rows.last, !style.wrapsResult || indent + last.count + part.count + 9 <= style.width {
                    rows[rows.count - 1] += " " + part
                } else {
                    rows.append(part)
                }
            }
            let margin = Self.spaces(indent)
            line(margin + style.paint("next: ", .quoted) + rows.joined(separator: " \\\n      " + margin))
        }
        guard let override = remedy.override else { return }
        prose(style.invocation.offer(override), head: "override: ", tone: .doubtful, indent: indent)
    }

    /// Records name the guard that has spoken, which only `--verbose` shows.
    static func withoutGuard(_ text: String) -> String {
        guard text.contains("guard ") else { return text }
        return text.replacing(#/guard [a-z-]+: /#, with: "").replacing(/guard [a-z-]+ would/, with: "a guard would")
    }
}

extension FailureRecord {
    /// False if the operator has stopped the command, or only has to repeat it with a flag that the help names.
    fileprivate var needsCommand: Bool {
        next != .confirm && !["cancelled", "interrupted", "terminated"].contains(kind)
    }
}

extension Remedy {
    /// Moves the command that a help mentions to its own line, where it gets the connection flags.
    init(lifting help: String?, _ style: ReportStyle) {
        self.init(help: help)
        guard var help, help.contains("etcd-playbook "), style.invocation.connection != nil else { return }
        let mention =
            #/
            :?\ etcd-playbook\ (
                health | diagnose(?:\ --for\ \w+)? | lock\ show | run\ space-recovery | usage(?=,)
                | snapshot\ save\ backup\.db
                | do\ (?:check-hash | lease-list | move-leader\ to=[\w-]+$)
            )(?!\w|\ --)
            /#
        help = " " + help
        guard let found = help.firstMatch(of: mention) else { return }
        command = found.1.split(separator: " ").map(String.init)
        let isIntroduced = found.0.hasPrefix(":") && found.range.upperBound == help.endIndex
        help.replaceSubrange(
            found.range, with: isIntroduced ? ":" : found.0.prefix { $0 == ":" } + " the command below")
        self.help = help == " the command below" ? "run" + help : String(help.dropFirst())
    }
}
