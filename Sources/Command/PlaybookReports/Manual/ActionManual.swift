package import PlaybookLanguage

/// The manual of the actions: a list, a page for each, and the whole manual in Markdown. It is generated from the
/// declarations that the checker and the JSON Schema use.
package struct ActionManual {
    private let jobs: [(title: String, actions: [ActionDeclaration])]
    private var actions: [ActionDeclaration] { jobs.flatMap(\.actions) }

    /// - Parameter jobs: the actions under their headings, in the order of the manual.
    package init(jobs: [(title: String, actions: [ActionDeclaration])]) { self.jobs = jobs }

    package var names: [String] { actions.map(\.name) }

    // MARK: For a terminal

    /// All actions with their summaries.
    package func table(style: ReportStyle = .plain) -> String {
        MessageText.list(actions.map { ($0.name, $0.summary) }, style: style)
    }

    /// The page of one action; nil if it does not exist.
    package func page(of name: String, style: ReportStyle = .plain) -> String? {
        guard let action = actions.first(where: { $0.name == name }) else { return nil }
        var page = TextPage(style)
        page.prose(action.summary, head: "\(action.name): ", tone: .strong)
        page.line()
        page.prose(action.discussion)
        page.add("Arguments", FieldRow.rows(of: action.arguments))
        addRules(of: action, to: &page)
        let outputs = action.outputs.map { FieldRow($0.name, $0.type.description, $0.help) }
        page.add("Outputs, as steps.ID.outputs.NAME", outputs)
        page.line()
        page.line(style.paint("Examples", .strong))
        for example in action.examples {
            page.line()
            page.prose(example.caption, indent: 2)
            for line in example.yaml.split(separator: "\n", omittingEmptySubsequences: false) {
                page.line("    " + line)
            }
        }
        return page.text
    }

    private func addRules(of action: ActionDeclaration, to page: inout TextPage) {
        let rules = Self.rules(of: action)
        guard !rules.isEmpty else { return }
        page.line()
        page.line(page.style.paint("Rules", .strong))
        for rule in rules { page.prose(rule, indent: 2) }
    }

    private static func rules(of action: ActionDeclaration) -> [String] {
        let repeated = action.isIdempotent ? [] : ["Not idempotent: each attempt of a retry may make the change again."]
        return action.constraints.map(\.inWords) + repeated
    }

    // MARK: For a reader of files

    /// `docs/reference/actions.md`.
    package func markdown() -> String {
        var text = """
            # Actions

            A step names one action and its arguments. `etcd-playbook explain NAME` shows one of these \
            entries.

            Every argument takes `${{ }}` unless it says "literal". See [Steps](language.md#steps) for the keys of every step.

            """
        for job in jobs {
            text += "\n**\(job.title)**\n\n| action | what it does |\n|---|---|\n"
            for action in job.actions {
                text += "| [`\(action.name)`](#\(action.name)) | \(Self.cell(action.summary)) |\n"
            }
        }
        var listed: [[FieldRow]: String] = [:]
        for action in actions {
            text += "\n" + section(action, arguments: Self.arguments(of: action, listed: &listed))
        }
        return text
    }

    /// The rows of an action's arguments. Nested fields that the page already has are replaced by a link.
    ///
    /// - Parameter listed: the nested fields so far, each with the link to where they stand.
    private static func arguments(of action: ActionDeclaration, listed: inout [[FieldRow]: String]) -> [FieldRow] {
        var rows: [FieldRow] = []
        var rest = FieldRow.rows(of: action.arguments)[...]
        while var argument = rest.popFirst() {
            let nested = Array(rest.prefix { $0.level > 0 })
            rest = rest.dropFirst(nested.count)
            if let link = listed[nested] {
                argument.kind += ", like \(link)"
                rows.append(argument)
            } else {
                if !nested.isEmpty { listed[nested] = "`\(argument.name)` of [`\(action.name)`](#\(action.name))" }
                rows += [argument] + nested
            }
        }
        return rows
    }

    private func section(_ action: ActionDeclaration, arguments: [FieldRow]) -> String {
        var text = "## \(action.name)\n\n\(action.summary)\n\n\(action.discussion)\n"
        text += Self.table(["argument", "value", "meaning"], arguments)
        let rules = Self.rules(of: action)
        if !rules.isEmpty { text += "\n" + rules.map { "- \($0)\n" }.joined() }
        text += Self.table(
            ["output", "type", "meaning"], action.outputs.map { FieldRow($0.name, $0.type.description, $0.help) })
        for example in action.examples { text += "\n\(example.caption)\n\n```yaml\n\(example.yaml)\n```\n" }
        return text
    }

    private static func table(_ titles: [String], _ rows: [FieldRow]) -> String {
        guard !rows.isEmpty else { return "" }
        let head = "\n| \(titles.joined(separator: " | ")) |\n|\(titles.map { _ in "---|" }.joined())\n"
        return head
            + rows.map { row in
                let inset = String(repeating: "&emsp;", count: row.level)
                return "| \(inset)`\(row.name)` | \(cell(row.kind)) | \(cell(row.help)) |\n"
            }.joined()
    }

    private static func cell(_ text: String) -> String { text.replacing("|", with: "\\|") }
}

/// One argument or output as a line of the manual.
struct FieldRow: Hashable {
    var name: String
    var kind: String
    var help: String
    /// Its nesting depth.
    var level = 0

    init(_ name: String, _ kind: String, _ help: String, level: Int = 0) {
        self.name = name
        self.kind = kind
        self.help = help
        self.level = level
    }

    /// The fields, each followed by those inside it. A type that contains itself is expanded once.
    static func rows(of fields: [FieldDeclaration]) -> [FieldRow] {
        var told: Set<String> = []
        return rows(of: fields, level: 0, &told)
    }

    private static func rows(of fields: [FieldDeclaration], level: Int, _ told: inout Set<String>) -> [FieldRow] {
        var rows: [FieldRow] = []
        for field in fields {
            let sets = field.shape.sets
            let isTold = !sets.isEmpty && sets.allSatisfy { told.contains($0.name()) }
            rows.append(FieldRow(field.name, kind(field) + (isTold ? ", as above" : ""), field.help, level: level))
            for set in sets where told.insert(set.name()).inserted {
                rows += Self.rows(of: set.fields(), level: level + 1, &told)
            }
        }
        return rows
    }

    private static func kind(_ field: FieldDeclaration) -> String {
        var words = [field.shape.inWords]
        if field.shape.isLiteral { words.append("literal") }
        if let bounds = field.bounds {
            let least = "at least \(bounds.lowerBound)"
            words.append(bounds.upperBound == .max ? least : "\(bounds.lowerBound) to \(bounds.upperBound)")
        }
        if field.isRequired {
            words.append("required")
        } else if let text = field.byDefault?.text, !text.isEmpty {
            words.append("default: \(text)")
        }
        return words.joined(separator: ", ")
    }
}

extension ArgumentShape {
    /// The nested types.
    fileprivate var sets: [SetShape] {
        switch self {
        case .set(let set): [set]
        case .list(let element): element.sets
        case .either(let shapes): shapes.flatMap(\.sets)
        default: []
        }
    }

    fileprivate var isLiteral: Bool {
        guard case .literal = self else { return false }
        return true
    }
}

extension TextPage {
    mutating func add(_ title: String, _ rows: [FieldRow]) {
        guard !rows.isEmpty else { return }
        line()
        line(style.paint(title, .strong))
        for row in rows {
            let indent = 2 + 4 * row.level
            prose(row.kind, head: row.name + "  ", tone: .quoted, indent: indent)
            prose(row.help, indent: indent + 4)
        }
    }
}
