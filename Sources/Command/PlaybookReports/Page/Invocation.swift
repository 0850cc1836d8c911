package import PlaybookRecord

/// What the operator has typed, so that the commands and hints in a text can be pasted.
package struct Invocation: Sendable, Hashable {
    /// The flags that reach the cluster, each with its value; nil if no command can be offered for it.
    package var connection: [[String]]? = []
    private var arguments: [String]
    /// Whether a step was typed on the command line, and not written in a playbook.
    package var isSingleStep = false
    /// The names of the playbook's inputs.
    package var inputs: [String] = []

    /// The command that shows the help of the typed one; nil if nothing was typed.
    package var help: [String]?

    package init(_ arguments: [String] = []) {
        self.arguments = arguments
        let depth = ["snapshot", "context", "lock"].contains(arguments.first) ? 2 : 1
        help = arguments.isEmpty ? nil : Array(arguments.prefix(depth).prefix { !$0.hasPrefix("-") }) + ["--help"]
    }

    /// All arguments; nil if one of them may be a secret, or cannot be used twice.
    var repeatable: [String]? {
        let known = Set((connection ?? []).joined())
        let isSafe = zip([""] + arguments, arguments).allSatisfy { flag, word in
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            if known.contains(word) || parts.allSatisfy(known.contains) { return true }
            return !["--user", "--forward"].contains(flag) && !Self.opaque.contains(parts[0]) && !word.contains("://")
                && (parts.count == 1 || Self.selectors.contains(parts[0]))
        }
        return isSafe && !arguments.isEmpty ? arguments : nil
    }

    /// The same without known secrets, which are not recognised once they are quoted for a shell.
    package func redacted(by redactor: Redactor) -> Invocation {
        var clean = self
        clean.connection = connection?.map { $0.map { redactor.redact($0) } }
        if arguments.contains(where: { redactor.redact($0) != $0 }) { clean.arguments = [] }
        return clean
    }

    /// A command in the parts that belong on one line. Its own flags replace the operator's.
    func parts(of command: [String]) -> [String]? {
        if command.first == "explain" || command.last == "--help" {
            return [CommandWords.line(["etcd-playbook"] + command)]
        }
        guard let connection else { return nil }
        let sources = ["--statefulset", "--context", "--cluster", "--discovery-srv"]
        if command.contains("--endpoints"), connection.contains(where: { sources.contains($0[0]) }) { return nil }
        let flags = connection.filter { flag in !command.contains { $0 == flag[0] || $0.hasPrefix(flag[0] + "=") } }
        var parts = ["etcd-playbook"]
        for word in (command + flags.joined()).map(CommandWords.quoted) {
            if word.hasPrefix("--") { parts.append(word) } else { parts[parts.count - 1] += " " + word }
        }
        return parts
    }

    /// A line for a shell, with the connection flags that it lacks. They go before the command of a step.
    func completing(_ line: String) -> String {
        let end = line.firstRange(of: " -- ")?.lowerBound ?? line.endIndex
        let (own, rest) = (String(line[..<end]), String(line[end...]))
        let flags: [[String]] = (connection ?? []).filter { !own.contains(" \($0[0]) ") }
        let added: String = flags.map { " " + CommandWords.line($0) }.joined()
        return own + added + rest
    }

    /// Its price, and how to set its arguments.
    func offer(_ override: Remedy.Override) -> String { "to \(override.price), \(setting(override))" }

    private func setting(_ override: Remedy.Override) -> String {
        let pairs = override.arguments.sorted { $0.key < $1.key }
        // An argument that is not a switch may be on the command line already.
        let verb = pairs.allSatisfy { $0.value == "true" } ? "add " : "set "
        if isSingleStep { return verb + CommandWords.line(pairs.map { "\($0)=\($1)" }) }
        let named = pairs.map { (input: $0.replacing("-", with: "_"), value: $1) }
        guard named.allSatisfy({ inputs.contains($0.input) }) else { return "set \(override.yaml) in the step" }
        return "add " + CommandWords.line(named.flatMap { ["--set", "\($0)=\($1)"] })
    }

    /// The words that are followed by a value, a password or a command, or that stand for standard input.
    private static let opaque: Set = ["--", "-", "--set", "--password", "put", "passwd", "add"]
    /// The arguments whose values every plan shows.
    private static let selectors: Set = ["key", "prefix", "all-keys", "member", "revision", "keep-revisions"]
}
