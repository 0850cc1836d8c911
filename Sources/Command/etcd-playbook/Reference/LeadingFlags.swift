/// Teaches the completion scripts the connection flags before the command. The argument parser knows them only after it.
struct LeadingFlags {
    private let script: String
    /// The flags that the script has for `run`, which are all but the hidden ones.
    private let names: [String]

    init(in script: String) {
        self.script = script
        names = FlagTable.connection.keys.filter { script.contains("--\($0)") || script.contains("-l '\($0)'") }
            .sorted()
    }

    /// The changes for bash, zsh and fish. Each text occurs only in the script of its shell.
    var corrections: [(text: String, other: String)] { bash + zsh + fish }

    private func takesValue(_ name: String) -> Bool { FlagTable.connection[name] != .toggle }

    private func line(where isWanted: (Substring) -> Bool) -> String? {
        script.split(separator: "\n").first(where: isWanted).map(String.init)
    }

    private var bash: [(text: String, other: String)] {
        let options = names.filter(takesValue).map { "--" + $0 }.joined(separator: " ")
        let switches = names.filter { !takesValue($0) }.map { "--" + $0 }.joined(separator: " ")
        let start = "    local -a non_repeating_options=()\n"
        let skipping = #"""
                local -a non_repeating_options=(\#(options))
                non_repeating_flags+=(\#(switches))

                # Skip the connection flags before the command. bash splits their values at these characters.
                local -r separator='^[:=@]+$'
                local -i length
                while [[ "${#unparsed_words[@]}" -gt 1 && "${unparsed_words[0]}" = --?* ]]; do
                    length=1
                    [[ " ${non_repeating_options[*]} " != *" ${unparsed_words[0]} "* ]] || length=2
                    while [[ "${unparsed_words[length]-}" =~ $separator || "${unparsed_words[length - 1]-}" =~ $separator ]]; do
                        length+=1
                    done
                    if [[ "${length}" -ge "${#unparsed_words[@]}" ]]; then
                        # The cursor is in the value, which is completed as after a command.
                        _etcd-playbook_health
                        return
                    fi
                    unparsed_words=("${unparsed_words[@]:length}")
                done

            """#
        return [(start, skipping)]
    }

    private var zsh: [(text: String, other: String)] {
        let start = #"CURRENT - 1))""# + "\n\n    local -i ret=1\n    local -ar arg_specs=(\n"
        let specifications = names.compactMap { name in
            let head = "        '--\(name)"
            // With the equals sign, the value may be in the same word or in the next one.
            return line { $0.hasPrefix(head + "[") }.map {
                head + (takesValue(name) ? "=" : "") + $0.dropFirst(head.count) + "\n"
            }
        }
        return [(start, start + specifications.joined())]
    }

    private var fish: [(text: String, other: String)] {
        let start = "    case 'etcd-playbook'\n        __etcd-playbook_parse_subcommand 0"
        let specifications = names.map { " '\($0)\(takesValue($0) ? "=" : "")'" }
        let firstRule = "complete -c 'etcd-playbook' -f\n"
        let rules = names.compactMap { name in
            line { $0.contains("\"etcd-playbook run\" \(name)'") }.map {
                $0.replacing("\"etcd-playbook run\"", with: "\"etcd-playbook\"") + "\n"
            }
        }
        return [(start, start + specifications.joined()), (firstRule, firstRule + rules.joined())]
    }
}
