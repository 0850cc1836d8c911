/// How the user calls this program: `etcd-playbook`, or `kubectl etcd` if it is linked as the plugin `kubectl-etcd`.
package struct ProgramName: Sendable {
    /// The name or the path with which the program was started.
    package let path: String
    /// The names of its commands. They are needed only for the plugin's messages.
    private let commands: @Sendable () -> Set<String>

    package init(_ path: String, commands: @escaping @Sendable () -> Set<String>) {
        self.path = path
        self.commands = commands
    }

    /// The name without its directory.
    package var name: Substring { path.split(separator: "/").last ?? "" }

    /// Help or a message with the commands in it as the user types them.
    ///
    /// Paths, keys and names of packages remain: only the program's name before a command or an option is replaced.
    package func typed(_ text: String) -> String {
        guard name == "kubectl-etcd" else { return text }
        let commands = commands()
        let mention = /(^|[^A-Za-z0-9_.\/:-])etcd-playbook(\s+)(<|--|[a-z-]+)/.anchorsMatchLineEndings()
        return text.replacing(mention) { match in
            let word = String(match.output.3)
            let isCommand = word == "<" || word == "--" || commands.contains(word)
            return isCommand ? "\(match.output.1)kubectl etcd\(match.output.2)\(word)" : String(match.output.0)
        }
    }
}
