import PlaybookRecord

extension TextPage {
    /// A help, a note or a warning. If it names a command that changes the cluster, and the operator has given
    /// connection flags, the sentence keeps only the command's name. The whole command follows on a line of its own.
    mutating func advice(_ words: String, head: String, tone: ReportStyle.Tone?, indent: Int = 0) {
        var sentence = words
        var commands: [[String]] = []
        if style.invocation.connection != [] {
            for repair in RepairCommand.allCases { commands += repair.extract(from: &sentence) }
        }
        prose(sentence, head: head, tone: tone, indent: indent)
        for command in commands { add(command: command, head: Self.spaces(DisplayWidth.of(head) + 2), indent: indent) }
    }

    /// A command with the operator's connection flags; nothing if it could reach another cluster.
    mutating func add(command: [String], head: String, tone: ReportStyle.Tone? = nil, indent: Int) {
        guard let parts = style.invocation.parts(of: command) else { return }
        let margin = indent + head.count
        var rows: [String] = []
        for part in parts.map(VisibleText.line) {
            // In a log, a command stays on one line, because each line may get a prefix.
            if let last = rows.last, !style.wrapsResult || margin + last.count + part.count + 3 <= style.width {
                rows[rows.count - 1] += " " + part
            } else {
                rows.append(part)
            }
        }
        let label = tone.map { style.paint(head, $0) } ?? head
        line(Self.spaces(indent) + label + rows.joined(separator: " \\\n" + Self.spaces(margin)))
    }
}

extension RepairCommand {
    /// The text with only the names of these commands. A document is read far from the operator's connection flags, and
    /// a command that is pasted from it could reach another cluster.
    static func onlyNamed(in text: String) -> String {
        guard text.contains("etcd-playbook ") else { return text }
        var text = text
        for repair in allCases { _ = repair.extract(from: &text) }
        return text
    }

    /// Replaces this command in a sentence by its name.
    ///
    /// - Returns: the arguments of each command that was replaced.
    fileprivate func extract(from sentence: inout String) -> [[String]] {
        var commands: [[String]] = []
        while let found = sentence.firstRange(of: description) {
            // Without its arguments, a command can do more: alarm-disarm would clear every alarm.
            let given = sentence[found.upperBound...].prefixMatch(of: /(?:\ [a-z-]+=[\w:.-]*\w)+/)
            let arguments = given?.output.split(separator: " ").map(String.init) ?? []
            let end = given?.range.upperBound ?? found.upperBound
            sentence.replaceSubrange(found.lowerBound..<end, with: "\"\((words + arguments).joined(separator: " "))\"")
            // The run that holds the lock is known only when the command is typed.
            commands.append(words + arguments + (self == .breakLock ? ["RUN_ID"] : []))
        }
        return commands
    }
}
