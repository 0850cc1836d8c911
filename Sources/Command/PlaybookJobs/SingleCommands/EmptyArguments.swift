import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookRecord
import YAMLSyntax

/// Finds the arguments of `do` that widen a change by being empty. In a playbook, somebody has written the empty text.
/// On a command line, it is usually an unset variable of the shell.
struct EmptyArguments {
    /// The arguments for the playbook.
    private(set) var arguments: [InputSetting]
    private(set) var refusal: SessionFailure?
    private(set) var warnings: [String] = []

    init(_ given: [InputSetting], of action: String) {
        arguments = given
        // `sync` and `rename` accept no empty prefix from anyone.
        guard Catalog.all.action(named: action)?.changesCluster == true, !["sync", "rename"].contains(action) else {
            return
        }
        let texts = Dictionary(given.map { ($0.name, $0.text) }) { first, _ in first }
        // A list or a count of the keys limits the deletion, whatever the prefix is.
        if let name = Self.emptyStart({ texts[$0] }), texts["listed-in"] == nil, texts["expect-count"] == nil {
            let everything = name == "path" ? "path=/" : "all-keys=true"
            // These then lose no key and no value of another client.
            if ["restore-keys", "migrate-v2"].contains(action),
                ["keep", "fail"].contains(texts["existing", default: "keep"]),
                texts["prune", default: "false"] == "false"
            {
                warnings = ["\(name) is empty, so it selects every key; if you mean that, write \(everything)"]
            } else {
                refusal = .empty(name, everything: everything)
            }
        } else if texts["to-prefix"] == "", texts["prefix"] != nil || texts["all-keys"] == "true" {
            warnings = ["to-prefix is empty, so the copies get no prefix"]
            if texts["prune", default: "false"] != "false", texts["prefix"] == nil {
                warnings = ["to-prefix is empty, so prune deletes every key of this cluster that the source lacks"]
            } else if texts["prune", default: "false"] != "false" {
                refusal = .empty("to-prefix", everything: "a playbook with to-prefix: \"\"")
            }
        }
        for argument in given where (Self.ranges + ["then", "else", "roles"]).contains(argument.name) {
            let node = YAMLDocument.parse("[\(argument.text)]", name: "").root
            if let name = node.flatMap({ Self.emptyStart(in: $0, named: argument.name) }) {
                refusal = .empty("\(name) in \(argument.name)", everything: "all-keys: true")
            }
        }
        // In a playbook, this action selects every key with an empty prefix.
        if action == "restore-keys", let index = given.firstIndex(where: { $0.name == "all-keys" && $0.text == "true" })
        {
            arguments[index].name = "prefix"
            arguments[index].text = ""
        }
    }

    /// The mappings that select keys for a change.
    private static let ranges = ["delete", "read", "write", "readwrite"]

    private static func emptyStart(_ text: (String) -> String?) -> String? {
        (["prefix", "from-key", "path"] + (text("range-end") == nil ? [] : ["key"])).first { text($0) == "" }
    }

    private static func emptyStart(in node: Node, named name: String) -> String? {
        if let items = node.items { return items.compactMap { emptyStart(in: $0, named: name) }.first }
        if ranges.contains(name) { return emptyStart { (node[$0]?.entries?.first?.value ?? node[$0])?.scalar?.text } }
        return node.entries?.compactMap { emptyStart(in: $0.value, named: $0.key) }.first
    }
}

extension SessionFailure {
    fileprivate static func empty(_ name: String, everything: String) -> SessionFailure {
        SessionFailure(
            .invalid, "\(name) is empty, so the change could reach every key",
            help: "check your shell variables; if you mean every key, write \(everything)")
    }
}
