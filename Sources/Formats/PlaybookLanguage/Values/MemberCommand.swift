package import YAMLSyntax

/// A program and its arguments that restart or start a member; empty if the operator does that.
///
/// Only the playbook and its inputs decide the words. Text from the cluster gets in through placeholders alone, and only
/// if no program can take it for an option or for a second command.
package struct MemberCommand: Sendable, Hashable {
    package let words: [String]

    package init(_ words: [String] = []) { self.words = words }

    package var isEmpty: Bool { words.isEmpty }

    /// The names of the placeholders.
    package static let placeholders = ["name", "host", "id"]

    /// Words in braces that look like placeholders, and are none.
    package var strayPlaceholders: [String] {
        words.flatMap { $0.matches(of: /(\$?)\{(\{?[a-z_-]+\}?)\}/) }
            .filter { $0.1.isEmpty && !Self.placeholders.contains(String($0.2)) }.map { String($0.0) }
    }

    /// Whether the command has this placeholder.
    package func uses(_ name: String) -> Bool { words.contains { $0.utf8.firstRange(of: "{\(name)}".utf8) != nil } }

    /// A value that must not become a part of a command.
    package struct UnsafeValue: Error, Hashable {
        package var placeholder: String
        package var value: String
    }

    /// The words for one member.
    ///
    /// - Parameter values: by the names of the placeholders.
    package func filled(with values: [String: String]) throws(UnsafeValue) -> [String] {
        var filled = words
        for name in Self.placeholders where uses(name) {
            let value = values[name] ?? ""
            guard Self.isSafe(value) else { throw UnsafeValue(placeholder: name, value: value) }
            // As a character, a brace with a combining mark is no brace.
            filled = filled.map { word in
                String(decoding: Array(word.utf8).replacing("{\(name)}".utf8, with: value.utf8), as: UTF8.self)
            }
        }
        return filled
    }

    // ssh passes its arguments to a shell. A leading dot could leave a folder.
    private static func isSafe(_ value: String) -> Bool {
        guard let first = value.utf8.first, !"-.".utf8.contains(first) else { return false }
        return value.utf8.allSatisfy { byte in
            (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
                || "._:-".utf8.contains(byte)
        }
    }
}

extension MemberCommand: ArgumentValue {
    package static var shape: ArgumentShape { [String].shape }
    package static var placeholder: MemberCommand { MemberCommand() }
    package static var absent: MemberCommand? { nil }
    package var printed: Value { words.printed }

    package static func read(_ node: Node, by reader: ArgumentReader) -> MemberCommand? {
        func refuse(_ code: DiagnosticCode, _ message: String, help: String) -> MemberCommand? {
            reader.report(Diagnostic(code, at: node.range.firstLine, message, help: help))
            return nil
        }
        guard node.mentionsOnlyInputs else {
            return refuse(
                .expressionNotAllowed, "the expressions of a command can use only inputs",
                help: "for the member, write {name}, {host} or {id}")
        }
        guard let words = [String].read(node, by: reader) else { return nil }
        guard let program = words.first else { return MemberCommand() }
        guard !program.isEmpty, !words.contains(where: { $0.utf8.contains(0) }) else {
            return refuse(.invalidText, "this command names no program", help: "write [program, argument, …]")
        }
        guard !placeholders.contains(where: MemberCommand([program]).uses) else {
            return refuse(
                .invalidText, "the first word of a command is its program, and cannot have a placeholder",
                help: "write each argument as a separate word, as in [ssh, \"{host}\", reboot]")
        }
        return MemberCommand(words)
    }
}
