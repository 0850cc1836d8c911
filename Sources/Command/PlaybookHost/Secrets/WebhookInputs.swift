import PlaybookLanguage
package import PlaybookRecord
import YAMLSyntax

/// The URLs of webhooks that a run got as inputs. Whoever knows one can post to it, and journals are kept for long. So
/// the journal has marks in their place, and the URLs are with the copy of the playbook until the run is done.
extension GivenInputs {
    /// The values of those inputs that are the URL of a webhook, such URLs in lists and records, or a part that nothing else uses.
    ///
    /// - Parameter sources: the texts of the playbook.
    static func webhooks(of playbook: Playbook, _ scope: Scope, _ sources: [String]) -> [String] {
        func words(_ text: String) -> [Substring] { text.split { !$0.isLetter && !$0.isNumber && $0 != "_" } }
        let senders = playbook.allSteps.filter { $0.action == "notify" }
        func texts(_ node: Node) -> [String] { node.scalar.map { [$0.text] } ?? node.items?.flatMap(texts) ?? [] }
        let sent = senders.compactMap { step in step.arguments["url"].map(step.withPassedValues) }
        let inURLs = ([playbook.notify?["url"]].compactMap(\.self) + sent).flatMap(texts)
        let inLoops = playbook.allSteps.filter { $0.withInner.contains { $0.action == "notify" } }
            .compactMap { step in step.loop.map { step.withPassedValues($0.node) } }.flatMap(texts)
        let named = Set((inURLs + (inURLs.flatMap(words).contains("item") ? inLoops : [])).flatMap(words))
        let urls = playbook.inputs.filter { named.contains($0.name[...]) }.flatMap { input -> [String] in
            guard case .value(let value) = scope.lookUp(["inputs", input.name]) else { return [] }
            func uses(in texts: [String]) -> Int {
                texts.reduce(0) { $0 + $1.ranges(of: "inputs.\(input.name)").count }
            }
            // A mark whose text is lost becomes empty, which must not change any other step.
            if case .string(let text) = value, text.count >= 8, uses(in: sources) == uses(in: inURLs) { return [text] }
            return value.texts.filter { WebhookURL(text: $0)?.host.isEmpty == false }
        }
        // One can be the beginning of another.
        return Set(urls).sorted { ($0.count, $0) > ($1.count, $1) }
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

extension Value {
    /// Its text, or all texts inside it.
    fileprivate var texts: [String] {
        switch self {
        case .list(let items): items.flatMap(\.texts)
        case .record(let fields): fields.values.flatMap(\.texts)
        default: [text].compactMap(\.self)
        }
    }
}
