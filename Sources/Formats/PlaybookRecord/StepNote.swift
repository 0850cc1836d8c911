package import PlaybookLanguage
import YAMLSyntax

/// A warning about a whole run. Reports add the label themselves, so it is a plain note.
package typealias RunWarning = StepNote

/// What a step says beside its effects. A string literal is a plain note.
package struct StepNote: Sendable, Hashable, ExpressibleByStringInterpolation, CustomStringConvertible {
    package enum Kind: String, Sendable, Codable {
        case plain
        /// The operator should read it before they act. It alerts nobody.
        case warning
        /// A loop has nothing to do.
        case emptyLoop = "empty-loop"
        /// Lists the step's references to secrets.
        case secrets
    }

    package var kind: Kind
    package var text: String
    /// The entry that the run's list `attention` gets if the step has run. A text then shows that instead of the note.
    package var attention: Attention?
    /// The release of etcd, if the note is about one of its known bugs. A brief text joins the notes of a release.
    package var faultyRelease: String?

    package init(_ text: String, kind: Kind = .plain) {
        self.text = text
        self.kind = kind
    }

    package init(stringLiteral text: String) { self.init(text) }

    /// A warning that says the same as an entry, and raises it.
    package init(_ attention: Attention) {
        self.init(attention.sentence, kind: .warning)
        self.attention = attention
    }

    package static func warning(_ text: String) -> StepNote { StepNote(text, kind: .warning) }

    package static let emptyLoop = StepNote("for-each has no items", kind: .emptyLoop)

    /// The same note, which also raises an entry.
    ///
    /// - Parameter cause: the message of the entry; nil if that is the whole text of the note.
    package func raising(_ code: AttentionCode, cause: String? = nil, help: String) -> StepNote {
        raising(Attention(code, cause ?? text, help: help))
    }

    /// The same note, which also raises this entry.
    package func raising(_ attention: Attention) -> StepNote {
        var note = self
        note.attention = attention
        return note
    }

    package var isWarning: Bool { kind == .warning }

    /// As a JSON report has it.
    package var description: String { isWarning ? Self.warningLabel + text : text }

    package static let warningLabel = "warning: "
    /// Begins a note of the kind `secrets`.
    package static let secretsLabel = "reads secrets from "
}

extension StepNote: Codable {
    /// A note with all its fields, as journals have it.
    package struct Whole: Sendable, Codable {
        @Exact private var kind: Kind
        private var text: String
        private var attention: Attention?
        private var faultyRelease: String?

        package init(_ note: StepNote) {
            kind = note.kind
            text = note.text
            attention = note.attention
            faultyRelease = note.faultyRelease
        }

        package var note: StepNote {
            var note = StepNote(text, kind: kind)
            note.attention = attention
            note.faultyRelease = faultyRelease
            return note
        }

        /// Nil if their strings say everything.
        package static func all(of notes: [StepNote]) -> [Whole]? {
            notes.contains { $0 != StepNote($0.text) } ? notes.map(Whole.init) : nil
        }
    }

    /// In a report, a note is a string.
    package func encode(to encoder: any Encoder) throws {
        guard !encoder.userInfo.isCopy else { return try Whole(self).encode(to: encoder) }
        var value = encoder.singleValueContainer()
        try value.encode(description)
    }

    /// Journals up to version 9 have only that string, so its beginning must tell the kind.
    package init(from decoder: any Decoder) throws {
        guard !decoder.userInfo.isCopy else {
            self = try Whole(from: decoder).note
            return
        }
        let stored = try decoder.singleValueContainer().decode(String.self)
        if stored.hasPrefix(Self.warningLabel) {
            self = .warning(String(stored.dropFirst(Self.warningLabel.count)))
        } else if stored == Self.emptyLoop.text {
            self = .emptyLoop
        } else {
            self.init(stored, kind: stored.hasPrefix(Self.secretsLabel) ? .secrets : .plain)
        }
    }
}

extension Sequence<String> {
    /// These texts as plain notes.
    package var asNotes: [StepNote] { map { StepNote($0) } }
}
