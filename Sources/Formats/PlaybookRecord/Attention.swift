package import PlaybookLanguage
import YAMLSyntax

/// Trouble that a run has found: a person should act, or data or availability is at risk.
package struct Attention: Sendable, Hashable, Codable {
    @Exact package var code: AttentionCode
    /// The cause.
    package var message: String
    /// The safe next step, with its command if it has one.
    package var help: String
    /// The same for a text, which prints the command with the operator's connection flags. No file keeps it.
    package var remedy: Remedy?
    /// The number of the step that has found it; nil if it concerns the whole run.
    package var step: Int?
    /// Whether the playbook accepts the code, so that the entry alerts nobody.
    package var accepted = false

    package init(_ code: AttentionCode, _ message: String, help: String) {
        self.code = code
        self.message = message
        self.help = help
    }

    package init(_ code: AttentionCode, _ message: String, remedy: Remedy) {
        self.init(code, message, help: remedy.sentence)
        self.remedy = Remedy(help: remedy.help, command: remedy.command)
    }

    /// The cause and the next step on one line.
    package var sentence: String { "\(message); \(help)" }

    private enum CodingKeys: String, CodingKey { case code, message, help, remedy, step, accepted }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(_code, forKey: .code)
        try object.encode(message, forKey: .message)
        try object.encode(help, forKey: .help)
        try object.encodeIfPresent(step, forKey: .step)
        try object.encode(accepted, forKey: .accepted)
        if encoder.userInfo.isCopy { try object.encodeIfPresent(remedy, forKey: .remedy) }
    }

    /// An entry equals its line in the journal, which has no remedy.
    package static func == (a: Self, b: Self) -> Bool {
        (a.code, a.message, a.help, a.step, a.accepted) == (b.code, b.message, b.help, b.step, b.accepted)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(message) }
}

extension RunRecord {
    /// The entries that somebody must hear of.
    package var alerts: [Attention] { attention?.filter { !$0.accepted } ?? [] }

    /// The entries that its warnings and the notes of its steps raise.
    package var raisedEntries: [Attention] {
        let ofSteps = steps.flatMap { step -> [Attention] in
            guard step.started != nil else { return [] }
            return step.notes.compactMap { note in
                var entry = note.attention
                entry?.step = step.number
                return entry
            }
        }
        return ofSteps + warnings.compactMap(\.attention)
    }

    /// Adds entries. One that repeats an earlier one, as the iterations of a loop do, is left out.
    package mutating func raise(_ entries: [Attention], accepting codes: Set<AttentionCode>) {
        var all = attention ?? []
        var known = Set(all.map(\.sentence))
        for var entry in entries where known.insert(entry.sentence).inserted {
            entry.accepted = codes.contains(entry.code)
            all.append(entry)
        }
        attention = all
    }

    /// Adds warnings about the whole run, with their entries.
    package mutating func add(_ added: [RunWarning], accepting codes: Set<AttentionCode>) {
        warnings += added
        raise(added.compactMap(\.attention), accepting: codes)
    }

    /// Whether an entry says what the note says, so that a report for people leaves the note out.
    package func hasEntry(for note: StepNote) -> Bool {
        guard let code = note.attention?.code else { return false }
        return attention?.contains { $0.code == code } == true
    }
}
