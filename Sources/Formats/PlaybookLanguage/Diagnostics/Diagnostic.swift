package import YAMLSyntax

/// One finding about a playbook, independent of how it is shown.
package struct Diagnostic: Sendable, Hashable, Codable {
    package enum Severity: String, Sendable, Hashable, Codable {
        case error, warning
    }

    /// Another position, or another sentence.
    package struct Note: Sendable, Hashable, Codable {
        package var message: String
        package var range: SourceRange?

        package init(_ message: String, at range: SourceRange? = nil) {
            self.message = message
            self.range = range
        }
    }

    /// An entry in the list of allowed values: "known keys: a, b".
    package struct Choices: Sendable, Hashable, Codable {
        package var title: String
        package var names: [String]

        private static let shownAtMost = 100

        package init(_ title: String, _ names: [String]) {
            self.title = title
            let shown = names.prefix(Self.shownAtMost).map(Diagnostic.shortened)
            self.names = names.count > shown.count ? shown + ["and \(names.count - shown.count) more"] : shown
        }
    }

    package var code: DiagnosticCode
    package var severity: Severity
    /// The file's name, as in its `SourceText`; set by the code that knows the file.
    package var path: String
    package var range: SourceRange
    /// What is wrong, in one sentence.
    package var message: String
    /// How to fix it, in one sentence.
    package var help: String?
    /// The replacement for the text at `range`.
    package var replacement: String?
    package var notes: [Note]
    package var choices: Choices?

    package init(
        _ code: DiagnosticCode, at range: SourceRange, _ message: String, help: String? = nil,
        replacement: String? = nil, notes: [Note] = [], choices: Choices? = nil
    ) {
        self.code = code
        severity = code.severity
        path = ""
        self.range = range
        self.message = Self.shortened(message)
        self.help = help.map(Self.shortened)
        self.replacement = replacement.flatMap { $0.utf8.count > Self.longest ? nil : $0 }
        self.notes = notes
        self.choices = choices
    }
}

extension Diagnostic {
    package var isError: Bool { severity == .error }

    /// The same finding with the name of the file that its position refers to; notes in other files name them.
    func located(among names: [String]) -> Diagnostic {
        let file = range.start.file
        var copy = names.indices.contains(file) ? located(in: names[file]) : self
        for index in copy.notes.indices {
            guard let position = copy.notes[index].range?.start, position.file != file,
                names.indices.contains(position.file)
            else { continue }
            copy.notes[index].message += ": \(names[position.file]):\(position)"
            copy.notes[index].range = nil
        }
        return copy
    }

    /// The same finding in the file `path`.
    package func located(in path: String) -> Diagnostic {
        var copy = self
        if copy.path.isEmpty { copy.path = path }
        return copy
    }

    /// Limits quoted text, which may be a quarter of a megabyte long.
    static func shortened(_ text: String) -> String {
        guard text.utf8.count > longest else { return text }
        let scalars = text.unicodeScalars
        return String(scalars.prefix(longest / 2)) + "…" + String(scalars.suffix(longest / 8))
    }

    private static let longest = 600
}

extension Diagnostic {
    /// The number of findings that are shown per file.
    package static let shownAtMost = 50

    /// The approximate number of findings after which checking stops, because a file may have more than fit in memory.
    package static let soughtAtMost = 1000

    static func noFurther(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .limit, at: range.firstLine, "there are more than \(soughtAtMost) findings; the check stops here")
    }

    /// The findings in the order of the file, without duplicates: a problem in an anchor is found again at each alias.
    package static func inOrder(_ findings: [Diagnostic]) -> [Diagnostic] {
        var seen: Set<Diagnostic> = []
        let once = findings.filter { seen.insert($0).inserted }
        return once.enumerated()
            .sorted { ($0.element.range, $0.offset) < ($1.element.range, $1.offset) }
            .map(\.element)
    }

    /// The findings to show, errors before warnings, in the order of the file; and how many are omitted.
    package static func shown(_ findings: [Diagnostic]) -> (findings: [Diagnostic], hidden: Int) {
        let ordered = inOrder(findings)
        guard ordered.count > shownAtMost else { return (ordered, 0) }
        let chosen = (ordered.filter(\.isError) + ordered.filter { !$0.isError }).prefix(shownAtMost)
        return (inOrder(Array(chosen)), ordered.count - shownAtMost)
    }
}

extension Diagnostic {
    /// Converts a YAML problem to a finding.
    package init(_ problem: SyntaxProblem) {
        self.init(
            DiagnosticCode(problem.kind), at: problem.range, problem.message, help: problem.help,
            replacement: problem.replacement, notes: problem.notes.map { Note($0.message, at: $0.range) })
    }
}

extension Diagnostic {
    /// A problem in an anchor also affects its aliases, but is reported only once.
    func noting(_ aliases: [YAMLDocument.Alias]) -> Diagnostic {
        let uses = aliases.filter { $0.target.start <= range.start && range.end <= $0.target.end }
        guard let first = uses.first else { return self }
        var copy = self
        let more = uses.count > 1 ? ", the first of \(uses.count) such places" : ""
        copy.notes.append(Note("\"*\(first.name)\" refers to this value here\(more)", at: first.range))
        return copy
    }
}

extension DiagnosticCode {
    fileprivate init(_ kind: SyntaxProblem.Kind) {
        self =
            switch kind {
            case .encoding: .encoding
            case .forbiddenCharacter: .forbiddenCharacter
            case .syntax: .yamlSyntax
            case .tab: .tab
            case .severalDocuments: .severalDocuments
            case .empty: .emptyDocument
            case .tag: .yamlTag
            case .mergeKey: .mergeKey
            case .keyNotText: .keyNotText
            case .alias: .alias
            case .limit: .limit
            case .fileTooLarge: .fileTooLarge
            case .duplicateKey: .duplicateKey
            case .unusedAnchor: .unusedAnchor
            case .directive: .yamlDirective
            case .typography: .typography
            }
    }
}
