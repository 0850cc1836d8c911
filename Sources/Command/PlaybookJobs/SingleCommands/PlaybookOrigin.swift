import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// The command line from which the command has written a playbook. The user has never seen that file, so text names the
/// arguments instead.
package struct PlaybookOrigin: Sendable {
    /// The action or the subcommand.
    let name: String
    /// The playbook, if its last step has the arguments of the command line.
    private var playbook: Node?

    package init(name: String) { self.name = name }

    init(name: String, playbook: Node) {
        self.name = name
        self.playbook = playbook
    }

    /// The argument whose value has this position in the text of the playbook.
    private func argument(at position: SourcePosition) -> String? {
        guard let playbook, var step = playbook["steps"]?.items?.last?.entries else { return nil }
        let arguments = step.last?.key == "with" ? step.popLast()?.value.entries : nil
        // The arguments are the last lines, and the keys of the step come before `with:`.
        var end = playbook.yamlText(onOneLineFrom: SingleStep.depthOfArguments).utf8.count { $0 == 10 }
        for (entries, indent) in [(arguments ?? [], 6), (Array(step.dropFirst()), 4)] where !entries.isEmpty {
            for entry in entries.reversed() {
                let start =
                    end - Node.mapping([(entry.key, entry.value)]).yamlText(onOneLineFrom: 1).utf8.count { $0 == 10 }
                    + 1
                if (start...end).contains(position.line) {
                    return position.line > start || position.column >= indent + entry.key.count + 2 ? entry.key : nil
                }
                end = start - 1
            }
            end -= 1
        }
        return nil
    }

    /// The name, if it is that of an action.
    var action: String? { Catalog.all.action(named: name) == nil ? nil : name }

    /// The finding at the argument whose value it is about, or else at the action.
    func located(_ finding: Diagnostic) -> Diagnostic {
        var finding = finding
        finding.path = argument(at: finding.range.start) ?? name
        finding.range = .fileStart
        if finding.code == .missingKey, finding.path == name, let action = Catalog.all.action(named: name) {
            let words = action.declaration.arguments.filter(\.isRequired).map { field -> String in
                if case .secret = field.shape { return "'\(field.name)={env: VARIABLE}'" }
                return "\(field.name)=\(field.name.uppercased())"
            }
            if !words.isEmpty { finding.help = "write " + words.joined(separator: " ") }
        }
        if finding.code == .endlessWait { finding.help = "add timeout=10m, for example" }
        finding.message.replace("as in prefix: ", with: "as in prefix=")
        finding.help = finding.help?.replacing(#/write ([a-z-]+): "([^"']*)"/#) {
            "write '\($0.1)=\($0.2)'"
        }
        finding.notes.removeAll { $0.range != nil }
        return finding
    }
}
