import ArgumentParser
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage

/// Advice for the flags of etcdctl, kubectl, Ansible and Terraform. The parser would suggest one that is spelled alike.
enum FamiliarFlags {
    /// Why a command line that the parser has rejected is wrong; nil if it has no such flag.
    static func advice(for arguments: [String]) -> ValidationError? {
        let own = Array(arguments.prefix { $0 != "--" })
        let (command, words) = EtcdPlaybookCommand.subcommand(in: own)
        guard words.count > 1 else { return nil }
        if let position = own.firstIndex(of: "--cluster"), own.dropFirst(position + 1).first?.hasPrefix("-") != false {
            return ValidationError(
                "--cluster takes a connection file; to reach all members as with etcdctl, remove the flag")
        }
        let known = command.flagNames
        let action = words.last == "save" ? "snapshot" : words.last == "do" ? own.dropFirst().first : nil
        let fields = action.flatMap { Catalog.all.action(named: $0) }?.declaration.arguments.map(\.name) ?? []
        for word in own where word.hasPrefix("-") {
            // A value can be a password.
            let flag = String(word.prefix { $0 != "=" })
            let name = String(flag.drop { $0 == "-" })
            if flag == "--dry-run", word != flag, known.contains(flag) {
                return ValidationError("--dry-run takes no value; remove the = and what follows it")
            }
            guard !known.contains(flag) else { continue }
            let advice =
                fields.contains(name) || name == "show-values" && action != nil
                ? "write \(name)=VALUE, without the dashes"
                : known.contains("--\(name)") ? "write --\(name)" : counterpart(of: name, among: known)
            if let advice {
                return ValidationError("\(words.dropFirst().joined(separator: " ")) has no flag \(flag); \(advice)")
            }
        }
        return nil
    }

    private static func counterpart(of name: String, among known: Set<String>) -> String? {
        for (names, ours) in flags where names.contains(name) && known.contains(String(ours.prefix { $0 != " " })) {
            return "use \(ours)"
        }
        return others.first { $0.names.contains(name) }?.advice
    }

    /// What to use instead of a flag that a command of etcdctl does not have here.
    static func alternative(to name: String) -> String? {
        switch name {
        case "auth-jwt-token": "set the variable ETCDCTL_AUTH_JWT_TOKEN"
        case "i", "interactive": "run one command for each request"
        case "data-dir": "start the member, and pass its URL with --endpoints"
        case "debug": "to examine the connection, run etcd-playbook health --verbose"
        case _ where name.first?.isNumber == true: "write -- before a key or value that begins with a dash"
        default: counterpart(of: name, among: ["--endpoints", "--user", "--cacert", "--yes"])
        }
    }

    /// The first row counts whose flag the command has.
    private static let flags: [([String], String)] = [
        (["check", "C", "noop"], "--dry-run"),
        (["var", "e", "extra-vars"], "--set NAME=VALUE"),
        (["var-file", "values"], "--inputs FILE"),
        (["tags", "t", "target"], "--only NAME"),
        (["skip-tags", "exclude"], "--skip NAME"),
        (["auto-approve", "force", "assume-yes"], "--yes"),
        (["yes", "y", "auto-approve", "force"], "--confirm NAME"),
        (["save"], "--out FILE"),
        (["output", "json"], "--format json"),
        (["diff", "D", "values"], "--show-values"),
        (
            ["limit", "l", "inventory", "i"],
            "use --context NAME to select a cluster; to select a member, use the action's \"members\" argument"
        ),
        (["kubeconfig"], "--context this-node on a control plane node, or --endpoints"),
        (["endpoint", "server", "host"], "--endpoints URL"),
        (["username", "u"], "--user NAME"),
        (["ca-file", "trusted-ca-file"], "--cacert FILE"),
        (["namespace", "n"], "--prefix \"namespace NAME\""),
        (["rev"], "--revision NUMBER"),
        (["request-timeout"], "--command-timeout DURATION"),
        (["timeout"], "--max-duration DURATION"),
        (["forks", "parallelism"], "--parallel NUMBER"),
        (["debug", "vv", "vvv"], "--verbose"),
        (["no-color"], "--color never"),
    ]

    private static let others: [(names: [String], advice: String)] = [
        (["f", "filename", "file"], "write the path without a flag"),
        (["decrypt-with"], "remove the flag: this command reads no backup itself, so it needs no key"),
        (["syntax-check"], "use etcd-playbook validate FILE"),
        (["list-tasks"], "use etcd-playbook plan --offline FILE"),
        (["diff", "D"], "use etcd-playbook plan --show-values FILE"),
        (["var", "e", "extra-vars", "set"], "only playbooks have inputs; do takes NAME=VALUE without a flag"),
        (
            ["check", "C", "dry-run"],
            "to inspect before making changes, use plan, snapshot verify, lock show or history; they change nothing"
        ),
    ]
}
