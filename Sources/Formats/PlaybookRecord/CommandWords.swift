import ShellQuoting

/// Commands as messages and reports print them.
package enum CommandWords {
    /// The words of a command as a shell would take them.
    package static func line(_ words: [String]) -> String { words.map(quoted).joined(separator: " ") }

    /// The word, quoted if a shell requires it.
    package static func quoted(_ word: String) -> String { ShellWord.quoted(word) }

    /// A path in a form that no command takes for a flag.
    package static func path(_ path: String) -> String { path.hasPrefix("-") && path != "-" ? "./" + path : path }
}
