import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

extension CheckedPlaybook {
    /// Whether its files have text that plans hide, outside of comments: a part of a webhook's URL or body, of a secret's
    /// command, or of a key's value. A saved plan is handed around as plans are, so it must not carry such files.
    ///
    /// - Parameter writes: what the plan writes. An input can make a Kubernetes Secret of any key.
    func hasHiddenText(writing writes: [Change]) -> Bool {
        guard let playbook else { return true }
        let texts = ([source] + included).flatMap(\.scalars).map(\.text)
        let keys = writes + texts.map { Change.key(KeyText(Array($0.utf8))) }
        // Any value of the playbook may end up in such a key.
        let shown: ShownValues =
            keys.contains(where: ShownValues.isSecretOfKubernetes) ? .none : .init(writtenIn: playbook, scope.version)
        var revealed: [ShownValues.Text] = texts.map { .plain($0.replacing(/\$\{\{.*?\}\}/, with: "0")) }
        for case .command(let words) in playbook.secrets { revealed.append(.command(words)) }
        // A condition can compare a value with a rendered password.
        if playbook.allUses.besideValuesOfKeys.contains(where: \.mayComparePassword) { revealed.append(.partOfValue()) }
        revealed += playbook.notify.map(WrittenTexts(uses: playbook.usesOfSections).texts(inArguments:)) ?? []
        for step in playbook.allSteps {
            let arguments = step.group == nil ? step.arguments : step.group?.call?.notify
            revealed += arguments.map(WrittenTexts(uses: step.uses).texts(inArguments:)) ?? []
        }
        return revealed.contains(where: shown.hides)
    }
}

/// Finds the texts of a playbook that end up in a value or a webhook.
private struct WrittenTexts {
    /// What the expressions in the arguments use, by the YAML values that have them.
    private let uses: [SourceRange: [ValueUse]]

    init(uses: [ValueUse]) { self.uses = Dictionary(grouping: uses, by: \.range) }

    /// What the playbook itself says of the webhooks and the values in these arguments.
    func texts(inArguments node: Node) -> [ShownValues.Text] {
        guard let entries = node.entries else { return node.items?.flatMap(texts(inArguments:)) ?? [] }
        return entries.flatMap { entry -> [ShownValues.Text] in
            switch entry.key {
            case "url", "body": texts(of: entry.value).map { _ in .webhook }
            case "heartbeat" where entry.value.scalar != nil: texts(of: entry.value).map { _ in .webhook }
            case "value": texts(ofValue: entry.value, key: node["key"])
            default: texts(inArguments: entry.value)
            }
        }
    }

    /// A template or a comparison is also judged as a whole, together with its key.
    private func texts(ofValue value: Node, key: Node?) -> [ShownValues.Text] {
        let written = texts(of: value)
        if let template = TemplateFile(value)?.text.scalar?.text {
            return written.isEmpty ? [] : written + [.partOfValue("\(key?.scalar?.text ?? "") \(template)")]
        }
        if value.scalar != nil, uses[value.range]?.contains(where: { $0.form == .inText }) != true { return written }
        var parts: [Node?] = [key, value]
        for entry in value.entries ?? [] { parts.append(entry.value) }
        let line = parts.compactMap { $0?.scalar?.text }.joined(separator: " ")
        return written.isEmpty ? [] : written + [.partOfValue(line)]
    }

    /// The parts of an argument that are written in the playbook, as opposed to a file, a secret, a given input or
    /// the cluster.
    private func texts(of node: Node) -> [ShownValues.Text] {
        if let range = TemplateFile(node)?.text.range {
            // A saved plan does not carry the template itself.
            return uses[range]?.filter { !$0.origin.isWritten(at: range) }.compactMap(\.writtenText) ?? []
        }
        guard let text = node.scalar?.text else {
            let parts = node.items ?? node.entries?.filter { $0.key != "file" && $0.key != "env" }.map(\.value) ?? []
            let isEncoded = node["base64"] != nil || node["hex"] != nil
            return parts.flatMap(texts(of:)).map { isEncoded ? .indirect : $0 }
        }
        guard text.contains("${{") else { return text.isEmpty ? [] : [.new(Array(text.utf8))] }
        return uses[node.range]?.compactMap(\.writtenText) ?? []
    }
}

extension ValueOrigin {
    /// Whether it is the text around the expressions of this value, or a constant in one of them.
    fileprivate func isWritten(at range: SourceRange) -> Bool {
        switch root {
        case .template(_, range), .constant(_, range): true
        default: false
        }
    }
}

extension ValueUse {
    /// What the playbook's files give away of the value; nil if it does not come from them.
    fileprivate var writtenText: ShownValues.Text? {
        switch origin.root {
        case .input, .result, .run, .cluster, .member, .written("", _): nil
        case .written(let text, _): form == .whole ? .new(Array(text.utf8)) : .partOfValue()
        case .template(let text, _): .partOfValue(text)
        case .declared(isText: true, _) where form == .whole && !isFromItem: .indirect
        case .declared, .constant: .partOfValue()
        }
    }

    /// Whether it is a text from the playbook or its inputs, other than the text around the expression itself.
    fileprivate var mayComparePassword: Bool {
        switch origin.root {
        case .constant(let isText, _): isText
        case .input, .written, .declared: true
        case .template: form == .computed
        case .result, .run, .cluster, .member: false
        }
    }
}

extension SourceText {
    /// The keys and values of its YAML, each with the part of the text in which `#` starts no comment.
    fileprivate var scalars: [(text: String, range: SourceRange)] {
        func scalars(_ node: Node) -> [(text: String, range: SourceRange)] {
            if let entries = node.entries { return entries.flatMap { [($0.key, $0.keyRange)] + scalars($0.value) } }
            guard let scalar = node.scalar else { return node.items?.flatMap(scalars) ?? [] }
            let isBlock = [.literal, .folded].contains(scalar.style)
            let start = isBlock ? SourcePosition(line: scalar.start.line + 1, column: 1) : scalar.start
            return [(scalar.text, SourceRange(start, node.range.end))]
        }
        return YAMLDocument.parse(text, name: name).root.map(scalars) ?? []
    }

    /// The text with only the `#` of each comment, so that everything keeps its position; nil if that changes its meaning.
    var withoutComments: String? {
        let before = scalars
        var ranges = before.map(\.range).sorted()[...]
        var kept = ""
        var position = SourcePosition.start
        var isComment = false
        for character in text.unicodeScalars {
            while let range = ranges.first, range.end <= position { ranges.removeFirst() }
            if character == "\n" || character == "\r" { isComment = false }
            if !isComment { kept.unicodeScalars.append(character) }
            if character == "#", ranges.first.map({ position < $0.start }) ?? true { isComment = true }
            if character == "\n" { position.line += 1 }
            position.column = character == "\n" ? 1 : position.column + 1
        }
        return SourceText(name: name, text: kept).scalars.map(\.text) == before.map(\.text) ? kept : nil
    }
}
