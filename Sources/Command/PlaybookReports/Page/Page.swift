import PlaybookRecord

/// What a report shows to people, in no particular format: text, Markdown and HTML each render it.
///
/// Each record has one initialiser, in `Pages/`.
package struct Page {
    /// The type of the page, such as "Health".
    let name: String
    /// What the page is about; nil if the name says everything.
    let title: String?
    /// The result; nil if the page only lists something.
    var result: Result?
    /// What a text advises after the result.
    var remedy: Remedy?
    /// The paragraphs that a text has only with `--verbose`.
    var verboseOnly: Set<String> = []
    var names = MemberNames()
    private(set) var parts: [Part] = []

    init(_ name: String, title: String? = nil) {
        self.name = name
        self.title = title
    }

    /// The result in one sentence, such as "Health: good; 3 of 3 members healthy."
    struct Result {
        /// What it is about.
        var subject: String
        var word: String
        var details: [String] = []
        var tone: ReportStyle.Tone

        var sentence: String { "\(subject): \(([word] + details).joined(separator: "; "))." }
    }

    indirect enum Part {
        /// Ends a block. Text has an empty line between blocks; HTML shows each block as a card.
        case gap
        case heading(String)
        case prose(Prose)
        /// What to do about one of several clusters. Its command has only its own context.
        case remedy(Remedy)
        case list([String])
        /// In text, their values begin at `column`.
        case facts([Fact], column: Int, indent: Int = 0)
        case table(TextTable, indent: Int = 0)
        /// A command for a shell, with one flag per line.
        case command([String])
        /// Lines for a shell, which are never wrapped.
        case lines([String])
        /// The next command, without a help. Text adds the connection flags.
        case next(Remedy)
        /// A drawing, which only HTML shows.
        case picture(Markup)
        /// The whole report of a plan or run.
        case report(RunRecord)
        /// Parts that are folded under a title. Text leaves them out.
        case details(String, [Part])
    }

    /// A paragraph after a label such as `error: `.
    struct Prose {
        var text: String
        var label: String
        /// The colour of the label.
        var tone: ReportStyle.Tone?
        /// How far the paragraph is indented in text.
        var indent: Int
        /// The failure of which it is a part. A text shows that as a whole.
        var failure: FailureRecord?
    }

    struct Fact {
        var title: String
        var text: String
        var tone: ReportStyle.Tone?

        init(_ title: String, _ text: String, _ tone: ReportStyle.Tone? = nil) {
            self.title = title
            self.text = text
            self.tone = tone
        }
    }

    // MARK: Adding parts

    mutating func add(_ part: Part) { parts.append(part) }

    mutating func gap() { add(.gap) }

    mutating func prose(_ text: String, label: String = "", tone: ReportStyle.Tone? = nil, indent: Int = 0) {
        add(.prose(Prose(text: text, label: label, tone: tone, indent: indent)))
    }

    mutating func failure(_ failure: FailureRecord?) {
        guard let failure else { return }
        add(.prose(Prose(text: failure.message, label: "error: ", tone: .badHead, indent: 0, failure: failure)))
        guard let help = failure.detachedHelp else { return }
        add(.prose(Prose(text: help, label: "help: ", tone: .quoted, indent: 0, failure: failure)))
    }
}
