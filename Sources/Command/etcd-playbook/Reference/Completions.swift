import ArgumentParser
import EtcdctlDialect
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// What the shell offers after Tab. The shell runs this command for the answers, so they are always current.
extension CompletionKind {
    static let playbook = CompletionKind.file(extensions: ["yaml", "yml"])

    static let actionName = offering { _ in Catalog.all.declarations.map(\.name) }

    // The parser offers either files or words, so ``CompletionScript`` replaces these endings with both.
    static let runnable = CompletionKind.file(extensions: ["runnable"])
    static let plannable = CompletionKind.file(extensions: ["plannable"])

    /// The arguments of the action on the command line, as `name=`.
    static let argumentName = offering { words in
        let actions = Catalog.all.declarations
        let named = words.compactMap { word in actions.first { $0.name == word || $0.otherNames.contains(word) } }
        return named.first?.arguments.map { $0.name + "=" } ?? []
    }

    /// The subcommands of a command of etcdctl, and then its flags.
    static let etcdctlWord = offering { EtcdctlManual.completions(after: $0) }

    static let manualTopic = offering { _ in ManualTopic.names }

    /// The ids of the runs that have a journal, newest first.
    static let runID = offering { words in
        let environment = HostEnvironment.current()
        return (try? StateFolder(value(of: "--state-dir", in: words), environment).list()) ?? []
    }

    /// The inputs of the playbook on the command line, as `name=`.
    static let inputName = offering { words in
        guard let (path, bytes) = playbook(in: words) else { return [] }
        let inputs = YAMLDocument.parse(bytes, name: path).root?["inputs"]
        return (inputs?.entries ?? []).map { $0.key + "=" }
    }

    /// The ids and tags of the steps in the playbook on the command line.
    static let stepName = offering { words in
        guard let (path, bytes) = playbook(in: words) else { return [] }
        let checker = PlaybookChecker(
            actions: Catalog.all.declarations, allowsLiteralSecrets: true,
            readInclude: IncludedFiles.reader(for: path, shipped: Catalog.all.playbooks))
        return checker.check(bytes, name: path).playbook.map { StepSelection.names(in: $0).sorted() } ?? []
    }

    static let contextName = offering { _ in
        (try? ContextFile(HostEnvironment.current()).records().map(\.name)) ?? []
    }

    private static func offering(_ words: @escaping @Sendable ([String]) -> [String]) -> CompletionKind {
        .custom { arguments, _, _ in words(arguments.map(unquoted)) }
    }

    /// A word as the command gets it. Shells pass words to the completion as they were typed, for example `~/my\ file`.
    private static func unquoted(_ word: String) -> String {
        var text = ""
        var quote: Character?
        var isEscaped = false
        for character in word {
            if isEscaped {
                text.append(character)
                isEscaped = false
            } else if character == "\\", quote != "'" {
                isEscaped = true
            } else if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
            } else {
                text.append(character)
            }
        }
        guard word.hasPrefix("~") else { return text }
        return (try? HomeFolder(HostEnvironment.current()).expand(text)) ?? text
    }

    private static func playbook(in words: [String]) -> (path: String, bytes: [UInt8])? {
        let path = words.first { word in !word.hasPrefix("-") && [".yaml", ".yml"].contains { word.hasSuffix($0) } }
        guard let path else { return words.compactMap(Starter.named).first.map { ("-", Array($0.text.utf8)) } }
        return (try? YAMLFile.read(path)).map { (path, $0) }
    }

    private static func value(of flag: String, in words: [String]) -> String? {
        if let word = words.first(where: { $0.hasPrefix(flag + "=") }) { return String(word.dropFirst(flag.count + 1)) }
        // bash makes three words of --flag=value.
        return words.firstIndex(of: flag).flatMap { words[($0 + 1)...].first { $0 != "=" } }
    }
}

/// The scripts for shells that the argument parser writes, with corrections.
enum CompletionScript {
    static func isRequested(by arguments: [String]) -> Bool {
        arguments.first?.hasPrefix("--generate-completion-script") == true
    }

    static func corrected(_ script: String) -> String {
        (corrections + builtInPlaybooks + LeadingFlags(in: script).corrections).reduce(script) { script, correction in
            script.replacing(correction.text, with: correction.other)
        }
    }

    /// Offers the built-in playbooks beside the files, in bash, zsh and fish.
    private static var builtInPlaybooks: [(text: String, other: String)] {
        let names = Starter.shipped.map(\.name).joined(separator: " ")
        let bash = "-W $'\(names.replacing(" ", with: "\\n"))'"
        let zsh = "{compadd \(names); _files"
        return [
            ("-o plusdirs -fX '!*.@(runnable)'", "-f \(bash)"),
            ("-fX '!*.@(plannable)'", "-fX '!*.@(yaml|yml)'; __etcd-playbook_add_completions \(bash)"),
            (#"_files -g '\''*.runnable'\''"#, zsh + "}"),
            (#"_files -g '\''*.plannable'\''"#, zsh + #" -g "*.(yaml|yml)"}"#),
            (#"*.\'runnable\'"#, "* \(names)"), (#"*.\'plannable\'"#, "*.{yaml,yml} \(names)"),
        ]
    }

    private static let corrections: [(text: String, other: String)] = [
        // bash: the trap that restores the options of the shell removes itself. Otherwise it acts after each `source`.
        (#"trap "${state//$'\n'/;}" RETURN"#, #"trap "${state//$'\n'/;};trap - RETURN" RETURN"#),
        // bash and zsh: the value of an input follows its `=`, without a space between them.
        (
            #"        COMPREPLY+=("${completion}")"# + "\n",
            #"""
                    COMPREPLY+=("${completion}")
                    [[ "${completion}" != *= ]] || compopt -o nospace +o filenames

            """#
        ),
        (
            "    _describe -V '' non_empty_completions --",
            #"""
                local -a ending
                [[ "${1}" != *= ]] || ending=(-S '')
                _describe -V '' non_empty_completions "${ending[@]}" --
            """#
        ),
    ]
}
