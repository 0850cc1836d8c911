/// What the help and the completion say about the commands of etcdctl.
package enum EtcdctlManual {
    /// The first words of the commands that work under the tool's own name.
    package static var commands: Set<String> { EtcdctlCommandSpec.commands }

    /// The same in the form for scripts.
    package static var commandsOfScripts: Set<String> { EtcdctlCommandSpec.commandsOfScripts }

    /// Whether a flag of one of these commands is followed by a value; nil if none of them has it.
    package static func takesValue(_ flag: String) -> Bool? {
        EtcdctlCommandSpec.ofScripts.lazy.flatMap(\.flags).first { $0 == flag || $0.hasPrefix("\(flag) ") }.map {
            $0 != flag
        }
    }

    /// The subcommands of a command, or the flags of the subcommand that is among the words.
    package static func completions(after words: [String]) -> [String] {
        let words = words.drop { !commands.contains($0) }
        let family = EtcdctlCommandSpec.all.filter { $0.command == words.first }
        let names = family.map { String($0.name.split(separator: " ").last ?? "") }
        guard let index = names.firstIndex(where: words.dropLast().contains) else { return names }
        return family[index].flags.map { "--" + $0.prefix { $0 != " " } }
    }

    /// The forms of a command, and the meaning of their operands and flags.
    package static func text(of command: String) -> String {
        let family = EtcdctlCommandSpec.all.filter { $0.command == command }
        let forms = family.flatMap { wrapped($0.parts, first: "  etcd-playbook", indent: 6) }
        var terms: [String] = []
        for spelling in family {
            let operands = spelling.operands.split(separator: " ").map { $0.filter { !"[]".contains($0) } }
            terms += (operands + spelling.flags.map { "--" + $0 }).filter { !terms.contains($0) }
        }
        terms.sort { !$0.hasPrefix("--") && $1.hasPrefix("--") }
        let rows = terms.flatMap { term in
            let meaning = meanings["\(command) \(term)"] ?? meanings[term] ?? ""
            let head = "  " + term + String(repeating: " ", count: max(21 - term.count, 1))
            return wrapped(meaning.split(separator: " ").map(String.init), first: head, indent: 24)
        }
        let changes = family.contains { $0.reply != nil }
        let paragraphs: [String?] = [
            (["Forms:"] + forms).joined(separator: "\n"),
            rows.isEmpty ? nil : (["Arguments:"] + rows).joined(separator: "\n"), remarks[command],
            "-w selects the format." + (changes ? " A change also takes the flags of do, and has its exit codes." : ""),
        ]
        return paragraphs.compactMap(\.self).joined(separator: "\n\n")
    }

    private static func wrapped(_ words: [String], first: String, indent: Int) -> [String] {
        var lines = [first]
        for word in words {
            if lines[lines.count - 1].count + word.count > 77 {
                lines.append(String(repeating: " ", count: indent - 1))
            }
            lines[lines.count - 1] += " " + word
        }
        return lines
    }

    /// By the term, or by the command and the term.
    private static let meanings = [
        "KEY": "The key, or the first key of a range.",
        "put KEY": "The key to write.",
        "END": "The first key after the range.",
        "VALUE": "The value. Without it, the value is read from standard input.",
        "SECONDS": "The time to live of the new lease.",
        "ID": "The ID of a lease, in hexadecimal.",
        "NAME": "The name of the new member.",
        "MEMBER": "The name of a member, or its ID in hexadecimal.",
        "REVISION": "The oldest revision to keep.",
        "USER": "The name of a user.",
        "ROLE": "The name of a role.",
        "read|write|readwrite": "What the role may do with the keys.",
        "--prefix": "Select all keys that begin with KEY.",
        "--from-key": "Select KEY and all keys after it.",
        "--range": "Has no effect; END selects a range without it.",
        "--keys-only": "Print no values.",
        "--print-value-only": "Print no keys.",
        "--count-only": "Print only the number of keys.",
        "--limit N": "Print at most this many keys.",
        "get --rev N": "Read the keys as they were at this revision.",
        "watch --rev N": "Begin with the changes of this revision.",
        "endpoint --rev N": "Compare the hashes at this revision.",
        "--hex": "Print keys and values in hexadecimal.",
        "--sort-by FIELD": "Sort by KEY, VALUE, CREATE, MODIFY or VERSION.",
        "--order ORDER": "ASCEND or DESCEND.",
        "--consistency l|s":
            "Linearizable, or serializable. A serializable read works without a quorum, but may be stale.",
        "--min-mod-rev N": "Only keys last changed at this revision or later.",
        "--max-mod-rev N": "Only keys last changed at this revision or earlier.",
        "--min-create-rev N": "Only keys created at this revision or later.",
        "--max-create-rev N": "Only keys created at this revision or earlier.",
        "--prev-kv": "Print the previous values, too.",
        "--progress-notify": "Print the server's progress notifications, too.",
        "--lease ID": "Attach the key to this lease.",
        "--ignore-value": "Keep the current value, and change only the lease.",
        "--ignore-lease": "Keep the current lease.",
        "--keys": "List the keys that are attached to the lease.",
        "--once": "Renew the lease once, and exit.",
        "status --cluster": "Has no effect; every member is checked.",
        "endpoint --cluster": "Print a line for every member, and not only for the endpoints.",
        "defrag --cluster": "Defragment every member, and not only those at the endpoints.",
        "--peer-urls URLS": "The URLs at which the other members reach the member, separated by commas.",
        "--learner": "Add a member without a vote. This is the default; --learner=false adds a voter.",
        "--physical": "Wait until the old revisions are removed from the database.",
        "--no-password": "Create a user who logs in only with a certificate.",
        "--interactive": "With --interactive=false, the password is one line of standard input.",
        "--new-user-password TEXT": "The password. Every user of this host can see it.",
        "--detail": "Print the permissions of the user's roles, too.",
    ]

    private static let remarks = [
        "defrag": appended("min-reclaim=0B", "defragment"), "member": appended("even-if-healthy=true", "member-remove"),
        "move-leader": appended("even-if-worse=true", "move-leader"),
        "del": "Without a terminal, a range of keys needs --confirm delete.",
        "compaction": "Without a terminal, it needs --confirm compact.",
    ]

    private static func appended(_ example: String, _ action: String) -> String {
        "You can append arguments of the action, such as \(example); etcd-playbook explain \(action) lists them."
    }
}
