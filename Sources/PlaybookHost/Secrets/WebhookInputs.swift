import PlaybookLanguage
package import PlaybookRecord
import YAMLSyntax

/// The URLs of webhooks that a run got as inputs. Whoever knows one can post to it, and journals are kept for long. So
/// the journal has marks in their place, and the URLs are with the copy of the playbook until the run is done.
extension GivenInputs {
    /// The values of those inputs that are the URL of a webhook.
    static func webhooks(of playbook: Playbook, _ scope: Scope) -> [String] {
        let settings = [playbook.notify] + playbook.allSteps.filter { $0.action == "notify" }.map(\.arguments)
        let words = Set(
            settings.compactMap { $0?["url"]?.scalar?.text }.flatMap {
                $0.split { !$0.isLetter && !$0.isNumber && $0 != "_" }
            })
        let urls = playbook.inputs.filter { words.contains($0.name[...]) }.compactMap { input -> String? in
            guard case .value(.string(let text)) = scope.lookUp(["inputs", input.name]),
                WebhookURL(text: text)?.host.isEmpty == false
            else { return nil }
            return text
        }
        // One can be the beginning of another.
        return Set(urls).sorted { ($0.count, $0) > ($1.count, $1) }
    }

    /// The same with a mark in place of each of ``webhooks``.
    package var withoutWebhooks: GivenInputs {
        changingTexts { text in
            webhooks.enumerated().reduce(text) { $0.replacing($1.element, with: Self.mark($1.offset)) }
        }
    }

    /// The same with these URLs in place of the marks. A mark without a URL becomes empty, so that nothing is sent.
    func restoring(_ webhooks: [String]) -> GivenInputs {
        func restored(_ text: String) -> String {
            webhooks.enumerated().reduce(text) { $0.replacing(Self.mark($1.offset), with: $1.element) }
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
