import PlaybookLanguage
package import PlaybookRecord

/// The URLs of webhooks that a run got as inputs. Whoever knows one can post to it, and journals are kept for long. So
/// the journal has marks in their place, and the URLs are with the copy of the playbook until the run is done.
extension GivenInputs {
    /// The texts among the inputs that are the URL of a webhook, or a part of one that nothing else uses.
    ///
    /// - Parameter names: what the journal needs in order to resume the run, such as the name of its context. A part of a URL
    ///   that occurs in one of these is a name too, and no token.
    static func webhooks(of playbook: Playbook, _ scope: Scope, besides names: [String]) -> [String] {
        let uses = playbook.usesOfSections + playbook.allSteps.flatMap(\.usesBesideMessages)
        let inURLs = uses.filter(\.isInWebhookURL).map(\.origin).filter { $0.input != nil }
        guard !inURLs.isEmpty else { return [] }
        let elsewhere = Set(uses.filter { !$0.isInWebhookURL }.map(\.origin).filter { $0.input != nil })
        let texts = playbook.inputs.flatMap { input in
            scope.lookUp(["inputs", input.name]).value?.texts(from: ValueOrigin(.input(input.name))) ?? []
        }
        let needed = texts.filter { elsewhere.contains(where: $0.origin.overlaps) }.map(\.text)
        let hidden = texts.filter { origin, text in
            guard inURLs.contains(where: { $0.root == origin.root }) else { return false }
            if WebhookURL(text: text)?.host.isEmpty == false { return true }
            if text.contains("://"), WebhookURL(text: text) == nil, inURLs.contains(where: origin.overlaps) {
                return true
            }
            guard text.count >= 8, inURLs.contains(where: origin.overlaps) else { return false }
            // A mark whose text is lost becomes empty, which must not change any other step. Marks replace text, and
            // the fields of a record often repeat each other.
            let others = origin.fields.isEmpty ? names : names + needed
            return !elsewhere.contains(where: origin.overlaps) && !others.contains { $0.contains(text) }
        }
        // One can be the beginning of another.
        return Set(hidden.map { WebhookURL.trimmed($0.text) }).subtracting([""]).sorted {
            ($0.count, $0) > ($1.count, $1)
        }
    }

    /// The same with a mark in place of each of ``webhooks``.
    package var withoutWebhooks: GivenInputs {
        changingTexts { text in
            webhooks.enumerated().reduce(text) { $0.replacingBytes(of: $1.element, with: Self.mark($1.offset)) }
        }
    }

    /// The same with these URLs in place of the marks. A mark without a URL becomes empty, so that nothing is sent.
    func restoring(_ webhooks: [String]) -> GivenInputs {
        func restored(_ text: String) -> String {
            webhooks.enumerated().reduce(text) { $0.replacingBytes(of: Self.mark($1.offset), with: $1.element) }
        }
        var inputs = changingTexts(restored)
        if let text = inputs.file?.text {
            inputs.file?.text = text.replacing(/["']?hidden-webhook-\d+-url["']?/, with: "\"\"")
        }
        return inputs.changingTexts { $0.replacing(/hidden-webhook-\d+-url/, with: "") }
    }

    /// Whether a URL was replaced by a mark.
    var lacksWebhooks: Bool { canonicalText.contains(Self.mark(0)) }

    private static func mark(_ number: Int) -> String { "hidden-webhook-\(number)-url" }

    private func changingTexts(_ change: (String) -> String) -> GivenInputs {
        var inputs = self
        for index in settings.indices { inputs.settings[index].text = change(settings[index].text) }
        inputs.environment = environment.mapValues(change)
        if let file { inputs.file?.text = change(file.text) }
        return inputs
    }
}

extension PlaybookStep {
    /// Its uses, without those that only hand a list to a loop, or only decide whether a message is sent.
    fileprivate var usesBesideMessages: [ValueUse] {
        let onlyNotifies = withInner.allSatisfy { $0.group != nil || $0.action == "notify" }
        return uses.filter { use in
            let handsOn = use.isInForEach && use.form != .computed
            return !handsOn && !(onlyNotifies && use.decidesSkipping)
        }
    }
}

extension Value {
    /// All strings in it, each with the field that has it.
    fileprivate func texts(from origin: ValueOrigin) -> [(origin: ValueOrigin, text: String)] {
        switch self {
        case .string(let text): [(origin, text)]
        case .list(let items): items.flatMap { $0.texts(from: origin) }
        case .record(let fields):
            fields.flatMap { $0.value.texts(from: ValueOrigin(origin.root, fields: origin.fields + [$0.key])) }
        default: []
        }
    }
}
