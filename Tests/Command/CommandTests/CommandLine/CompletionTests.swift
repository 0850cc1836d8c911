import EtcdSandbox
import Foundation
import PlaybookRecord
import TestSupport
import Testing

extension Command {
    /// What shells offer after Tab, asked as the generated scripts ask.
    @Suite("Completion")
    struct Completion {
        private let folder: PlaybookFolder

        init() throws { folder = try PlaybookFolder() }

        /// What bash offers for the last word of a line.
        private func offers(for line: String) async throws -> [String] {
            let script = """
                PATH="${ETCD_PLAYBOOK%/*}:$PATH"
                source <(etcd-playbook --generate-completion-script bash)
                COMP_LINE='\(line)' COMP_POINT=${#COMP_LINE} COMP_TYPE=9 COMP_KEY=9
                COMP_LINE='\(line)'; COMP_POINT=${#COMP_LINE}
                read -ra COMP_WORDS <<< "$COMP_LINE"
                [[ $COMP_LINE == *' ' ]] && COMP_WORDS+=('')
                COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
                complete -p etcd-playbook | sed -E 's/.*-F ([^ ]+) .*/\\1/' > function
                compopt() { printf '%s ' "$@"; }
                "$(cat function)" etcd-playbook "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD-1]}" || true
                printf '%s\\n' "${COMPREPLY[@]}"
                # The completion leaves nothing behind in the shell.
                trap -p RETURN
                """
            let ended = try await folder.shell(script)
            #expect(ended.code == 0, "\(ended)")
            return ended.output.split(separator: "\n").map { $0.trimmingCharacters(in: .whitespaces) }
        }

        @Test("bash completes subcommands, flags, files, actions, codes, runs and inputs")
        func bash() async throws {
            try folder.playbook(
                "nightly", inputs: "inputs: {folder: {type: string, default: x}, keep: {type: integer, default: 3}}\n",
                "  - id: first\n    action: status")
            try folder.write("", to: "notes.txt")
            try folder.write("", to: "state/runs/20261121T030405Z-8f3a.jsonl")
            #expect(try await offers(for: "etcd-playbook val") == ["validate"])
            #expect(try await offers(for: "etcd-playbook run --paral") == ["--parallel"])
            #expect(try await offers(for: "etcd-playbook plan n") == ["nightly.yaml"])
            #expect(try await offers(for: "etcd-playbook run no") == ["notes.txt"])
            for command in ["run", "plan"] {
                #expect(try await offers(for: "etcd-playbook \(command) spa") == ["space-recovery"])
            }
            #expect(try await offers(for: "etcd-playbook run backup --set fo") == ["-o nospace +o filenames folder="])
            #expect(try await offers(for: "etcd-playbook do put key=a va") == ["-o nospace +o filenames value="])
            #expect(try await offers(for: "etcd-playbook member pro") == ["promote"])
            #expect(try await offers(for: "etcd-playbook get a --pri") == ["--print-value-only"])
            #expect(try await offers(for: "etcd-playbook explain defr") == ["defragment"])
            #expect(try await offers(for: "etcd-playbook explain EP030").contains("EP0306"))
            #expect(
                try await offers(for: "etcd-playbook history --state-dir state 2026") == ["20261121T030405Z-8f3a"])
            // The value follows without a space.
            #expect(
                try await offers(for: "etcd-playbook run nightly.yaml --set k") == ["-o nospace +o filenames keep="])
            #expect(try await offers(for: #"etcd-playbook run "nightly.yaml" --only f"#) == ["first"])
            #expect(try await offers(for: #"etcd-playbook run ./night\ly.yaml --only f"#) == ["first"])
            #expect(try await offers(for: "etcd-playbook run nightly.yaml --only f") == ["first"])
        }

        @Test(
            "bash completes after connection flags, also if it has split their values",
            arguments: [
                ("--context staging ru", "run"), ("--context run run --paral", "--parallel"),
                ("--context = staging member pro", "promote"), ("--cont", "--context"), ("--cacert ca", "ca.pem"),
                ("--endpoints https : //a : 2379 --insecure-skip-tls-verify snapshot ver", "verify"),
            ])
        func leadingFlags(line: String, offer: String) async throws {
            try folder.write("", to: "ca.pem")
            #expect(try await offers(for: "etcd-playbook " + line) == [offer])
        }

        @Test("There is a script for each shell", arguments: ["bash", "zsh", "fish"])
        func scripts(shell: String) async throws {
            let script = try await BuiltCommand.run(["--generate-completion-script", shell])
            #expect(script.outputText.contains("snapshot") && script.status?.code == 0)
            #expect(!script.outputText.contains(/runnable|plannable/))
            let leading = ["bash": "Skip the connection flags", "zsh": "'--context=[", "fish": "playbook\" context'"]
            let sign = try #require(leading[shell])
            #expect(script.outputText.contains(sign))
            try folder.write(script.outputText, to: "script")
            // zsh and fish are not on every machine.
            (try await folder.shell("command -v \(shell) >/dev/null || exit 0; \(shell) -n script")).expect(0)
        }

        @Test("Each subcommand has a man page with all flags of its --help")
        func manPages() async throws {
            let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../..").standardized
                .path
            (try await folder.shell(
                "\"$ETCD_PLAYBOOK\" --experimental-dump-help | '\(root)/scripts/package/man-pages.py' man 0.1.0 2026-11-21"
            )).expect(0)
            for words in [["run"], ["context", "use"], ["snapshot", "restore"]] {
                let page = try folder.read("man/etcd-playbook-\(words.joined(separator: "-")).1")
                let help = try await BuiltCommand.run(words + ["--help-hidden"]).outputText
                let flags = Set(help.matches(of: /\n  (?:-[a-z], )?(--[a-z-]+)/).map { String($0.output.1) })
                #expect(!flags.isEmpty)
                for flag in flags { #expect(page.contains(flag.replacing("-", with: "\\-")), "\(flag) of \(words)") }
            }
            #expect(try folder.read("man/etcd-playbook-run.1").contains("Values: auto, always, never."))
        }
    }
}
