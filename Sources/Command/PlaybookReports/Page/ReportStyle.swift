/// The style of a text: for a terminal with colours, for a file, or for a locale without UTF-8.
package struct ReportStyle: Sendable, Hashable {
    package var usesColour: Bool
    /// Whether to use only ASCII characters; quoted text remains unchanged.
    package var isASCII: Bool
    /// The maximum width of prose.
    package var width: Int
    /// The maximum width of tables: unlike prose, they become unreadable if a narrower window wraps them.
    package var tableWidth: Int
    /// Whether to wrap titles and the last line, too. In a file each is one line, so that programs can search for its words.
    package var wrapsResult: Bool
    /// Whether to show all IDs, columns and outputs.
    package var isVerbose: Bool
    /// Whether a plan or a run is the answer to a command, which leaves out what the operator need not read now.
    package var isBrief = false
    package var invocation = Invocation()
    var names = MemberNames()

    package init(
        usesColour: Bool = false, isASCII: Bool = false, width: Int = 100, tableWidth: Int = 80,
        wrapsResult: Bool = false, isVerbose: Bool = false
    ) {
        self.wrapsResult = wrapsResult
        self.isVerbose = isVerbose
        self.tableWidth = max(tableWidth, 40)
        self.usesColour = usesColour
        self.isASCII = isASCII
        self.width = max(width, 40)
    }

    /// For files and pipes.
    package static let plain = ReportStyle()
}

extension ReportStyle {
    /// The meaning of a part of the text, for its colour.
    enum Tone: String {
        case strong = "1"
        case faint = "2"
        case bad = "31"
        case good = "32"
        case doubtful = "33"
        case quoted = "36"
        case badHead = "1;31"
        case doubtfulHead = "1;33"
    }

    func paint(_ text: String, _ tone: Tone) -> String {
        usesColour && !text.isEmpty ? "\u{1B}[\(tone.rawValue)m\(text)\u{1B}[0m" : text
    }

    /// The same style for a text about these members.
    func knowing(_ names: MemberNames) -> ReportStyle {
        var style = self
        if !isVerbose { style.names = names }
        return style
    }

    var arrow: String { isASCII ? "->" : "→" }
    var ellipsis: String { isASCII ? "..." : "…" }
    var tabMark: String { isASCII ? ">" : "→" }

    /// The sign of a step.
    func sign(_ sign: String) -> String { isASCII ? sign.replacing("✓", with: "v").replacing("✗", with: "x") : sign }
}
